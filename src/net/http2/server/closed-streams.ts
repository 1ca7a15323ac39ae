/** How many normally closed streams are remembered. */
const ENDED_COUNT = 64
/**
 * How many streams that we reset are remembered. More, because the client may still have a whole
 * window of frames in flight for each.
 */
const RESET_COUNT = 1_024

/** A ring of the most recently added stream ids, allocated on first use. */
class RecentIds {
  readonly #count: number
  #ids: Int32Array | undefined
  #next = 0

  constructor(count: number) {
    this.#count = count
  }

  add(id: number): void {
    this.#ids ??= new Int32Array(this.#count)
    this.#ids[this.#next] = id
    this.#next = (this.#next + 1) % this.#count
  }

  has(id: number): boolean {
    return this.#ids?.includes(id) ?? false
  }
}

/**
 * Remembers recently closed streams. Frames that were in flight when we reset a stream are ignored,
 * whereas a frame for a stream that never existed is an error.
 */
export class ClosedStreams {
  readonly #ended = new RecentIds(ENDED_COUNT)
  readonly #reset = new RecentIds(RESET_COUNT)

  add(id: number, wasResetByUs: boolean): void {
    if (wasResetByUs) this.#reset.add(id)
    else this.#ended.add(id)
  }

  /** undefined = not remembered. */
  find(id: number): 'ended' | 'reset' | undefined {
    if (this.#reset.has(id)) return 'reset'
    return this.#ended.has(id) ? 'ended' : undefined
  }
}
