// Goal: metrics and warnings report client latency, and the slowest requests are kept with their
// content. Method: a fake clock, and a recording observer and log.
import { beforeEach, expect, test } from 'vitest'
import { requestId, revision } from '../../../src/base/ids.js'
import type { ApplyOutcome } from '../../../src/core/apply/outcome.js'
import { LatencyRecorder } from '../../../src/member/observe/latency-recorder.js'
import type { TimedRequest } from '../../../src/member/observe/metrics-observer.js'
import type { Proposal } from '../../../src/member/raft/pending-proposals.js'
import { openOperation, sealEncoded, type V3Request } from '../../../src/wire/raft-envelope.js'
import { LeaseGrantRequest, PutRequest, RangeRequest, TxnRequest } from '../../../src/wire/rpc.js'
import { encodeV2Operation, V2Request } from '../../../src/wire/v2-request.js'
import { optionsWith } from '../options-with.js'

const WARNING_MS = 100
const SLOWEST_ABOVE_MS = 50
const key = Uint8Array.of(0x6b, 0xff)
const header = { ID: requestId(7n), username: '', authRevision: 0 }
const applied: ApplyOutcome = { kind: 'applied', response: {}, revision: revision(2) }

let nowMs: number
let calls: unknown[][]
let slowest: TimedRequest[]
let times: LatencyRecorder
beforeEach(() => {
  nowMs = 1000
  calls = []
  slowest = []
  const note =
    (name: string) =>
    (...given: readonly unknown[]): unknown =>
      calls.push([name, ...given])
  times = new LatencyRecorder(
    optionsWith({
      clock: { monotonicMs: () => nowMs },
      settings: { warningApplyMs: WARNING_MS },
      events: {
        slowRange: (_request, _query, tookMs, response) => note('slow range')(tookMs, response),
        slowApply: (_entry, _outcome, tookMs) => note('slow apply')(tookMs),
        failedApply: (_entry, _outcome, tookMs) => note('failed apply')(tookMs),
      },
      observer: {
        slowest: { aboveMs: SLOWEST_ABOVE_MS, add: (timed) => slowest.push(timed as TimedRequest) },
        rangeServed: note('range'),
        readEnded: note('read'),
        worked: note('worked'),
        proposalEnded: note('proposal'),
        leaseGranted: note('lease'),
        appliedV3: note('v3'),
        appliedV2: note('v2'),
      },
    }),
  )
})

test("records a range's latency from its arrival", () => {
  const answer = { reply: { header: undefined, more: false, count: 0, kvs: [] }, revision: 2 }
  const query = { key: 'k\xff' }
  for (const tookMs of [SLOWEST_ABOVE_MS, WARNING_MS, WARNING_MS + 1])
    times.rangeServed(RangeRequest.create(), query, nowMs - tookMs, answer)
  expect(calls).toEqual([
    ...[
      ['range', 50],
      ['range', 100],
      ['range', 101],
    ],
    ['slow range', 101, expect.stringMatching(/^range_response_count:0 size:\d+$/)],
  ])
  const asked = { operation: 'range', request: { key, rangeEnd: new Uint8Array(0) } }
  expect(slowest).toEqual([100, 101].map((tookMs) => ({ asked, isSuccess: true, tookMs })))
  expect(times.slowCount).toBe(1)
})

test('records failed reads and read-only transactions', () => {
  const request = TxnRequest.create()
  times.readEnded('range', false, nowMs - 60, { key: 'k\xff' })
  times.readEnded('readonlyTxn', true, nowMs - 50, request)
  times.readEnded('readonlyTxn', false, nowMs - 60, request)
  expect(calls).toEqual([
    ['read', 'range', false, 60],
    ['read', 'readonlyTxn', true, 50],
    ['read', 'readonlyTxn', false, 60],
  ])
  const asked = { operation: 'readonlyTxn', request }
  const range = { operation: 'range', request: { key, rangeEnd: new Uint8Array(0) } }
  expect(slowest).toEqual([range, asked].map((asked) => ({ asked, isSuccess: false, tookMs: 60 })))
})

test("records a proposal's latency with its request", () => {
  const data = sealEncoded('put', PutRequest.encode({ key }), header)
  const proposal = { operation: 'put', data, startedMs: nowMs - 60 } as unknown as Proposal
  times.ended(proposal, applied)
  times.ended(proposal, { kind: 'failed', code: 'TIMEOUT' }, nowMs + 10)
  times.ended({ ...proposal, startedMs: nowMs - 50 }, applied)
  // The leader's own proposals and v2 requests are not v3 client requests.
  times.ended({ ...proposal, isLeaderDecision: true }, applied)
  times.ended({ ...proposal, operation: undefined }, applied)
  const v2 = encodeV2Operation(V2Request.create({ Method: 'PUT' }), header.ID)
  times.ended({ ...proposal, data: v2 }, applied)
  expect(calls.map(([, , ...rest]) => rest)).toEqual([
    ...[
      [true, 60],
      [false, 70],
      [true, 50],
    ],
    ...[
      [true, 60],
      [true, 60],
    ],
  ])
  expect(slowest.map(({ isSuccess, tookMs }) => [isSuccess, tookMs])).toEqual([
    [true, 60],
    [false, 70],
  ])
  expect(slowest[0]?.asked).toMatchObject({ operation: 'put', request: { key } })
})

test('records applied requests, and warns of slow and failed ones', () => {
  const entry = (operation: 'put' | 'leaseGrant', encoded: Uint8Array): V3Request =>
    ({ kind: 'v3', id: header.ID, header, ...openOperation(operation, encoded) }) as V3Request
  const put = entry('put', PutRequest.encode({ key }))
  times.applied(put, applied, WARNING_MS)
  times.applied(put, { kind: 'failed', code: 'COMPACTED' }, 1)
  times.applied(put, { kind: 'failed', code: 'LEASE_NOT_FOUND' }, WARNING_MS + 1)
  const grant = entry('leaseGrant', LeaseGrantRequest.encode({ TTL: 60 }))
  times.applied(grant, applied, 1)
  times.applied(grant, { kind: 'failed', code: 'LEASE_EXISTS' }, 1)
  expect(calls).toEqual([
    ['v3', 'put', true, 100],
    ['v3', 'put', true, 1],
    ...[
      ['v3', 'put', false, 101],
      ['slow apply', 101],
      ['failed apply', 101],
    ],
    ...[
      ['v3', 'leaseGrant', true, 1],
      ['lease', 60],
    ],
    ...[
      ['v3', 'leaseGrant', false, 1],
      ['failed apply', 1],
    ],
  ])
  expect(times.slowCount).toBe(1)
})

test('records long operations and v2 requests', () => {
  const end = times.begin('hash')
  nowMs += 30
  expect(calls).toEqual([])
  end()
  times.appliedV2('PUT', false, nowMs - 5)
  expect(calls).toEqual([
    ['worked', 'hash', 30],
    ['v2', 'PUT', false, 5],
  ])
})
