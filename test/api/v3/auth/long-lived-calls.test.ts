// Goal: a call that outlives its user's permission ends, and a stalled capture holds bounded memory. Method: a whole member in
// memory; the user is deleted, or loses its role, while the call runs.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { adminStreamCheck } from '../../../../src/api/v3/auth/admin-stream.js'
import {
  BACKLOG_BYTES_MAX,
  CaptureBacklog,
} from '../../../../src/api/v3/capture/capture-backlog.js'
import { captureMethod } from '../../../../src/api/v3/capture/capture-service.js'
import { CaptureTap } from '../../../../src/api/v3/capture/capture-tap.js'
import { bytesFromText as bytes } from '../../../../src/base/bytes/byte-text.js'
import { leaseId } from '../../../../src/base/ids.js'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import { MemoryChannel } from '../../../../src/net/grpc/memory-channel.js'
import { CallsRequest, CallsResponse, CapturedCall } from '../../../../src/wire/capturepb.js'
import * as rpc from '../../../../src/wire/rpc.js'
import { LeaderRequest, LeaderResponse } from '../../../../src/wire/v3electionpb.js'
import { LockRequest, LockResponse } from '../../../../src/wire/v3lockpb.js'
import { called, type LocalMember, startLocalMember, worksUntil } from '../local-member.js'
import { PlayedCall } from '../played-call.js'

