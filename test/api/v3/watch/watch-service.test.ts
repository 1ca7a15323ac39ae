// Goal: the end of a client's requests does not end its watches; its cancellation does. Method: the method itself, over
// a hub and a client that are here.
import { expect, test } from 'vitest'
import { OPEN_ACCESS } from '../../../../src/api/v3/auth/access-rules.js'
import { ClientVersionCounts } from '../../../../src/api/v3/client-version-counts.js'
import { LeaderGuard } from '../../../../src/api/v3/leader-guard.js'
import type { ServiceContext } from '../../../../src/api/v3/method.js'
import { watchMethods } from '../../../../src/api/v3/watch/watch-service.js'
import type { RequestListener } from '../../../../src/ports/rpc.js'
import { WatchCreateRequest, WatchRequest, WatchResponse } from '../../../../src/wire/rpc.js'
import { setUp } from '../../../member/watch/setup.js'
import { PlayedCall } from '../played-call.js'

function begin(metadata: Readonly<Record<string, string>> = {}) {
  const { hub, put } = setUp()
  const auth = { isEnabled: false }
  const member = { hub, auth, isServing: true, isLearner: false, leaderId: 1n }
  const clientRequests = new ClientVersionCounts()
  const context = { member, access: OPEN_ACCESS, clientRequests } as unknown as ServiceContext
  const guard = new LeaderGuard(context.member)
  const call = new PlayedCall(WatchResponse, metadata)
  const [method] = watchMethods(context, guard) as unknown as [
    { handle: (call: unknown) => RequestListener<WatchRequest> },
  ]
  const listener = method.handle(call)
  const createRequest = WatchCreateRequest.create({ key: Buffer.from('a') })
  listener.onRequest(WatchRequest.create({ createRequest }))
  return { hub, put, member, guard, call, listener }
}

test('events go on after the client has sent its last request, until it cancels', () => {
  const { hub, put, call, listener } = begin()
  listener.onRequestsEnd()
  put('a', '1')
  put('a', '2')
  expect([call.ending, call.responses.map(({ events }) => events.length)]).toEqual(['', [0, 1, 1]])
  call.cancel()
  expect([hub.watcherCount, hub.streamCount]).toEqual([0, 0])
})

test('a stream that wants a leader is still guarded after its last request', () => {
  const { hub, member, guard, call, listener } = begin({ hasleader: 'true' })
  listener.onRequestsEnd()
  member.leaderId = 0n
  for (let checks = 0; checks < 3; checks++) guard.check()
  expect(call.ending).toBe('14 etcdserver: no leader')
  expect(hub.streamCount).toBe(0)
})
