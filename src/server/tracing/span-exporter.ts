import type { ClientChannel } from '../../net/grpc/client-channel.js'
import { setTimeout, sleep } from '../../platform/timers.js'
import { type Attributes, EXPORT_METHOD, exportRequest, type SpanRecord } from '../../wire/otlp.js'
import { retryBackoffMs } from './export-retries.js'

/** The limits of the span queue and of batches. */
export interface SpanBatching {
  /** Capacity of the queue, spans. */
  readonly queueMax: number
  /** Maximum size of a batch, spans. */
  readonly batchMax: number
  /** How long to wait for a batch to fill. */
  readonly delayMs: number
  /** Timeout of one export call. */
  readonly timeoutMs: number
}

/** The defaults of OpenTelemetry's Go SDK. */
export const DEFAULT_BATCHING: SpanBatching = {
  queueMax: 2048,
  batchMax: 512,
  delayMs: 5000,
  timeoutMs: 10_000,
}
/** Timeout of the final export at shutdown, ms. */
const SHUTDOWN_TIMEOUT_MS = 1000

interface SpanExporterOptions {
  readonly channel: Pick<ClientChannel, 'unary'>
  /** Sent with each batch. */
  readonly headers?: Readonly<Record<string, string>>
  readonly batching?: SpanBatching
  /** The resource attributes of each batch. */
  readonly resource: Attributes
  readonly scope: { readonly name: string; readonly version: string }
  /** Reports spans that were exported, or dropped because the collector was down or too slow. */
  readonly onOutcome: (outcome: 'exported' | 'dropped', count: number) => void
  /** Called for the first failure after a successful export. */
  readonly onFailure?: (error: unknown) => void
}

/**
 * Exports spans to an OTLP collector, one batch at a time. Requests never wait for it. A batch is
 * retried after a transient error, while new spans collect in a bounded queue.
 *
 * OpenTelemetry's gRPC exporter for JavaScript is not used, because it does not retry, does not
 * report rejected spans, and blocks shutdown until the export times out.
 */
export class SpanExporter {
  readonly #options: SpanExporterOptions
  readonly #batching: SpanBatching
  readonly #closing = new AbortController()
  #queue: SpanRecord[] = []
  #timer: NodeJS.Timeout | undefined
  #sending: Promise<void> | undefined
  #isFailing = false

  constructor(options: SpanExporterOptions) {
    this.#options = options
    this.#batching = options.batching ?? DEFAULT_BATCHING
  }

  add(span: SpanRecord): void {
    const { queueMax, batchMax, delayMs } = this.#batching
    if (this.#isClosed || this.#queue.length >= queueMax) {
      this.#options.onOutcome('dropped', 1)
      return
    }
    this.#queue.push(span)
    if (this.#sending !== undefined) return
    if (this.#queue.length >= batchMax) this.#send()
    else this.#timer ??= setTimeout(() => this.#send(), delayMs)
  }

  /** Flushes the queue, for at most a second. Spans added later are dropped. */
  async close(): Promise<void> {
    this.#closing.abort()
    clearTimeout(this.#timer)
    const last = this.#queue
    this.#queue = []
    await Promise.all([
      this.#sending && Promise.race([this.#sending, sleep(SHUTDOWN_TIMEOUT_MS)]),
      last.length > 0 && this.#export(last),
    ])
  }

  get #isClosed(): boolean {
    return this.#closing.signal.aborted
  }

  #send(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const { batchMax, delayMs } = this.#batching
    const batch = this.#queue.splice(0, batchMax)
    this.#sending = this.#export(batch).then(() => {
      this.#sending = undefined
      if (this.#isClosed || this.#queue.length === 0) return
      if (this.#queue.length >= batchMax) this.#send()
      else this.#timer = setTimeout(() => this.#send(), delayMs)
    })
  }

  /** Sends a batch until it is accepted, is rejected permanently, or the retries are exhausted. */
  async #export(batch: readonly SpanRecord[]): Promise<void> {
    const { resource, scope, onOutcome } = this.#options
    const request = exportRequest(resource, scope, batch)
    const startedMs = performance.now()
    for (let failures = 1; ; failures++) {
      const wasClosed = this.#isClosed
      try {
        const rejected = Math.min(await this.#attempt(request), batch.length)
        this.#isFailing = false
        onOutcome('exported', batch.length - rejected)
        if (rejected > 0) onOutcome('dropped', rejected)
        return
      } catch (error) {
        this.#reportFailure(error)
        const pauseMs = retryBackoffMs(failures, error, performance.now() - startedMs)
        if (pauseMs === undefined || wasClosed) {
          onOutcome('dropped', batch.length)
          return
        }
        // Shutdown cuts the backoff short, and allows one more attempt.
        await sleep(pauseMs, this.#closing.signal)
      }
    }
  }

  /** Returns the number of spans that the collector rejected (partial success). */
  async #attempt(request: ReturnType<typeof exportRequest>): Promise<number> {
    const { channel, headers = {} } = this.#options
    const timeoutMs = this.#isClosed ? SHUTDOWN_TIMEOUT_MS : this.#batching.timeoutMs
    const options = { timeoutMs, metadata: headers }
    const { partialSuccess } = await channel.unary(EXPORT_METHOD, request, options)
    return partialSuccess?.rejectedSpans ?? 0
  }

  /** Reports only the first failure, so that an unreachable collector does not fill the log. */
  #reportFailure(error: unknown): void {
    if (this.#isFailing) return
    this.#isFailing = true
    this.#options.onFailure?.(error)
  }
}
