// Goal: a call is traced as its client requests, and an unavailable collector only causes dropped
// spans. Method: in-memory calls to one method, and a mock channel to the collector.
import { expect, test } from 'vitest'
import { MemoryChannel } from '../../../src/net/grpc/memory-channel.js'
import { systemClock } from '../../../src/platform/system.js'
import type { RpcMethod, UnaryCall } from '../../../src/ports/rpc.js'
import { RequestSpans } from '../../../src/server/tracing/request-spans.js'
import { SpanExporter } from '../../../src/server/tracing/span-exporter.js'
import { parseTraceParent } from '../../../src/server/tracing/trace-context.js'
import { tracedMethods } from '../../../src/server/tracing/traced-methods.js'
import type { SpanRecord } from '../../../src/wire/otlp.js'
import { StatusRequest } from '../../../src/wire/rpc.js'

const TRACE = 'a'.repeat(32)
const PARENT = 'b'.repeat(16)
const codecs = { request: StatusRequest, response: StatusRequest }
const answers = (kind: 'replies' | 'fails' | 'throws' | 'waits'): RpcMethod =>
  ({
    kind: 'unary',
    path: `/test.Service/${kind}`,
    ...codecs,
    handle: (_request: unknown, call: UnaryCall<unknown>) => {
      if (kind === 'replies') call.reply({})
      if (kind === 'fails') call.fail({ status: 14, message: 'not now' })
      if (kind === 'throws') throw new Error('a mistake')
    },
  }) as RpcMethod

function service(perMillion: number) {
  const spans: SpanRecord[] = []
  const tracer = new RequestSpans({
    clock: systemClock,
    perMillion,
    export: (span) => void spans.push(span),
  })
  const kinds = ['replies', 'fails', 'throws', 'waits'] as const
  const channel = new MemoryChannel({ methods: tracedMethods(kinds.map(answers), tracer) })
  const call = async (kind: (typeof kinds)[number], options = {}) => {
    const path = `/test.Service/${kind}`
    await channel.unary({ path, ...codecs }, {}, options).catch(() => undefined)
    return spans.splice(0)
  }
  return { call }
}

test.each([
  [`00-${TRACE}-${PARENT}-01`, { traceId: TRACE, parentId: PARENT, isSampled: true }],
  [`00-${TRACE}-${PARENT}-00`, { traceId: TRACE, parentId: PARENT, isSampled: false }],
  [`01-${TRACE}-${PARENT}-01-more`, { traceId: TRACE, parentId: PARENT, isSampled: true }],
  [`00-${TRACE}-${PARENT}-01-more`, undefined],
  [`ff-${TRACE}-${PARENT}-01`, undefined],
  [`00-${'0'.repeat(32)}-${PARENT}-01`, undefined],
  ['00-x', undefined],
  [undefined, undefined],
])('traceparent %s', (text, context) => {
  expect(parseTraceParent(text)).toEqual(context)
})

test("a call joins the client's trace and follows its sampling flag", async () => {
  const metadata = (flags: string) => ({
    metadata: { traceparent: `00-${TRACE}-${PARENT}-${flags}`, tracestate: 'a=b' },
  })
  const [span] = await service(0).call('replies', metadata('01'))
  expect(span).toMatchObject({ name: 'test.Service/replies', kind: 'SERVER', traceState: 'a=b' })
  expect(Buffer.from(span?.traceId ?? []).toString('hex')).toBe(TRACE)
  expect(Buffer.from(span?.parentSpanId ?? []).toString('hex')).toBe(PARENT)
  expect(await service(1_000_000).call('replies', metadata('00'))).toEqual([])
  expect(await service(0).call('replies')).toEqual([])
})

test('a call has exactly one span, however it ends', async () => {
  const { call } = service(1_000_000)
  const ends = async (kind: 'replies' | 'fails' | 'throws' | 'waits', options = {}) =>
    (await call(kind, options)).map(({ attributes, failure }) => [
      attributes['rpc.grpc.status_code'],
      failure,
    ])
  expect(await ends('replies')).toEqual([[0, undefined]])
  expect(await ends('fails')).toEqual([[14, 'not now']])
  expect(await ends('throws')).toEqual([[13, 'the handler failed']])
  expect(await ends('waits', { timeoutMs: 1 })).toEqual([[4, 'context deadline exceeded']])
  const aborted = new AbortController()
  const waiting = ends('waits', { signal: aborted.signal })
  aborted.abort()
  expect(await waiting).toEqual([[1, undefined]])
})

test('while the collector does not respond, spans beyond the queue limit are dropped and counted', async () => {
  const counts = { exported: 0, dropped: 0 }
  const asked: ((error: Error) => void)[] = []
  const exporter = new SpanExporter({
    channel: { unary: () => new Promise((_resolve, reject) => asked.push(reject)) },
    resource: {},
    scope: { name: '', version: '' },
    onOutcome: (outcome, count) => {
      counts[outcome] += count
    },
  })
  const span: SpanRecord = {
    traceId: new Uint8Array(16),
    spanId: new Uint8Array(8),
    parentSpanId: new Uint8Array(0),
    traceState: '',
    name: 'x',
    kind: 'SERVER',
    startNs: 1n,
    endNs: 2n,
    attributes: {},
    failure: undefined,
  }
  for (let count = 0; count < 5000; count++) exporter.add(span)
  // 512 are in flight, and 2048 are queued.
  expect([asked.length, counts]).toEqual([1, { exported: 0, dropped: 2440 }])
  const closed = exporter.close()
  for (const reject of asked) reject(new Error('away'))
  await closed
  expect(counts).toEqual({ exported: 0, dropped: 5000 })
  exporter.add(span)
  expect(counts.dropped).toBe(5001)
})
