import type { ClientChannel } from '../../../net/grpc/client-channel.js'
import { setTimeout, sleep } from '../../../platform/timers.js'
import {
  type Attributes,
  EXPORT_METHOD,
  exportRequest,
  type SpanRecord,
} from '../../../wire/otlp.js'
import { pauseBefore } from './export-retries.js'

/** How many spans are kept and sent together; times in ms. */
export interface SpanBatching {
  /** Spans that wait. */
  readonly waitingMax: number
  /** Spans of one call. */
  readonly batchMax: number
  /** The wait for more spans. */
  readonly delayMs: number
  /** How long a collector may take for a batch. */
  readonly timeoutMs: number
}

/** As OpenTelemetry's SDK for Go. */
export const DEFAULT_BATCHING: SpanBatching = {
  waitingMax: 2048,
  batchMax: 512,
  delayMs: 5000,
  timeoutMs: 10_000,
}
/** How long the last batch may take at the stop, ms. */
const LAST_TIMEOUT_MS = 1000

export interface SpanExporterOptions {
  readonly channel: Pick<ClientChannel, 'unary'>
  /** Sent with each batch. */
  readonly headers?: Readonly<Record<string, string>>
  readonly batching?: SpanBatching
  /** Describes this service in each batch. */
  readonly resource: Attributes
  readonly scope: { readonly name: string; readonly version: string }
  /** So many spans came to the collector, or were dropped: it was away or too slow. */
  readonly onOutcome: (outcome: 'exported' | 'dropped', count: number) => void
  /** The first failure since a batch arrived. */
  readonly onFailure?: (error: unknown) => void
}

/**
 * Hands spans to a collector in batches, one at a time. No request waits for it. A batch that the
 * collector cannot take now is sent again; meanwhile spans wait up to a number.
 */
export class SpanExporter {
  readonly #options: SpanExporterOptions
  readonly #batching: SpanBatching
  readonly #closing = new AbortController()
  #waiting: SpanRecord[] = []
  #timer: NodeJS.Timeout | undefined
  #sending: Promise<void> | undefined
  #isFailing = false

  constructor(options: SpanExporterOptions) {
    this.#options = options
    this.#batching = options.batching ?? DEFAULT_BATCHING
  }

  add(span: SpanRecord): void {
    const { waitingMax, batchMax, delayMs } = this.#batching
    if (this.#isClosed || this.#waiting.length >= waitingMax) {
      this.#options.onOutcome('dropped', 1)
      return
    }
    this.#waiting.push(span)
    if (this.#sending !== undefined) return
    if (this.#waiting.length >= batchMax) this.#send()
    else this.#timer ??= setTimeout(() => this.#send(), delayMs)
  }

  /** Sends what waits, for a second at most; what comes later is dropped. */
  async close(): Promise<void> {
    this.#closing.abort()
    clearTimeout(this.#timer)
    const last = this.#waiting
    this.#waiting = []
    await Promise.all([
      this.#sending && Promise.race([this.#sending, sleep(LAST_TIMEOUT_MS)]),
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
    const batch = this.#waiting.splice(0, batchMax)
    this.#sending = this.#export(batch).then(() => {
      this.#sending = undefined
      if (this.#isClosed || this.#waiting.length === 0) return
      if (this.#waiting.length >= batchMax) this.#send()
      else this.#timer = setTimeout(() => this.#send(), delayMs)
    })
  }

  /** Sends a batch until it has arrived, was refused for good, or is given up. */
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
        const pauseMs = pauseBefore(failures, error, performance.now() - startedMs)
        if (pauseMs === undefined || wasClosed) {
          onOutcome('dropped', batch.length)
          return
        }
        // The stop ends the pause: there is one attempt left then.
        await sleep(pauseMs, this.#closing.signal)
      }
    }
  }

  /** How many spans the collector took and threw away. */
  async #attempt(request: ReturnType<typeof exportRequest>): Promise<number> {
    const { channel, headers = {} } = this.#options
    const timeoutMs = this.#isClosed ? LAST_TIMEOUT_MS : this.#batching.timeoutMs
    const options = { timeoutMs, metadata: headers }
    const { partialSuccess } = await channel.unary(EXPORT_METHOD, request, options)
    return partialSuccess?.rejectedSpans ?? 0
  }

  /** Once: a line for each batch would fill the log while a collector is away. */
  #reportFailure(error: unknown): void {
    if (this.#isFailing) return
    this.#isFailing = true
    this.#options.onFailure?.(error)
  }
}
