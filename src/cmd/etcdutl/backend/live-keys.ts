/** A JavaScript `Set` has at most 2^24 members, which a large store can exceed. */
const SETS = 64

/** Counts the keys that are live after all rows of a backend are read. Keeps them all in memory. */
export class LiveKeys {
  readonly #sets = Array.from({ length: SETS }, () => new Set<string>())

  put(key: string): void {
    this.#setOf(key)?.add(key)
  }

  delete(key: string): void {
    this.#setOf(key)?.delete(key)
  }

  get size(): number {
    return this.#sets.reduce((sum, { size }) => sum + size, 0)
  }

  /** Shards by the last character, which varies most between keys. */
  #setOf(key: string): Set<string> | undefined {
    return this.#sets[(key.length === 0 ? 0 : key.charCodeAt(key.length - 1)) % SETS]
  }
}
