// Goal: an unhealthy member refuses only calls that will be retried, and moves only streams that are stuck. Method: calls with
// given headers, on methods that never respond.
import { beforeEach, expect, test } from 'vitest'
import {
  ClientRedirector,
  REFUSED_BYTES_MAX,
} from '../../../../src/api/v3/redirect/client-redirector.js'
import {
  REFUSALS_MAX,
  RETRY_WINDOW_MS,
  RecentRefusals,
} from '../../../../src/api/v3/redirect/recent-refusals.js'
import { type MemberId, NO_MEMBER } from '../../../../src/base/ids.js'
import { METHODS } from '../../../../src/client/methods.js'
import { REFUSED } from '../../../../src/net/grpc/call-failures.js'
import { DEFAULT_GRPC_LIMITS } from '../../../../src/net/grpc/limits.js'
import { metadataOf } from '../../../../src/net/grpc/request-headers.js'
import { ServerCall } from '../../../../src/net/grpc/server-call.js'
import type { RpcFailure, RpcMethod } from '../../../../src/ports/rpc.js'

const GO = ['user-agent', 'grpc-go/1.83.2', 'client-api-version', '3.7']
const JAVA = ['user-agent', 'app/2 grpc-java-netty/1.82.0']
const OWN = ['user-agent', 'etcd-client-node']
const HAS_LEADER = [...GO, 'hasleader', 'true']
const MOVED = 'status 14'

class TestCall extends ServerCall {
  readonly remoteAddress = '127.0.0.1:1000'
  readonly peerCertificate = undefined
  readonly queuedBytes = 0
  fields: readonly string[] = []
  outcome = 'held'
  override get headerFields() {
    return this.fields
  }
  metadata(key: string) {
    return metadataOf(this.fields, key)
  }
  protected writeEncoded(): void {}
  protected writeChunkedReply(): void {}
  protected writeStatus(failure: RpcFailure | undefined): void {
    this.outcome = failure === REFUSED ? 'refused' : `status ${failure?.status}`
  }
}

let nowMs = 0
const newMember = () => ({
  health: { shouldRedirect: true },
  leaderId: 1n as MemberId,
  settings: { tickMs: 100, electionTicks: 10 },
  admissionMetrics: { queuedBytes: 0, inflightBytes: 0 },
  nowMs: () => nowMs,
})
let member: ReturnType<typeof newMember>
let redirector: ClientRedirector
let handledCount = 0
beforeEach(() => {
  member = newMember()
  redirector = new ClientRedirector(member)
  nowMs = 0
  handledCount = 0
})

function call(
  name: keyof typeof METHODS,
  fields = GO,
  request = {},
  deadlineMs = Number.POSITIVE_INFINITY,
): TestCall {
  const kind = name === 'watch' || name === 'leaseKeepAlive' ? 'bidi-stream' : 'unary'
  const handle = () => {
    handledCount++
    return { onRequest: () => undefined, onRequestsEnd: () => undefined }
  }
  const method = redirector.wrap({ ...METHODS[name], kind, handle } as unknown as RpcMethod)
  const host = {
    limits: DEFAULT_GRPC_LIMITS,
    observer: undefined,
    deadlines: undefined,
    nowMs: member.nowMs,
    onError: () => undefined,
  }
  const started = new TestCall(host, method, 0, deadlineMs)
  started.fields = fields
  started.start()
  const bytes = method.request.encode(request)
  started.onRequest(bytes, 0, bytes.length)
  return started
}

function advance(ms: number): void {
  for (const untilMs = nowMs + ms; nowMs < untilMs; nowMs += 100) redirector.tick()
}

