import type { CallOrigin, GrpcStatus, RpcMethod, RpcObserver } from '../../ports/rpc.js'

/** Offsets of the counters of one method. Its duration histogram comes last. */
const STARTED = 0
const RECEIVED = 1
const SENT = 2
const HANDLED = 3
const STATUSES = 17
const DURATIONS = HANDLED + STATUSES
/** Offsets of the byte totals, which precede the counters of the methods. */
const BYTES_RECEIVED = 0
const BYTES_SENT = 1
const TOTALS = 2

/** The increase of one method's counters since the last `take`. */
interface MethodMetrics {
  readonly path: string
  readonly started: number
  readonly received: number
  readonly sent: number
  /** By status. */
  readonly handled: readonly number[]
  /** By bucket; empty if durations are not recorded. */
  readonly durations: readonly number[]
  readonly durationSeconds: number
}

export interface SharedCallMetricsOptions {
  /** The method paths, in the same order on all threads. */
  readonly paths: readonly string[]
  /** Upper bounds of the duration buckets, in seconds. If empty, durations are not recorded. */
  readonly buckets: readonly number[]
  readonly memory: SharedArrayBuffer
}

const countersPerMethod = (buckets: readonly number[]): number =>
  DURATIONS + (buckets.length === 0 ? 0 : buckets.length + 2)

export const allocateMetricsMemory = (
  paths: readonly string[],
  buckets: readonly number[],
): SharedArrayBuffer =>
  new SharedArrayBuffer(8 * (TOTALS + paths.length * countersPerMethod(buckets)))

/**
 * Call metrics in shared memory. One worker thread writes them, and the main thread reads values
 * that may be slightly stale.
 */
export class SharedCallMetrics implements RpcObserver {
  readonly #options: SharedCallMetricsOptions
  readonly #counters: Float64Array
  readonly #offsets = new Map<string, number>()
  readonly #onHandled: (method: RpcMethod, tookMs: number, call: CallOrigin) => void
  /** The counter values at the last `take`. */
  #taken: Float64Array | undefined

  constructor(
    options: SharedCallMetricsOptions,
    onHandled: (method: RpcMethod, tookMs: number, call: CallOrigin) => void = () => undefined,
  ) {
    this.#options = options
    this.#onHandled = onHandled
    this.#counters = new Float64Array(options.memory)
    const length = countersPerMethod(options.buckets)
    options.paths.forEach((path, at) => {
      this.#offsets.set(path, TOTALS + at * length)
    })
  }

  started(method: RpcMethod): void {
    this.#add(this.#offsetOf(method) + STARTED, 1)
  }

  received(method: RpcMethod, bytes: number): void {
    this.#add(BYTES_RECEIVED, bytes)
    this.#add(this.#offsetOf(method) + RECEIVED, 1)
  }

  sent(method: RpcMethod, bytes: number): void {
    this.#add(BYTES_SENT, bytes)
    this.#add(this.#offsetOf(method) + SENT, 1)
  }

  handled(method: RpcMethod, status: GrpcStatus, tookMs: number, call: CallOrigin): void {
    const offset = this.#offsetOf(method)
    this.#add(offset + HANDLED + status, 1)
    this.#onHandled(method, tookMs, call)
    const { buckets } = this.#options
    if (buckets.length === 0) return
    const seconds = tookMs / 1000
    let at = 0
    while (at < buckets.length && seconds > (buckets[at] ?? 0)) at++
    this.#add(offset + DURATIONS + at, 1)
    this.#add(offset + DURATIONS + buckets.length + 1, seconds)
  }

  /** Returns the increase of all counters since the last call. For the main thread. */
  take(): {
    readonly methods: readonly MethodMetrics[]
    readonly bytesReceived: number
    readonly bytesSent: number
  } {
    const now = this.#counters.slice()
    const before = this.#taken ?? new Float64Array(now.length)
    this.#taken = now
    const change = now.map((value, at) => value - (before[at] ?? 0))
    const delta = (at: number): number => change[at] ?? 0
    const { buckets } = this.#options
    const bucketCount = buckets.length === 0 ? 0 : buckets.length + 1
    const methods = [...this.#offsets].map(([path, offset]) => ({
      path,
      started: delta(offset + STARTED),
      received: delta(offset + RECEIVED),
      sent: delta(offset + SENT),
      handled: [...change.subarray(offset + HANDLED, offset + HANDLED + STATUSES)],
      durations: [...change.subarray(offset + DURATIONS, offset + DURATIONS + bucketCount)],
      durationSeconds: bucketCount === 0 ? 0 : delta(offset + DURATIONS + bucketCount),
    }))
    return { methods, bytesReceived: delta(BYTES_RECEIVED), bytesSent: delta(BYTES_SENT) }
  }

  #offsetOf(method: RpcMethod): number {
    return this.#offsets.get(method.path) ?? 0
  }

  #add(offset: number, amount: number): void {
    this.#counters[offset] = (this.#counters[offset] as number) + amount
  }
}
