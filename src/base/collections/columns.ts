/**
 * Growable columns of numbers. Each is a list of fixed-size chunks, so that growing never copies:
 * doubling an array of a million numbers would block the event loop.
 */
const CHUNK_BITS = 15
const CHUNK_SIZE = 1 << CHUNK_BITS
const CHUNK_MASK = CHUNK_SIZE - 1

/** Integers up to 2^53 - 1; 0 where nothing was set. */
export class CounterColumn {
  readonly #chunks: Float64Array[] = []

  get(index: number): number {
    const chunk = this.#chunks[index >>> CHUNK_BITS]
    return chunk === undefined ? 0 : (chunk[index & CHUNK_MASK] as number)
  }

  /** Bulk `get`, inlined by hand because a range page needs hundreds of values. */
  getAll(indexes: readonly number[]): number[] {
    const chunks = this.#chunks
    const values = new Array<number>(indexes.length)
    for (let at = 0; at < indexes.length; at++) {
      const index = indexes[at] as number
      const chunk = chunks[index >>> CHUNK_BITS]
      values[at] = chunk === undefined ? 0 : (chunk[index & CHUNK_MASK] as number)
    }
    return values
  }

  set(index: number, value: number): void {
    const at = index >>> CHUNK_BITS
    while (this.#chunks.length <= at) this.#chunks.push(new Float64Array(CHUNK_SIZE))
    const chunk = this.#chunks[at] as Float64Array
    chunk[index & CHUNK_MASK] = value
  }
}

/** Integers up to 2^32 - 1; 0 where nothing was set. */
export class WordColumn {
  readonly #chunks: Uint32Array[] = []

  get(index: number): number {
    const chunk = this.#chunks[index >>> CHUNK_BITS]
    return chunk === undefined ? 0 : (chunk[index & CHUNK_MASK] as number)
  }

  /** Bulk `get`, inlined by hand because a range page needs hundreds of values. */
  getAll(indexes: readonly number[]): number[] {
    const chunks = this.#chunks
    const values = new Array<number>(indexes.length)
    for (let at = 0; at < indexes.length; at++) {
      const index = indexes[at] as number
      const chunk = chunks[index >>> CHUNK_BITS]
      values[at] = chunk === undefined ? 0 : (chunk[index & CHUNK_MASK] as number)
    }
    return values
  }

  set(index: number, value: number): void {
    const at = index >>> CHUNK_BITS
    while (this.#chunks.length <= at) this.#chunks.push(new Uint32Array(CHUNK_SIZE))
    const chunk = this.#chunks[at] as Uint32Array
    chunk[index & CHUNK_MASK] = value
  }
}