const PUT = called('KV/Put', rpc.PutRequest, rpc.PutResponse)
const GRANT = called('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse)
const RENEW = called('Lease/LeaseKeepAlive', rpc.LeaseKeepAliveRequest, rpc.LeaseKeepAliveResponse)
const DELETE_USER = called('Auth/UserDelete', rpc.AuthUserDeleteRequest, rpc.AuthUserDeleteResponse)
const LOCK = { path: '/v3lockpb.Lock/Lock', request: LockRequest, response: LockResponse }
const OBSERVE = {
  path: '/v3electionpb.Election/Observe',
  request: LeaderRequest,
  response: LeaderResponse,
}
const CAPTURE = { path: '/capturepb.Capture/Calls', request: CallsRequest, response: CallsResponse }
const ROOT = { peerCertificate: { commonName: 'root' } }
const OPS = { peerCertificate: { commonName: 'ops' } }
const DENIED = 'etcdserver: permission denied'

let local: LocalMember
function addAdmin(name: string): void {
  const options = { noPassword: true }
  local.member.auth.addUser({ name, password: '', hashedPassword: '', options })
  local.member.auth.grantRole(name, 'root')
}
beforeEach(async () => {
  local = await startLocalMember()
  await worksUntil('the member leads', () => local.member.isLeader)
  addAdmin('root')
  addAdmin('ops')
  local.member.auth.enable()
})
afterEach(() => local.stop())

const deleteOps = () => local.channel.unary(DELETE_USER, { name: 'ops' }, ROOT)

/** The remaining responses of a stream, and the message of the error that ends it. */
async function rest<Response>(responses: AsyncIterable<Response>) {
  const received: Response[] = []
  try {
    for await (const response of responses) received.push(response)
  } catch (error) {
    return { received, message: (error as Error).message }
  }
  return { received, message: '' }
}

test('an admin stream belongs to an account with the root role', () => {
  const { auth } = local.member
  const checkOf = (user: string) =>
    adminStreamCheck(local.context, new PlayedCall(CallsResponse, { user }) as never)
  const [ops, anonymous] = [checkOf('ops'), checkOf('')]
  expect([ops(), anonymous()]).toEqual([undefined, 'USER_EMPTY'])
  auth.revokeRole('ops', 'root')
  expect(ops()).toBe('PERMISSION_DENIED')
  auth.deleteUser('ops')
  addAdmin('ops')
  expect(ops()).toBe('PERMISSION_DENIED')
  auth.disable()
  expect([ops(), anonymous()]).toEqual([undefined, undefined])
})

test('a capture ends, without the calls that came later', async () => {
  const budget = new MemoryBudget()
  const tap = new CaptureTap({ member: local.member, nowMs: () => 0 })
  const methods = tap.wrap([...local.methods, captureMethod(local.context, tap, budget)])
  const channel = new MemoryChannel({ methods })
  const stream = channel.stream(CAPTURE, OPS)
  await stream.send({})
  await stream.end()
  await worksUntil('the capture runs', () => tap.listenerCount === 1)
  const ending = rest(stream.responses)
  await deleteOps()
  await channel.unary(PUT, { key: bytes('later') }, ROOT)
  const { received, message } = await ending
  expect([received.flatMap(({ calls }) => calls), message]).toEqual([[], DENIED])
  expect([tap.listenerCount, budget.bytesOf('captures')]).toEqual([0, 0])
})

test.each([
  ['its own limit', Number.POSITIVE_INFINITY, BACKLOG_BYTES_MAX],
  ['the memory budget', 3_000_000, 2_000_000],
])('the backlog of a capture stays within %s', (_, budgetBytes, bytesMax) => {
  const budget = new MemoryBudget(budgetBytes)
  const backlog = new CaptureBacklog(budget)
  const call = CapturedCall.create({ request: new Uint8Array(500_000) })
  for (let count = 0; count < 100; count++) backlog.add(call)
  expect(budget.bytesOf('captures')).toBeLessThanOrEqual(bytesMax)
  let accounted = 0
  while (!backlog.isEmpty) {
    const { calls, lost } = backlog.takeBatch()
    expect(calls.length).toBeLessThanOrEqual(3)
    accounted += calls.length + lost
  }
  expect([accounted, budget.bytesOf('captures')]).toEqual([100, 0])
})

test('a snapshot ends before its next message', async () => {
  const method = local.methods.find(({ path }) => path.endsWith('/Snapshot'))
  if (method?.kind !== 'server-stream') throw new Error('a snapshot is a server stream')
  const call = new PlayedCall(rpc.SnapshotResponse, { user: 'ops' })
  const { whole } = local.member.backend
  const file = { bytes: 1 << 20, next: async () => new Uint8Array(1 << 20), close: () => undefined }
  vi.spyOn(whole, 'openDatabaseFile').mockImplementation((done) => {
    done(undefined, file)
    return () => undefined
  })
  const send = vi.spyOn(call, 'sendEncoded').mockImplementation(() => {
    local.member.auth.deleteUser('ops')
    return true
  })
  method.handle({}, call as never)
  await worksUntil('the snapshot ends', () => call.ending !== '')
  expect([send.mock.calls.length, call.ending]).toEqual([1, `7 ${DENIED}`])
})

test('an election observer and a lock waiter fail', async () => {
  const name = bytes('queue')
  await local.channel.unary(LOCK, { name }, ROOT)
  const observer = local.channel.stream(OBSERVE, OPS)
  await observer.send({ name })
  await observer.end()
  const observed = rest(observer.responses)
  await local.channel.unary(GRANT, { ID: leaseId(7n), TTL: 60 }, OPS)
  const waiter = local.channel
    .unary(LOCK, { name, lease: leaseId(7n) }, OPS)
    .catch((error) => error)
  await worksUntil('both calls watch', () => local.member.hub.watcherCount === 2)
  await deleteOps()
  expect((await observed).message).toContain(DENIED)
  expect((await waiter).message).toContain(DENIED)
})

test('a keep-alive stream fails at its next renewal', async () => {
  const { ID } = await local.channel.unary(GRANT, { ID: leaseId(7n), TTL: 60 }, OPS)
  await local.channel.unary(PUT, { key: bytes('leased'), lease: ID }, OPS)
  const stream = local.channel.stream(RENEW, OPS)
  await deleteOps()
  await stream.send({ ID })
  expect(await rest(stream.responses)).toEqual({ received: [], message: DENIED })
})
