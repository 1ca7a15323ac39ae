// Goal: spans are resent with bounded exponential backoff after a retryable error, and not after
// other errors. Method: check the backoff for each status; then run an exporter against a collector
// that fails once.
import { expect, test } from 'vitest'
import { ClientError } from '../../../src/client/client-error.js'
import type { GrpcStatus } from '../../../src/ports/rpc.js'
import { retryBackoffMs } from '../../../src/server/tracing/export-retries.js'
import { SpanExporter } from '../../../src/server/tracing/span-exporter.js'
import type { SpanRecord } from '../../../src/wire/otlp.js'

const failure = (status: GrpcStatus, details?: Uint8Array): ClientError =>
  new ClientError({ status, message: 'not now', details })
/** google.rpc.Status with a RetryInfo of 7.5 s. */
const RETRY_INFO = Buffer.concat([
  Buffer.from('0808120178', 'hex'),
  Buffer.from([0x1a, 54, 0x0a, 40]),
  Buffer.from('type.googleapis.com/google.rpc.RetryInfo'),
  Buffer.from('120a0a0808071080cab5ee01', 'hex'),
])

test.each([
  [14, true],
  [1, true],
  [4, true],
  [10, true],
  [11, true],
  [15, true],
  [8, false],
  [3, false],
  [7, false],
  [12, false],
  [16, false],
] as const)('status %i is retried: %s', (status, isTriedAgain) => {
  expect(retryBackoffMs(1, failure(status), 0) !== undefined).toBe(isTriedAgain)
})

test('the backoff grows, and retries stop after a minute', () => {
  for (const [failures, wholeMs] of [
    [1, 1000],
    [3, 4000],
    [20, 30_000],
  ] as const) {
    const pauseMs = retryBackoffMs(failures, failure(14), 0) ?? 0
    expect(pauseMs).toBeGreaterThanOrEqual(wholeMs / 2)
    expect(pauseMs).toBeLessThanOrEqual(wholeMs)
  }
  expect(retryBackoffMs(1, failure(14), 59_900)).toBeUndefined()
})

test("the backoff follows the collector's RetryInfo", () => {
  expect(retryBackoffMs(1, failure(8, RETRY_INFO), 0)).toBe(7500)
  expect(retryBackoffMs(1, failure(8, Buffer.from('rubbish')), 0)).toBeUndefined()
})

test('shutdown interrupts the backoff with one last attempt', async () => {
  const requests: unknown[] = []
  const counts = { exported: 0, dropped: 0 }
  const failures: unknown[] = []
  const exporter = new SpanExporter({
    channel: {
      unary: (async (_method: unknown, request: unknown, options: unknown) => {
        requests.push(request)
        expect(options).toMatchObject({ metadata: { 'x-key': 'abc' } })
        if (requests.length === 1) throw failure(14)
        return {}
      }) as never,
    },
    headers: { 'x-key': 'abc' },
    resource: {},
    scope: { name: '', version: '' },
    batching: { queueMax: 2, batchMax: 1, delayMs: 1, timeoutMs: 1000 },
    onOutcome: (outcome, count) => {
      counts[outcome] += count
    },
    onFailure: (error) => void failures.push(error),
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
  exporter.add(span)
  await expect.poll(() => failures.length).toBe(1)
  await exporter.close()
  expect(requests).toHaveLength(2)
  expect(requests[1]).toBe(requests[0])
  expect(counts).toEqual({ exported: 1, dropped: 0 })
})