test.each<[string, ...Parameters<typeof call>]>([
  ['refused', 'put', GO],
  ['refused', 'watch', JAVA],
  ['refused', 'leaseKeepAlive', HAS_LEADER],
  ['refused', 'range', ['user-agent', 'grpc-node-js/1.14.0']],
  ['refused', 'txn', GO, { success: [{ requestPut: {} }] }],
  ['refused', 'put', [...OWN, 'etcd-may-refuse', 'true']],
  ['held', 'put', OWN],
  ['held', 'put', []],
  ['held', 'put', ['user-agent', 'grpc-python/1.51.1 grpc-c/29.0.0']],
  ['held', 'put', ['user-agent', 'grpc-java-netty/1.27.1']],
  ['held', 'put', [...GO, 'x-forwarded-proto', 'http']],
  ['held', 'put', ['te', 'trailers', ...GO]],
  ['held', 'put', GO, { value: new Uint8Array(REFUSED_BYTES_MAX) }],
  ['held', 'range', GO, { serializable: true }],
  ['held', 'txn', GO, { success: [{ requestRange: { serializable: true } }] }],
  ['held', 'status', GO],
  ['held', 'memberList', GO],
])('%s: %s with %j', (outcome, ...given) => {
  expect([call(...given).outcome, handledCount]).toEqual([outcome, outcome === 'held' ? 1 : 0])
})

test('a call that requires a leader reaches the handler if there is none', () => {
  member.leaderId = NO_MEMBER
  expect(call('put', HAS_LEADER).outcome).toBe('held')
})

test('a client whose retry buffer may be full is not refused', () => {
  member.admissionMetrics.queuedBytes = 16 << 20
  expect([call('put', JAVA).outcome, call('put', GO).outcome]).toEqual(['held', 'refused'])
})

test('every request that could be the retry of a refused one is held', () => {
  const outcomes = [1000, 2000, 1000].map((deadlineMs) => call('put', GO, {}, deadlineMs).outcome)
  expect(outcomes).toEqual(['refused', 'held', 'held'])
  expect(call('put', GO, { key: Uint8Array.of(1) }).outcome).toBe('refused')
  advance(RETRY_WINDOW_MS + 100)
  expect(call('put').outcome).toBe('refused')
})

test('equal reads of the Go client are distinguished by their deadlines', () => {
  const outcomes = [3000, 3100, 3101, Number.POSITIVE_INFINITY].map((deadlineMs) => {
    advance(100)
    return call('range', GO, {}, deadlineMs).outcome
  })
  expect(outcomes).toEqual(['refused', 'refused', 'held', 'held'])
})

test('no call is refused that cannot be remembered', () => {
  const refusals = new RecentRefusals(100)
  let fingerprint = 0
  while (refusals.tryRefuse({ fingerprint, deadlineMs: 0, isRetriedOften: false }, 0)) fingerprint++
  expect(fingerprint).toBe(REFUSALS_MAX)
})

test('a keep-alive stream moves only if a renewal has no response', () => {
  member.health.shouldRedirect = false
  const streams = [GO, GO, []].map((fields) => call('leaseKeepAlive', fields))
  streams[1]?.send({})
  advance(6000)
  expect(streams[0]?.outcome).toBe('held')
  member.health.shouldRedirect = true
  advance(1000)
  expect(streams.map(({ outcome }) => outcome)).toEqual([MOVED, 'held', 'held'])
})

test.each([
  [1n, [MOVED, MOVED, 'held']],
  [0n, ['held', MOVED, 'held']],
])('with leader %s, watches that asked for it move after a lasting outage', (leader, expected) => {
  member.health.shouldRedirect = false
  const streams = [HAS_LEADER, [...OWN, 'etcd-may-move', 'true'], GO].map((fields) =>
    call('watch', fields),
  )
  member.leaderId = leader as MemberId
  for (const shouldRedirect of [true, false, true]) {
    member.health.shouldRedirect = shouldRedirect
    advance(1000)
  }
  expect(redirector.redirectedCount).toBe(0)
  advance(500)
  expect(streams.map(({ outcome }) => outcome)).toEqual(expected)
})
