// Goal: a half-close does not end a stream's watches, but cancellation does. Method: call the
// handler with a local hub and a fake call.
import { expect, test } from 'vitest'
import { ClientVersionCounts } from '../../../../src/api/v3/client-version-counts.js'
import { LeaderGuard } from '../../../../src/api/v3/leader-guard.js'
import type { ServiceContext } from '../../../../src/api/v3/method.js'
import { watchMethods } from '../../../../src/api/v3/watch/watch-service.js'
import { revision } from '../../../../src/base/ids.js'
import type { RequestListener } from '../../../../src/ports/rpc.js'
import { WatchCreateRequest, WatchRequest, WatchResponse } from '../../../../src/wire/rpc.js'
import { setUp } from '../../../member/watch/setup.js'
import { OPEN_ACCESS } from '../open-access.js'
import { PlayedCall } from '../played-call.js'

function begin(metadata: Readonly<Record<string, string>> = {}) {
  const { hub, put, settle } = setUp()
  const auth = { isEnabled: false, accountOf: () => undefined }
  const member = { hub, auth, isServing: true, isLearner: false, leaderId: 1n, currentRevision: 0 }
  const beforeMove: (() => void)[] = []
  const movableStreams = { addWatch: (_: unknown, send: () => void) => beforeMove.push(send) }
  const clientRequests = new ClientVersionCounts()
  const context = {
    member,
    access: OPEN_ACCESS,
    clientRequests,
    movableStreams,
  } as unknown as ServiceContext
  const guard = new LeaderGuard(context.member)
  const call = new PlayedCall(WatchResponse, metadata)
  const [method] = watchMethods(context, guard) as unknown as [
    { handle: (call: unknown) => RequestListener<WatchRequest> },
  ]
  const listener = method.handle(call)
  const createRequest = WatchCreateRequest.create({ key: Buffer.from('a') })
  listener.onRequest(WatchRequest.create({ createRequest }))
  return { hub, put, settle, member, guard, call, listener, beforeMove }
}

test('events continue after a half-close, until the client cancels', () => {
  const { hub, put, call, listener } = begin()
  listener.onRequestsEnd()
  put('a', '1')
  put('a', '2')
  expect([call.ending, call.responses.map(({ events }) => events.length)]).toEqual(['', [0, 1, 1]])
  call.cancel()
  expect([hub.watcherCount, hub.streamCount]).toEqual([0, 0])
})

test.each([
  ['grpc-python/1.51.1 grpc-c/29.0.0', true],
  ['grpc-java-netty/1.70.0', false],
])('for %s, a lost permission has a compact revision: %s', (agent, isCompacted) => {
  const { hub, put, member, call, listener } = begin({ 'user-agent': agent })
  listener.onRequestsEnd()
  const next = put('a', '1') + 1
  member.auth.isEnabled = true
  hub.recheck()
  const compactRevision = isCompacted ? next : 0
  expect(call.responses.at(-1)).toMatchObject({ canceled: true, compactRevision })
  expect(call.ending).toBe('')
})

test('a half-closed stream that requires a leader still fails when the leader is lost', () => {
  const { hub, member, guard, call, listener } = begin({ hasleader: 'true' })
  listener.onRequestsEnd()
  member.leaderId = 0n
  for (let checks = 0; checks < 3; checks++) guard.check()
  expect(call.ending).toBe('14 etcdserver: no leader')
  expect(hub.streamCount).toBe(0)
})

test.each([
  [
    ['b', 'a'],
    [0, 1],
  ],
  [
    ['a', 'b'],
    [0, 1, 0],
  ],
])('after puts of %j, a moved watch gets no progress at the revision of an event', (keys, sent) => {
  const { put, member, call, beforeMove } = begin()
  for (const key of keys) put(key, '1')
  member.currentRevision = (call.responses[0]?.header?.revision ?? 0) + keys.length
  for (const send of beforeMove) send()
  expect(call.responses.map(({ events }) => events.length)).toEqual(sent)
})

test.each([
  ['b', [0, 1, 0]],
  ['c', [0, 1]],
])('a moved watch of %s that has caught up gets progress only past its last event', (key, sent) => {
  const { put, settle, member, call, listener, beforeMove } = begin()
  const startRevision = revision(put('b', '1'))
  member.currentRevision = put('c', '1')
  const createRequest = WatchCreateRequest.create({ key: Buffer.from(key), startRevision })
  listener.onRequest(WatchRequest.create({ createRequest }))
  settle()
  for (const send of beforeMove) send()
  const responses = call.responses.filter(({ watchId }) => Number(watchId) === 1)
  expect(responses.map(({ events }) => events.length)).toEqual(sent)
})
