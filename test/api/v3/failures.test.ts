// Goal: Go's client gets the statuses that it retries, and other clients get the catalogue's.
// Method: calls with each client's metadata, on a member in memory.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { failureWithoutEffect } from '../../../src/api/v3/failures.js'
import { bytesFromText as bytes } from '../../../src/base/bytes/byte-text.js'
import { errors } from '../../../src/base/errors.js'
import { METHODS } from '../../../src/client/methods.js'
import { RangeRequest, RequestOp, WatchCreateRequest } from '../../../src/wire/rpc.js'
import { LeaderRequest, LeaderResponse } from '../../../src/wire/v3electionpb.js'
import { goMetadata } from './go-metadata.js'
import { type LocalMember, startLocalMember, worksUntil } from './local-member.js'

const GO = goMetadata('3.7')
const OURS = { 'client-api-version': '3.7', 'user-agent': 'etcd-client-node' }
const LEADER = {
  path: '/v3electionpb.Election/Leader',
  request: LeaderRequest,
  response: LeaderResponse,
}
const name = bytes('name')

let local: LocalMember
beforeEach(async () => {
  local = await startLocalMember()
  await worksUntil('the member leads', () => local.member.isLeader)
})
afterEach(() => local.stop())

test('the statuses of a learner and of a timeout depend on the client', () => {
  const statusesFor = (metadata: Record<string, string>): string =>
    (['LEARNER_RPC_NOT_SUPPORTED', 'TIMEOUT', 'NO_LEADER'] as const)
      .map((code) => failureWithoutEffect({ metadata: (key) => metadata[key] }, code).status)
      .join(' ')
  for (const old of ['3.4', '3.5', 'unknown', ''])
    expect(statusesFor(goMetadata(old))).toBe('14 4 14')
  for (const recent of ['3.6', '3.10', '4.0'])
    expect(statusesFor(goMetadata(recent))).toBe('9 4 14')
  for (const other of [OURS, {}, { 'user-agent': 'grpc-go/1.82.1' }])
    expect(statusesFor(other)).toBe('14 14 14')
})

test.each([
  ['TIMEOUT', { metadata: GO, timeoutMs: 60_000 }, [14, 4, 4, 4, 4]],
  // As with etcd, the transaction and `Leader` fail instead of blocking.
  ['TIMEOUT', { metadata: GO }, [14, 14, 4, 4, 2]],
  ['LEADER_CHANGED', { metadata: GO }, [14, 4, 4, 4, 4]],
  ['TIMEOUT', { metadata: OURS, timeoutMs: 60_000 }, [14, 14, 14, 14, 2]],
  ['TIMEOUT', { metadata: OURS }, [14, 14, 14, 14, 2]],
] as const)('reads that fail with %s for %j', async (code, options, statuses) => {
  vi.spyOn(local.member, 'linearize').mockImplementation((done) => done(code))
  const { channel } = local
  const calls = [
    channel.unary(METHODS.range, { key: name }, options),
    channel.unary(
      METHODS.txn,
      { success: [RequestOp.create({ requestRange: RangeRequest.create({ key: name }) })] },
      options,
    ),
    channel.unary(METHODS.authStatus, {}, options),
    channel.unary(METHODS.authenticate, {}, options),
    channel.unary(LEADER, { name }, options),
  ]
  expect(await Promise.all(calls.map((call) => call.catch((error) => error)))).toMatchObject(
    statuses.map((status) => ({ status, message: errors[code].message })),
  )
})

test('a lock waiter keeps its position while its reads fail for lack of a leader', async () => {
  const { key } = await local.channel.unary(METHODS.lock, { name })
  const linearize = vi.spyOn(local.member, 'linearize')
  for (const code of ['TIMEOUT', 'LEADER_CHANGED'] as const)
    linearize.mockImplementationOnce((done) => done(code))
  const waiting = local.channel.unary(METHODS.lock, { name })
  await worksUntil('the third read', () => linearize.mock.calls.length === 3)
  await local.channel.unary(METHODS.deleteRange, { key })
  expect((await waiting).key).not.toEqual(key)
})

test.each([
  ['Go without a token resumes', GO, undefined, ['progress 2', 'status 14']],
  ['Go with the certificate of no user resumes', GO, 'other', ['progress 2', 'status 14']],
  ['Go with a permitted certificate continues', GO, 'root', ['event']],
  ['another client with a permitted certificate continues', {}, 'root', ['event']],
  ['another client with the certificate of no user is cancelled', {}, 'other', ['cancelled']],
  ['another client without a token is cancelled', OURS, undefined, ['cancelled']],
])('after auth enable, a watch of %s', async (_, metadata, commonName, expected) => {
  const { channel, member } = local
  member.auth.addUser({
    name: 'root',
    password: '',
    hashedPassword: '',
    options: { noPassword: true },
  })
  member.auth.grantRole('root', 'root')
  const peerCertificate = commonName === undefined ? undefined : { commonName }
  const stream = channel.stream(METHODS.watch, { metadata, peerCertificate })
  await stream.send({ createRequest: WatchCreateRequest.create({ key: name }) })
  await stream.responses.next()
  await channel.unary(METHODS.put, { key: bytes('other') })
  await channel.unary(METHODS.authEnable, {})
  await channel.unary(METHODS.put, { key: name }, { metadata: { user: 'root' } })
  for (const wanted of expected) {
    const seen = await stream.responses.next().then(
      ({ value }) => {
        if (value?.canceled) return 'cancelled'
        return value?.events.length ? 'event' : `progress ${value?.header?.revision}`
      },
      ({ status }) => `status ${status}`,
    )
    expect(seen).toBe(wanted)
  }
  stream.cancel()
})
