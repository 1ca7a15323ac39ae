// Goal: streams outlast temporary failures and report permanent ones. Method: the error catalog,
// and a channel to a real member that injects the server's own failures.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { errors } from '../../src/base/errors.js'
import { METHODS } from '../../src/client/methods.js'
import { recoveryOf } from '../../src/client/recovery.js'
import { connect } from '../../src/client/simple-client.js'
import { messageTooLarge, outOfMemory, RESPONSE_DROPPED } from '../../src/net/grpc/call-failures.js'
import type { RpcFailure } from '../../src/ports/rpc.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from './test-member.js'

const ROOT = { user: 'root', password: 'secret', timeoutMs: CALL_TIMEOUT_MS }

let member: TestMember
beforeAll(async () => {
  member = await startMember({ bcryptCost: 4 })
  // A server denies a watch only while authentication is enabled.
  const { rpc } = member.etcd().client({ timeoutMs: CALL_TIMEOUT_MS })
  await rpc.call(METHODS.userAdd, { name: ROOT.user, password: ROOT.password })
  await rpc.call(METHODS.userGrantRole, { user: ROOT.user, role: 'root' })
  await rpc.call(METHODS.authEnable, {})
})
afterAll(() => member.stop())

test('only temporary errors of cluster administration end a stream', () => {
  const ending = Object.entries(errors).filter(
    ([, { message, retryable }]) => retryable && recoveryOf(message) === 'end',
  )
  expect(ending.map(([code]) => code)).toEqual([
    'INVITE_MEMBER_ALIVE',
    'LEARNER_NOT_READY',
    'TIMEOUT_LEADER_TRANSFER',
    'CLUSTER_VERSION_UNAVAILABLE',
  ])
})

/** Each fault replaces one response of its method. A string is the cancel reason of a watch. */
function faulty() {
  const direct = member.etcd().client(ROOT)
  const faults = new Map<string, (RpcFailure | string)[]>()
  function replace<Response>(path: string, response: Response): Response {
    const fault = faults.get(path)?.shift()
    if (typeof fault === 'object') throw fault
    return fault ? { ...response, events: [], canceled: true, cancelReason: fault } : response
  }
  const client = connect({
    ...ROOT,
    transport: {
      unary: async (method, request) =>
        replace(method.path, await direct.rpc.call(method, request)),
      stream: (method, options) => {
        const stream = direct.rpc.stream(method, options)
        async function* responses() {
          for await (const response of stream.responses) yield replace(method.path, response)
        }
        return { ...stream, responses: responses() }
      },
    },
  })
  onTestFinished(() => client.close())
  const inject = (name: keyof typeof METHODS, ...given: (RpcFailure | string)[]) =>
    faults.set(METHODS[name].path, given)
  return { client, inject }
}

const STOPPED = { status: 14, message: errors.STOPPED.message } as const
const DENIED = errors.PERMISSION_DENIED.message

test.each<[string, (RpcFailure | string)[], string]>([
  ['a dropped response', [RESPONSE_DROPPED], 'new'],
  ['overload while it resumes', [STOPPED, outOfMemory('watches').message], 'new'],
  ['auth enable', [errors.USER_EMPTY.message], 'new'],
  ['a denial of its old token', [STOPPED, DENIED], 'new'],
  ['a denial of a new token too', [STOPPED, DENIED, DENIED], 'PERMISSION_DENIED'],
  ['a revoked permission', [DENIED], 'PERMISSION_DENIED'],
  ['a response that is too large', [messageTooLarge('received', 2, 1)], 'RESOURCE_EXHAUSTED'],
])('a watch after %s', async (key, faults, expected) => {
  const { client, inject } = faulty()
  const changes = client.watch(key)
  await changes.ready()
  inject('watch', ...faults)
  await client.put(key, 'new')
  const next = changes[Symbol.asyncIterator]().next()
  expect(await next.then(({ value }) => value?.value).catch(({ code }) => code)).toBe(expected)
})

test('a new watch reports overload', async () => {
  const { client, inject } = faulty()
  inject('watch', outOfMemory('requests'))
  await expect(client.watch('a').ready()).rejects.toMatchObject({ code: 'RESOURCE_EXHAUSTED' })
})

test('a map and a lease outlast overload', async () => {
  const { client, inject } = faulty()
  const map = await client.liveMap('map')
  inject('watch', STOPPED)
  inject('range', RESPONSE_DROPPED)
  inject('leaseKeepAlive', RESPONSE_DROPPED)
  await client.put('map', 'new')
  const lease = await client.lease(600)
  await client.rpc.keepAliveOnce(lease.id)
  await expect.poll(() => [map.get('map'), lease.lost.aborted]).toEqual(['new', false])
})
