import type { ByteString } from '../../../src/base/bytes/byte-string.js'

const RECENT_MAX = 10
/** The oldest pins are dropped beyond this limit. */
const PINNED_MAX = 50

/** A subset of `localStorage`. Both methods may throw. */
export interface KeyStorage {
  getItem(name: string): string | null
  setItem(name: string, value: string): void
}

interface BookmarkLists {
  readonly recent: readonly ByteString[]
  readonly pinned: readonly ByteString[]
}
const NONE: BookmarkLists = { recent: [], pinned: [] }

const keysIn = (value: unknown): ByteString[] =>
  Array.isArray(value) ? value.filter((key) => typeof key === 'string') : []

/** The recently viewed and the pinned keys, stored in this browser only. */
export class KeyBookmarks {
  readonly #storage: KeyStorage
  readonly #name: string
  /** In-memory fallback for when storage is unavailable. */
  #fallback: BookmarkLists | undefined

  /** `name` identifies the cluster: a proxy may serve several clusters on one host. */
  constructor(storage: KeyStorage, name: string) {
    this.#storage = storage
    this.#name = `etcd-console.keys ${name}`
  }

  read(): BookmarkLists {
    try {
      const stored = JSON.parse(
        this.#storage.getItem(this.#name) ?? '{}',
      ) as Partial<BookmarkLists> | null
      return this.#fallback ?? { recent: keysIn(stored?.recent), pinned: keysIn(stored?.pinned) }
    } catch {
      return this.#fallback ?? NONE
    }
  }

  visit(key: ByteString): void {
    const { recent, pinned } = this.read()
    const others = recent.filter((other) => other !== key)
    this.#write({ recent: [key, ...others].slice(0, RECENT_MAX), pinned })
  }

  isPinned(key: ByteString): boolean {
    return this.read().pinned.includes(key)
  }

  togglePin(key: ByteString): void {
    const { recent, pinned } = this.read()
    const others = pinned.filter((other) => other !== key)
    const isPinned = others.length < pinned.length
    this.#write({ recent, pinned: isPinned ? others : [key, ...others].slice(0, PINNED_MAX) })
  }

  clearRecent(): void {
    this.#write({ recent: [], pinned: this.read().pinned })
  }

  #write(lists: BookmarkLists): void {
    try {
      this.#storage.setItem(this.#name, JSON.stringify(lists))
      this.#fallback = undefined
    } catch {
      this.#fallback = lists
    }
  }
}
