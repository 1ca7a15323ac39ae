import { mark, threshold } from '../../base/fault-injection/buggify.js'
import { invariant } from '../../base/invariant.js'
import type { Clock } from '../../ports/clock.js'

/**
 * The window as a multiple of the bandwidth-delay product. Above 1, so that the window grows while
 * capacity is idle. Group commit alone can double the latency without any queue.
 */
const GAIN = 3
/** The initial delivery rate is one largest window in this time: 250 MiB/s by default. */
const INITIAL_DELIVERY_MS = 128
/** The base latency is the lowest of this many measurements. */
const BASE_SAMPLES = 3
/** The base latency is measured again after this many consecutive rounds under load. */
const LOADED_ROUNDS_MAX = 64
/** Loss probes stop at this multiple of the largest window. */
const LOSS_PROBE_FACTOR = 1.5
/** Lower latencies count as this one, because a clock may not advance during a round. */
const LATENCY_MS_MIN = 0.01

interface InflightWindowOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** Bounds of the window; 1 <= `bytesMin` <= `bytesMax`. */
  readonly bytesMin: number
  readonly bytesMax: number
}

/**
 * Limits the bytes in flight (submitted to Raft, but not yet applied here) to what keeps the disks
 * and the network busy. Anything more would wait in their FIFO queues instead of the fair queue.
 *
 * As in TCP BBR, the window is a multiple of the delivery rate times the base latency. A round
 * lasts from a submission until it is applied. All bytes that were in flight at its start complete
 * in that time, which gives the rate. The base latency is the duration of a round that the smallest
 * window would have allowed. The rate starts at an optimistic value and falls only after a round in
 * which a queue built up, so an idle or lightly loaded member keeps it.
 *
 * A proposal is identified by its offset: the total of the bytes submitted up to and including it.
 * Entries are applied in order, so the end of one proposal also releases all earlier ones that were
 * lost on their way to the leader.
 */
export class InflightWindow {
  readonly #options: InflightWindowOptions
  #bytesPerMs: number
  /** The delivery rate of the most recent round under load. */
  #loadedBytesPerMs = 0
  #sentOffset = 0
  #endedOffset = 0
  /** The size of the most recently submitted proposal. */
  #lastBytes = 0
  /** The offset that ends the current round; 0 if there is no round. */
  #roundOffset = 0
  #roundStartedMs = 0
  #roundBytes = 0
  /** Whether the round has more bytes in flight than the smallest window allows. */
  #isRoundLoaded = false
  #loadedRounds = 0
  readonly #baseSamplesMs = new Array<number>(BASE_SAMPLES).fill(Number.POSITIVE_INFINITY)
  #baseSampleAt = 0
  /** The lowest of the samples. */
  #baseLatencyMs = Number.POSITIVE_INFINITY
  /** `#endedOffset` at the last tick; -1 if nothing was in flight. */
  #tickOffset = -1
  #isLossProbeDue = false

  constructor(options: InflightWindowOptions) {
    this.#options = options
    this.#bytesPerMs = options.bytesMax / INITIAL_DELIVERY_MS
  }

  get inflightBytes(): number {
    return this.#sentOffset - this.#endedOffset
  }

