import { History } from './expected.js'

export const USER = 'app'
export const PASSWORD = 'secret'

/** Changes the keys below a prefix and the permissions on them, and keeps the history. */
export abstract class Writer {
  readonly history = new History()
  /** The revision of the last write. */
  revision = 0
  protected readonly url: string
  readonly prefix: string
  #keyCount = 0
  #valueCount = 0

  constructor(url: string, prefix: string) {
    this.url = url
    this.prefix = prefix
  }

  /** Writes a value of this size, which differs from all earlier ones. */
  put(name: string, bytes = 10): Promise<void> {
    return this.write([[this.prefix + name, this.#value(bytes)]])
  }

  /** Writes new keys, several requests at a time. */
  async fill(count: number, bytes: number, { perRevision = 1, inFlight = 4 } = {}): Promise<void> {
    const end = this.#keyCount + count
    const entry = (): [string, string] => {
      const name = `keys/${String(this.#keyCount++).padStart(6, '0')}`
      return [this.prefix + name, this.#value(bytes)]
    }
    const work = async (): Promise<void> => {
      while (this.#keyCount < end)
        await this.write(Array.from({ length: Math.min(perRevision, end - this.#keyCount) }, entry))
    }
    await Promise.all(Array.from({ length: inFlight }, work))
  }

  /** Deletes the keys of `fill` in one revision. */
  abstract deleteFilled(): Promise<void>
  /** Discards the history so far. */
  abstract compact(): Promise<void>
  /** Adds root, and `USER` with a permission on the prefix. */
  abstract addUsers(): Promise<void>
  abstract enableAuth(): Promise<void>
  abstract revokePermission(): Promise<void>

  protected abstract write(entries: readonly (readonly [string, string])[]): Promise<void>

  #value(bytes: number): string {
    return Buffer.alloc(bytes, `${this.#valueCount++}-`).toString()
  }
}
