/** Joins two sequences of pages by key, with at most two pages of each in memory. */
import type { Entry, Page } from './key-store.js'

/** The two versions of a key, of which at least one exists. */
export interface Pair {
  readonly key: string
  readonly old: Entry | undefined
  readonly current: Entry | undefined
}

interface Pairs {
  readonly pairs: readonly Pair[]
  /** The number of old keys so far, and in all. */
  readonly examined: number
  readonly total: number
}

/** Yields all keys of both sequences in ascending order, in chunks. */
export async function* pairsOf(
  oldPages: AsyncIterable<Page>,
  currentPages: AsyncIterable<Page>,
): AsyncGenerator<Pairs, void, void> {
  const old = new Cursor(oldPages)
  const current = new Cursor(currentPages)
  try {
    for (;;) {
      await old.fill()
      await current.fill()
      const pairs: Pair[] = []
      while (!old.needsPage && !current.needsPage) {
        const key = smaller(old.key, current.key)
        if (key === undefined) break
        pairs.push({ key, old: old.take(key), current: current.take(key) })
      }
      if (pairs.length === 0) return
      yield { pairs, examined: old.taken, total: old.total }
    }
  } finally {
    await old.close()
    await current.close()
  }
}

const smaller = (left: string | undefined, right: string | undefined): string | undefined =>
  left === undefined || (right !== undefined && right < left) ? right : left

class Cursor {
  readonly #pages: AsyncIterator<Page>
  /** The next page, which is read while the current one is written. */
  #ahead: Promise<IteratorResult<Page>> | undefined
  #entries: readonly Entry[] = []
  #index = 0
  #isEnded = false
  taken = 0
  total = 0

  constructor(pages: AsyncIterable<Page>) {
    this.#pages = pages[Symbol.asyncIterator]()
  }

  get needsPage(): boolean {
    return !this.#isEnded && this.#index === this.#entries.length
  }

  /** The next key; undefined = none in this page. */
  get key(): string | undefined {
    return this.#entries[this.#index]?.key
  }

  async fill(): Promise<void> {
    while (this.needsPage) {
      const next = await (this.#ahead ?? this.#pages.next())
      if (next.done === true) {
        this.#isEnded = true
        return
      }
      this.#ahead = this.#pages.next()
      // Its error is thrown when the page is needed.
      this.#ahead.catch(() => undefined)
      this.#entries = next.value.entries
      this.#index = 0
      this.total = this.taken + next.value.remaining
    }
  }

  /** Consumes the next entry if it has this key. */
  take(key: string): Entry | undefined {
    if (this.key !== key) return undefined
    this.taken++
    return this.#entries[this.#index++]
  }

  async close(): Promise<void> {
    await this.#pages.return?.()
  }
}
