import { randomBytes } from 'node:crypto'
import type { RequestId } from '../../base/ids.js'
import type { Clock } from '../../ports/clock.js'
import type { CallContext, GrpcStatus } from '../../ports/rpc.js'
import type { RequestTracer } from '../../ports/tracing.js'
import type { Attributes, SpanRecord } from '../../wire/otlp.js'
import { peekRequestId } from '../../wire/raft-envelope.js'
import { parseTraceParent } from './trace-context.js'

/** The statuses that count as server errors under OpenTelemetry's conventions for gRPC. */
const SERVER_FAILURES: ReadonlySet<GrpcStatus> = new Set([2, 4, 12, 13, 14, 15])
const NO_PARENT = new Uint8Array(0)
/** Rounds to microseconds, the precision of a floating-point Unix time in ms. */
const nanoseconds = (ms: number): bigint => BigInt(Math.round(ms * 1000)) * 1000n

type SpanOutcome = Pick<SpanRecord, 'kind' | 'attributes' | 'failure'>
/** The outcome of the internal spans below a call. */
const INTERNAL_SPAN: SpanOutcome = { kind: 'INTERNAL', attributes: {}, failure: undefined }

type SpanParent = Pick<Span, 'traceId' | 'spanId' | 'traceState' | 'offsetMs'>

/** A span that has started. */
export class Span {
  readonly traceId: Uint8Array
  readonly spanId: Uint8Array = randomBytes(8)
  readonly parentSpanId: Uint8Array
  readonly traceState: string
  readonly name: string
  /** Monotonic. */
  readonly startedMs: number
  /**
   * Offset from the monotonic to the wall clock. It is fixed per trace, so that its spans line up.
   */
  readonly offsetMs: number

  constructor(name: string, startedMs: number, parent: SpanParent) {
    this.name = name
    this.startedMs = startedMs
    this.traceId = parent.traceId
    this.parentSpanId = parent.spanId
    this.traceState = parent.traceState
    this.offsetMs = parent.offsetMs
  }
}

/** The spans of a proposal in flight. */
interface Proposed {
  readonly span: Span
  applying: Span | undefined
}

interface RequestSpansOptions {
  readonly clock: Clock
  /** Sampling rate, per million, of requests that carry no trace context. */
  readonly perMillion: number
  readonly export: (span: SpanRecord) => void
}

/**
 * Creates a span for each call, with child spans for the member's work on it. The current span
 * follows the call through its synchronous handler and through the callbacks that it waits for.
 */
export class RequestSpans implements RequestTracer {
  readonly #options: RequestSpansOptions
  readonly #proposed = new Map<RequestId, Proposed>()
  /** The span of the call being handled, if it is traced. */
  #current: Span | undefined

  constructor(options: RequestSpansOptions) {
    this.#options = options
  }

  /** Starts the span of a call; undefined if the call is not sampled. */
  begin(name: string, call: CallContext): Span | undefined {
    const context = parseTraceParent(call.metadata('traceparent'))
    const isSampled = context?.isSampled ?? Math.random() * 1_000_000 < this.#options.perMillion
    if (!isSampled) return undefined
    const startedMs = this.#nowMs()
    const parent: SpanParent = {
      traceId: context === undefined ? randomBytes(16) : Buffer.from(context.traceId, 'hex'),
      spanId: context === undefined ? NO_PARENT : Buffer.from(context.parentId, 'hex'),
      traceState: context === undefined ? '' : (call.metadata('tracestate') ?? ''),
      offsetMs: this.#options.clock.wallMs() - startedMs,
    }
    return new Span(name, startedMs, parent)
  }

  /** Runs `work` with `span` as the current span. */
  within<Result>(span: Span, work: () => Result): Result {
    const before = this.#current
    this.#current = span
    try {
      return work()
    } finally {
      this.#current = before
    }
  }

  /** Ends the span of a call. */
  endCall(span: Span, attributes: Attributes, status: GrpcStatus, message: string): void {
    this.#end(span, {
      kind: 'SERVER',
      attributes: { ...attributes, 'rpc.grpc.status_code': status },
      failure: SERVER_FAILURES.has(status) ? message : undefined,
    })
  }

  proposed<Outcome>(id: RequestId, done: (outcome: Outcome) => void): (outcome: Outcome) => void {
    const parent = this.#current
    if (parent === undefined) return done
    const proposed: Proposed = { span: this.#child('propose', parent), applying: undefined }
    this.#proposed.set(id, proposed)
    return (outcome) => {
      this.#proposed.delete(id)
      if (proposed.applying !== undefined) this.#end(proposed.applying)
      this.#end(proposed.span)
      this.within(parent, () => done(outcome))
    }
  }

  writing(entries: readonly { readonly data: Uint8Array }[]): (() => void) | undefined {
    if (this.#proposed.size === 0) return undefined
    const spans: Span[] = []
    for (const { data } of entries) {
      const proposed = this.#proposed.get(peekRequestId(data))
      if (proposed !== undefined) spans.push(this.#child('wal', proposed.span))
    }
    if (spans.length === 0) return undefined
    return () => {
      for (const span of spans) this.#end(span)
    }
  }

  applying(id: RequestId): void {
    const proposed = this.#proposed.get(id)
    if (proposed !== undefined) proposed.applying = this.#child('apply', proposed.span)
  }

  reading<Outcome>(done: (outcome: Outcome) => void): (outcome: Outcome) => void {
    const parent = this.#current
    if (parent === undefined) return done
    const span = this.#child('read index', parent)
    return (outcome) => {
      this.#end(span)
      this.within(parent, () => done(outcome))
    }
  }

  #child(name: string, parent: Span): Span {
    return new Span(name, this.#nowMs(), parent)
  }

  #end(span: Span, outcome: SpanOutcome = INTERNAL_SPAN): void {
    const { traceId, spanId, parentSpanId, traceState, name, startedMs, offsetMs } = span
    this.#options.export({
      traceId,
      spanId,
      parentSpanId,
      traceState,
      name,
      ...outcome,
      startNs: nanoseconds(startedMs + offsetMs),
      endNs: nanoseconds(this.#nowMs() + offsetMs),
    })
  }

  #nowMs(): number {
    return this.#options.clock.monotonicMs()
  }
}
