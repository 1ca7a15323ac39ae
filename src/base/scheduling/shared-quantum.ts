import { FifoQueue } from './fifo-queue.js'
import { ALLOWANCE_MS } from './iteration-budget.js'

/** Less time than this carries over, so that a single small request needs no further iteration. */
const CARRIED_MS_MAX = 1
/** The input that may wait: a share of the memory budget, up to a maximum. */
const WAITING_SHARE = 1 / 16
const WAITING_BYTES_MAX = 32 * 1024 * 1024
/** Connections that outlast a quantum of their own may add input up to this share, or minimum. */
const FULL_SHARE = 1 / 8
const FULL_BYTES_MIN = 16 * 1024 * 1024

type Waiter = Readonly<{ resume: () => void; bytes: number }>

/**
 * The time that all connections of a server share for their requests in one event-loop iteration.
 * Connections that find it spent continue round-robin. Their time is separate from that for new
 * input, so a connection with a backlog does not make the others wait for the next round.
 */
export class SharedQuantum {
  /** At most one entry per connection. */
  readonly #waiting = new FifoQueue<Waiter>(({ bytes }) => bytes)
  readonly #soon: (task: () => void) => unknown
  readonly #waitingBytesMax: number
  readonly #fullBytes: number
  #spentMs = 0
  #isScheduled = false

  /** `soon` runs a task after the sockets of this event-loop iteration have been read. */
  constructor(soon: (task: () => void) => unknown, budgetBytes = Number.POSITIVE_INFINITY) {
    this.#soon = soon
    this.#waitingBytesMax = Math.min(budgetBytes * WAITING_SHARE, WAITING_BYTES_MAX)
    this.#fullBytes = Math.max(budgetBytes * FULL_SHARE, FULL_BYTES_MIN)
  }

  /** Whether no more input may wait. A connection that has some left must then be closed. */
  get isFull(): boolean {
    return this.#waiting.bytes > this.#fullBytes
  }

  /**
   * The time that a connection may use now; none if this is not positive. Input that waits has no
   * memory reservation, so once there is too much of it, each connection gets a quantum of its own.
   */
  get leftMs(): number {
    return this.#waiting.bytes > this.#waitingBytesMax
      ? ALLOWANCE_MS.newInput
      : ALLOWANCE_MS.newInput - this.#spentMs
  }

  spend(ms: number): void {
    this.#spentMs += ms
    if (this.#spentMs > CARRIED_MS_MAX) this.#schedule()
  }

  /** Calls `resume` after the connections that wait already. `bytes` is the input that it keeps. */
  wait(resume: () => void, bytes: number): void {
    this.#waiting.add({ resume, bytes })
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#soon(this.#resumeSome)
  }

  readonly #resumeSome = (): void => {
    this.#spentMs = 0
    for (
      let left = this.#waiting.count;
      left > 0 && this.#spentMs < ALLOWANCE_MS.waitingInput;
      left--
    )
      this.#waiting.shift()?.resume()
    this.#spentMs = 0
    this.#isScheduled = false
    if (this.#waiting.count > 0) this.#schedule()
  }
}
