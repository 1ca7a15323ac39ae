// Goal: an unhealthy member moves only streams that are stuck, and whose clients reopen them. Method: calls with given headers
// and counted ticks.
import { beforeEach, expect, test } from 'vitest'
import { failureOf, IGNORE_REQUESTS } from '../../../../src/api/v3/method.js'
import { MovableStreams } from '../../../../src/api/v3/redirect/movable-streams.js'
import { leaseId } from '../../../../src/base/ids.js'
import { METHODS } from '../../../../src/client/methods.js'
import { DEFAULT_GRPC_LIMITS } from '../../../../src/net/grpc/limits.js'
import { ServerCall } from '../../../../src/net/grpc/server-call.js'
import type { RpcFailure, RpcMethod } from '../../../../src/ports/rpc.js'

const HOST = {
  limits: DEFAULT_GRPC_LIMITS,
  observer: undefined,
  deadlines: undefined,
  nowMs: () => 0,
  onError: () => undefined,
}
const SHORT = { ID: leaseId(1n) }
const LONG = { ID: leaseId(2n) }
const MOVED = ['progress', 'status 14']

class TestCall extends ServerCall {
  readonly remoteAddress = '127.0.0.1:1000'
  readonly peerCertificate = undefined
  readonly queuedBytes = 0
  readonly received: string[] = []
  header = ''
  metadata(key: string) {
    return key === this.header ? 'true' : undefined
  }
  protected writeEncoded(): void {}
  protected writeChunkedReply(): void {}
  protected writeStatus(failure: RpcFailure | undefined): void {
    this.received.push(`status ${failure?.status}`)
  }
}

let streams: MovableStreams
beforeEach(() => {
  streams = new MovableStreams(10, failureOf('TIMEOUT'), (lease) => lease === LONG.ID)
})

const newCall = () =>
  new TestCall(HOST, METHODS.watch as unknown as RpcMethod, 0, Number.POSITIVE_INFINITY)

function watch(header: string): readonly string[] {
  const call = Object.assign(newCall(), { header })
  streams.addWatch(call, () => call.received.push('progress'))
  return call.received
}

function advance(ticks: number, isRedirecting: boolean, hasLeader = true): void {
  for (let tick = 0; tick < ticks; tick++) streams.tick(isRedirecting, hasLeader)
}

test.each([
  { requests: 2, responses: 1, isHalfClosed: false, isMoved: true },
  { requests: 2, responses: 0, isHalfClosed: false, isMoved: true },
  { requests: 2, responses: 2, isHalfClosed: false, isMoved: false },
  { requests: 1, responses: 0, isHalfClosed: false, isMoved: false },
  { requests: 2, responses: 0, isHalfClosed: true, isMoved: false },
])('a keep-alive stream with %j', ({ requests, responses, isHalfClosed, isMoved }) => {
  const call = newCall()
  const listener = streams.addKeepAlive(call, IGNORE_REQUESTS)
  for (let count = 0; count < requests; count++) listener.onRequest(SHORT)
  for (let count = 0; count < responses; count++) call.send({})
  if (isHalfClosed) listener.onRequestsEnd()
  advance(60, false)
  expect(call.isFinished).toBe(false)
  advance(6, true)
  expect(call.isFinished).toBe(isMoved)
})

test('a keep-alive stream stays while all its pending renewals can wait', () => {
  const call = newCall()
  const listener = streams.addKeepAlive(call, IGNORE_REQUESTS)
  listener.onRequest(SHORT)
  call.send({})
  listener.onRequest(LONG)
  advance(60, true)
  expect(call.isFinished).toBe(false)
  for (const request of [SHORT, LONG]) listener.onRequest(request)
  advance(6, true)
  expect(call.isFinished).toBe(true)
})

test.each([
  [true, [MOVED, MOVED, []]],
  [false, [[], MOVED, []]],
])('with a leader: %s, watches that asked for it move after their progress', (leader, expected) => {
  const received = ['hasleader', 'etcd-may-move', ''].map(watch)
  for (const isRedirecting of [true, false, true]) advance(10, isRedirecting, leader)
  expect(streams.movedCount).toBe(0)
  advance(5, true, leader)
  expect(received).toEqual(expected)
})

test('a watch that returns during an outage stays longer, but only in that outage', () => {
  advance(1, true)
  const first = watch('hasleader')
  advance(99, true)
  const second = watch('hasleader')
  expect(first).toEqual([])
  advance(1, true)
  expect([first, second]).toEqual([MOVED, []])
  advance(1, false)
  advance(15, true)
  expect(second).toEqual(MOVED)
})
