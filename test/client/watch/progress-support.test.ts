// Goal: progress is requested only from a member whose responses are reliable. Method: a channel to
// a real member, which replaces the version or the member id in its status, or the watch ids.
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { errors } from '../../../src/base/errors.js'
import { connect } from '../../../src/client/simple-client.js'
import { hasReliableProgress } from '../../../src/client/watch/progress-support.js'
import type { WatchRequest } from '../../../src/wire/rpc.js'
import { startMember, type TestMember } from '../test-member.js'

let member: TestMember
beforeAll(async () => {
  member = await startMember()
})
afterEach(() => vi.useRealTimers())
afterAll(() => member.stop())

test('the versions with reliable progress responses', () => {
  const reliable = ['3.4.31', '3.5.13', '3.6.0', '3.7.5', '3.10.0', '4.0.0']
  const others = ['', '2.3.8', '3.3.99', '3.4.30', '3.5.12', '3.6.0-alpha.0']
  expect([...others, ...reliable].filter(hasReliableProgress)).toEqual(reliable)
})

const OLD = { version: '3.4.23' }
const OTHER = { header: { memberId: 1n }, storageVersion: '' }
/** The storage version of any member shows that none is older. */
const OTHER_OF_NEW_CLUSTER = { ...OTHER, storageVersion: '3.6.0' }
/** etcd 3.6.0 rejects the status request of every user without the role root. */
const DENIED = { status: errors.PERMISSION_DENIED.grpc, message: errors.PERMISSION_DENIED.message }

test.each([
  ['a new member', [{}], [], 4, 1],
  ['an old member', [OLD], [], 0, 1],
  ['an old member alongside a new one', [OTHER, OLD], [], 0, 2],
  ['a new member alongside an old one', [{ ...OTHER, ...OLD }, {}], [], 4, 2],
  ['a member whose status is unknown', [OTHER], [], 0, 3],
  ['a balancer that picks another member of a new cluster', [OTHER_OF_NEW_CLUSTER], [], 4, 1],
  ['the same in a mixed cluster', [{ ...OTHER, storageVersion: '3.5.0' }], [], 0, 3],
  ['members that deny their status', [DENIED, DENIED], [], 4, 2],
  ['a denied status alongside an unknown one', [DENIED, OTHER], [], 0, 6],
  ["etcd's proxy", [{}], ['etcd'], 0, 0],
  ["our proxy alongside etcd's", [{}, {}], ['ours', 'etcd'], 0, 0],
  ['our proxy before new members', [OTHER_OF_NEW_CLUSTER], ['ours'], 4, 1],
  ['our proxy before a mixed cluster', [{ storageVersion: '3.5.0' }], ['ours'], 0, 1],
])('four polls of %s', async (_title, statuses, proxies, requestCount, statusCount) => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  const { rpc } = member.etcd().client()
  const calls: Promise<unknown>[] = []
  let requested = 0
  let probeCount = 0
  const client = connect({
    endpoints: statuses.map(() => member.url),
    transport: {
      unary: (method, request) => {
        const changes = statuses[calls.length % statuses.length]
        const call = rpc.call(method, request).then((response) => ({ ...response, ...changes }))
        calls.push(call)
        return changes === DENIED ? Promise.reject(DENIED) : call
      },
      stream: (method) => {
        const isMissing = method.path.endsWith('/RangeStream') && proxies[probeCount++] === 'etcd'
        const stream = rpc.stream(isMissing ? { ...method, path: `${method.path}Missing` } : method)
        const send: typeof stream.send = (request) => {
          const { createRequest, progressRequest } = request as WatchRequest
          if (progressRequest) requested += 1
          if (proxies.length > 0 && createRequest) Object.assign(createRequest, { watchId: 0 })
          return stream.send(request)
        }
        return { ...stream, send }
      },
    },
  })
  onTestFinished(() => client.close())
  await client.watch('key').ready()
  for (let poll = 0; poll < 4; poll++) {
    await vi.advanceTimersByTimeAsync(4000)
    await Promise.all(calls)
    await client.watch('barrier').ready()
  }
  expect([requested, calls.length]).toEqual([requestCount, statusCount])
})
