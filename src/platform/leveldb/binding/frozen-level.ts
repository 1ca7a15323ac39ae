import type {
  EngineEntry,
  EngineIterator,
  EngineRange,
  EngineSnapshot,
} from '../../../ports/key-value-engine.js'
import { complete } from './completions.js'
import { type Database, entriesOf, type OpenIterator, openIterator } from './level-iterator.js'

/** A reader's position in its range. */
interface Position {
  /** Inclusive lower bound of the next key. */
  from: Uint8Array
  readonly end: Uint8Array
  isAtEnd: boolean
}

/**
 * A point-in-time view of a database. Its readers share one iterator, which seeks to each reader's
 * position. This avoids holding a LevelDB snapshot: see `openIterator`.
 */
export class FrozenLevel implements EngineSnapshot {
  readonly #iterator: OpenIterator
  readonly #verify: () => Promise<void>
  #verified: Promise<void> | undefined
  /** The reader that the iterator is positioned for. */
  #position: Position | undefined
  /** Settles when the last queued read has finished. */
  #read: Promise<unknown> = Promise.resolve()

  /** `verify` runs before the first read, and fails every read if it rejects. */
  constructor(database: Database, verify: () => Promise<void>) {
    this.#iterator = openIterator(database)
    this.#verify = verify
  }

  iterator({ start, end }: EngineRange): EngineIterator {
    const position = { from: start, end, isAtEnd: false }
    return {
      next: (entriesMax, done) => {
        const read = this.#read.then(() => this.#next(position, entriesMax))
        this.#read = read.catch(() => undefined)
        complete<readonly EngineEntry[]>(read, done, [])
      },
      close: () => undefined,
    }
  }

  close(): void {
    void this.#iterator.close()
  }

  async #next(position: Position, entriesMax: number): Promise<readonly EngineEntry[]> {
    if (position.isAtEnd) return []
    this.#verified ??= this.#verify()
    await this.#verified
    if (this.#position !== position) this.#iterator.seek(position.from)
    this.#position = position
    const read = entriesOf(await this.#iterator.nextv(entriesMax))
    const entries = read.filter(({ key }) => Buffer.compare(key, position.end) < 0)
    const last = entries.at(-1)
    position.isAtEnd = last === undefined || entries.length < read.length
    if (last !== undefined) position.from = Buffer.concat([last.key, new Uint8Array(1)])
    return entries
  }
}