  /** The current limit. It is the smallest window while the base latency is being measured. */
  get limitBytes(): number {
    const { bytesMax, bytesMin } = this.#options
    if (this.#loadedRounds >= threshold('admission/loaded-rounds', LOADED_ROUNDS_MAX))
      return bytesMin
    const wantedBytes = Math.ceil(GAIN * this.#bytesPerMs * this.#baseLatencyMs)
    return Math.min(bytesMax, Math.max(bytesMin, wantedBytes))
  }

  /** Bytes that may be submitted now. If it is positive, at least one proposal may be. */
  get capacityBytes(): number {
    return Math.max(this.limitBytes - this.inflightBytes, this.#isLossProbeDue ? 1 : 0)
  }

  /** Records a submitted proposal and returns its offset. */
  onSent(bytes: number): number {
    this.#isLossProbeDue = false
    this.#lastBytes = bytes
    this.#sentOffset += bytes
    return this.#sentOffset
  }

  /**
   * Call this after the last `onSent` of an event-loop iteration. Starts a round if none is open.
   */
  onFlushed(nowMs: number): void {
    if (this.#roundOffset > 0) return
    this.#roundOffset = this.#sentOffset
    this.#roundStartedMs = nowMs
    this.#roundBytes = this.inflightBytes
    this.#isRoundLoaded = this.#roundBytes - this.#lastBytes >= this.#options.bytesMin
  }

  /** The proposal at `offset` has ended. `nowMs` is the current time, if the caller knows it. */
  onEnded(offset: number, nowMs?: number): void {
    if (offset <= this.#endedOffset) return
    invariant(offset <= this.#sentOffset, 'only a submitted proposal leaves the window')
    this.#endedOffset = offset
    if (this.#roundOffset === 0 || offset < this.#roundOffset) return
    const latencyMs = this.#endRound(nowMs ?? this.#options.clock.monotonicMs())
    this.#measureBaseLatency(latencyMs)
    this.#measureRate(latencyMs)
  }

  /** The proposal at `offset` has timed out. A round that it ends would have taken even longer. */
  onTimedOut(offset: number): void {
    this.#endedOffset = Math.max(this.#endedOffset, offset)
    if (this.#roundOffset === 0 || offset < this.#roundOffset) return
    const latencyMs = this.#endRound(this.#options.clock.monotonicMs())
    if (this.#hasQueued(latencyMs)) this.#measureRate(latencyMs)
  }

  /**
   * The proposals in flight may have been lost with the former leader, and the new one may be at
   * another distance. The delivery rate is kept, and the next round measures the base latency.
   */
  onLeaderChange(): void {
    this.#endedOffset = this.#sentOffset
    this.#roundOffset = 0
    if (this.#baseLatencyMs === Number.POSITIVE_INFINITY) return
    this.#baseSamplesMs.fill(Number.POSITIVE_INFINITY)
    this.#baseLatencyMs = Number.POSITIVE_INFINITY
    this.#loadedRounds = LOADED_ROUNDS_MAX
  }

  /**
   * Called each heartbeat interval. If nothing has ended for a whole interval, the entire window
   * may be lost, so one further proposal may pass. Once that is applied, it releases the others.
   */
  tick(): void {
    const { inflightBytes } = this
    const isStalled = this.#endedOffset === this.#tickOffset
    this.#isLossProbeDue = isStalled && inflightBytes < this.#options.bytesMax * LOSS_PROBE_FACTOR
    this.#tickOffset = inflightBytes > 0 ? this.#endedOffset : -1
  }

  /** Closes the current round and returns its duration. */
  #endRound(nowMs: number): number {
    this.#roundOffset = 0
    return Math.max(nowMs - this.#roundStartedMs, LATENCY_MS_MIN)
  }

  /** Whether a round of this duration had more bytes in flight than the window should allow. */
  #hasQueued(latencyMs: number): boolean {
    return this.#isRoundLoaded && latencyMs > GAIN * this.#baseLatencyMs
  }

  #measureBaseLatency(latencyMs: number): void {
    this.#loadedRounds = this.#isRoundLoaded ? this.#loadedRounds + 1 : 0
    if (this.#isRoundLoaded && latencyMs >= this.#baseLatencyMs) return
    this.#baseSampleAt = (this.#baseSampleAt + 1) % BASE_SAMPLES
    this.#baseSamplesMs[this.#baseSampleAt] = latencyMs
    let lowestMs = latencyMs
    for (const sampleMs of this.#baseSamplesMs) lowestMs = Math.min(lowestMs, sampleMs)
    this.#baseLatencyMs = lowestMs
  }

  #measureRate(latencyMs: number): void {
    const bytesPerMs = this.#roundBytes / latencyMs
    if (this.#hasQueued(latencyMs)) {
      mark('member/window-shrinks')
      // The higher of two measurements, because one slow round may be a single stall.
      this.#bytesPerMs = this.#loadedBytesPerMs
    }
    this.#bytesPerMs = Math.max(this.#bytesPerMs, bytesPerMs)
    if (this.#isRoundLoaded) this.#loadedBytesPerMs = bytesPerMs
  }
}
