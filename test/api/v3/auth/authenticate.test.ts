// Goal: a correct password yields a token, which identifies the user in every kind of call until
// the user changes. Method: calls to an in-memory member with tokens, certificates or no
// credentials.
import { hashSync } from 'bcryptjs'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { authenticateMethod } from '../../../../src/api/v3/auth/authenticate.js'
import { StreamUser } from '../../../../src/api/v3/auth/stream-user.js'
import { ClientVersionCounts } from '../../../../src/api/v3/client-version-counts.js'
import { ResponseMemoryBudget } from '../../../../src/api/v3/kv/response-memory-budget.js'
import type { ServiceContext } from '../../../../src/api/v3/method.js'
import type { TokenProvider } from '../../../../src/api/v3/tokens/token-provider.js'
import type { ErrorCode } from '../../../../src/base/errors.js'
import type { MemoryCallOptions } from '../../../../src/net/grpc/memory-call.js'
import { LoginThrottle } from '../../../../src/platform/passwords/login-throttle.js'
import type { Passwords } from '../../../../src/ports/passwords.js'
import type { UnaryMethod } from '../../../../src/ports/rpc.js'
import type { Codec } from '../../../../src/wire/codec.js'
import * as rpc from '../../../../src/wire/rpc.js'
import { until } from '../../../suites/interop/support/until.js'
import { called, type LocalMember, startLocalMember } from '../local-member.js'
import { OPEN_ACCESS } from '../open-access.js'
import { PlayedCall } from '../played-call.js'

let local: LocalMember
beforeEach(async () => {
  local = await startLocalMember()
  await until('the member leads', () => local.member.isLeader)
  const root = { user: 'root' }
  for (const name of ['root', 'ann']) await add(name)
  await call('Auth/UserAdd', { name: 'cert', options: { noPassword: true } }, root)
  await call('Auth/UserGrantRole', { user: 'root', role: 'root' }, root)
  await call('Auth/RoleAdd', { name: 'r' }, root)
  const perm = { permType: 'READWRITE', key: bytes('a'), rangeEnd: bytes('b') }
  await call('Auth/RoleGrantPermission', { name: 'r', perm }, root)
  for (const user of ['ann', 'cert']) await call('Auth/UserGrantRole', { user, role: 'r' }, root)
  await call('Auth/AuthEnable', {}, root)
})
afterEach(() => local.stop())

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const codecs = rpc as unknown as Readonly<Record<string, Codec<object, object>>>

const add = (name: string) =>
  call('Auth/UserAdd', { name, password: `${name}'s` }, { user: 'root' })

/** Returns the response, or the error message. */
async function call(
  name: string,
  request: object,
  metadata: Readonly<Record<string, string>> = {},
  options: MemoryCallOptions = {},
): Promise<Readonly<Record<string, unknown>> | string> {
  const [service, method = ''] = name.split('/')
  const isUsers = service === 'Auth' && !/^Auth/.test(method)
  const [asked, given] = ['Request', 'Response'].map(
    (kind) => codecs[`${isUsers ? 'Auth' : ''}${method}${kind}`],
  )
  if (asked === undefined || given === undefined) throw new Error(`no ${name}`)
  try {
    const path = called<object, object>(name, asked, given as never)
    return (await local.channel.unary(path, request, { ...options, metadata })) as never
  } catch (error) {
    return (error as Error).message
  }
}

async function tokenOf(name: string, password = `${name}'s`): Promise<string> {
  const answer = await call('Auth/Authenticate', { name, password })
  return typeof answer === 'string' ? answer : String(answer.token)
}

const get = (metadata?: Readonly<Record<string, string>>, options?: MemoryCallOptions) =>
  call('KV/Range', { key: bytes('a') }, metadata, options)

test('a token is accepted under every metadata key that clients use', async () => {
  const token = await tokenOf('ann')
  expect(token).toMatch(/^[a-zA-Z]{16}\.\d+$/)
  for (const metadata of [
    { token },
    { token: `Bearer ${token}` },
    { authorization: token },
    { authorization: `Bearer ${token}` },
    { token, authorization: 'other' },
  ]) {
    expect(await get(metadata), JSON.stringify(metadata)).toMatchObject({ count: 0 })
  }
  expect(await get({ authorization: token, token: 'other' })).toBe('etcdserver: invalid auth token')
  expect(await get()).toBe('etcdserver: user name is empty')
})

test('only the right password gives a token', async () => {
  const failed = 'etcdserver: authentication failed, invalid user ID or password'
  expect(await tokenOf('ann', 'other')).toBe(failed)
  expect(await tokenOf('ann', '')).toBe(failed)
  expect(await tokenOf('no one')).toBe(failed)
  expect(await tokenOf('cert')).toBe(
    'auth: authentication failed, password was given for no password user',
  )
})

test('nobody logs in with an empty password, even if it is stored', async () => {
  await call('Auth/UserAdd', { name: 'blank' }, { user: 'root' })
  // bcrypt gives all of these the same hash.
  for (const password of ['', '\0', `${'\0'.repeat(72)}x`])
    expect(await tokenOf('blank', password)).toMatch(/authentication failed/)
})

test("setting the same password again does not end the user's streams", async () => {
  const stream = new PlayedCall(rpc.WatchResponse, { token: await tokenOf('ann') })
  const user = new StreamUser(local.member, stream, 'ann')
  const set = (password: string) =>
    call('Auth/UserChangePassword', { name: 'ann', password }, { user: 'root' })
  expect(await set("ann's")).toHaveProperty('header')
  expect(user.check()).toBeUndefined()
  await set('new')
  expect(user.check()).toBe('INVALID_AUTH_TOKEN')
})

test('setting the same password again raises the cost of its hash', async () => {
  const hash = hashSync("ann's", 5)
  vi.spyOn(local.passwords, 'hash').mockImplementation((_, done) => done({ kind: 'hash', hash }))
  await call('Auth/UserChangePassword', { name: 'ann', password: "ann's" }, { user: 'root' })
  expect(local.member.auth.user('ann')?.passwordHash).toBe(hash)
})

test('repeated logins with an old password do not lock the user out', async () => {
  for (let at = 0; at < 30; at++) await tokenOf('ann', 'old')
  expect(await tokenOf('ann')).toMatch(/^[a-zA-Z]{16}\.\d+$/)
})

test('a client with an expired token can log in again', async () => {
  const credentials = { name: 'ann', password: "ann's" }
  const answer = await call('Auth/Authenticate', credentials, { token: 'ended.1' })
  expect(answer).toMatchObject({ token: expect.stringMatching(/^[a-zA-Z]{16}\.\d+$/) })
})

test('a password change, a user deletion or disabling auth invalidates a token', async () => {
  const invalid = 'etcdserver: invalid auth token'
  const token = await tokenOf('ann')
  const root = { token: await tokenOf('root') }
  await call('Auth/UserChangePassword', { name: 'ann', password: 'new' }, root)
  expect(await get({ token })).toBe(invalid)
  const next = await tokenOf('ann', 'new')
  expect(await get({ token: next })).toMatchObject({ count: 0 })
  await call('Auth/UserDelete', { name: 'ann' }, root)
  expect(await get({ token: next })).toBe(invalid)
  expect(await call('Auth/AuthDisable', {}, root)).toMatchObject({})
  expect(await get(root)).toMatchObject({ count: 0 })
  await call('Auth/AuthEnable', {})
  expect(await get(root)).toBe(invalid)
})

test('a certificate identifies the user if there is no token, except for gateway requests', async () => {
  const shown = (commonName: string): MemoryCallOptions => ({ peerCertificate: { commonName } })
  expect(await get({}, shown('cert'))).toMatchObject({ count: 0 })
  expect(await get({}, shown('stranger'))).toBe('etcdserver: permission denied')
  expect(await get({ token: 'x.1' }, shown('cert'))).toBe('etcdserver: invalid auth token')
  const gateway = { 'grpcgateway-accept': '*/*' }
  expect(await get(gateway, shown('cert'))).toBe('etcdserver: user name is empty')
})

test('a denied watch is cancelled without closing its stream', async () => {
  const stream = local.channel.stream(called('Watch/Watch', rpc.WatchRequest, rpc.WatchResponse), {
    metadata: { token: await tokenOf('ann') },
  })
  for (const [key, rangeEnd] of [
    ['a', 'c'],
    ['b', ''],
    ['a', ''],
  ] as const) {
    const createRequest = { key: bytes(key), rangeEnd: bytes(rangeEnd) }
    await stream.send({ createRequest: rpc.WatchCreateRequest.create(createRequest) })
  }
  const reasons: string[] = []
  for await (const { watchId, cancelReason } of stream.responses) {
    if (reasons.push(`${watchId} ${cancelReason}`) === 3) break
  }
  const denied = '-1 rpc error: code = PermissionDenied desc = etcdserver: permission denied'
  expect(reasons).toEqual([denied, denied, '0 '])
})

test('a login waits for an election', async () => {
  const failures: (ErrorCode | undefined)[] = ['LEADER_CHANGED', 'NO_LEADER', undefined]
  const member = {
    isServing: true,
    isLearner: false,
    leaderId: 1n,
    auth: { isEnabled: false, user: () => undefined },
    linearize: (done: (failure: ErrorCode | undefined) => void) => done(failures.shift()),
  }
  const context = {
    member,
    access: OPEN_ACCESS,
    clientRequests: new ClientVersionCounts(),
    responseBudget: new ResponseMemoryBudget(),
    logins: new LoginThrottle(0, () => 0),
  } as unknown as ServiceContext
  const { handle } = authenticateMethod(context) as UnaryMethod<unknown, unknown>
  const login = new PlayedCall(rpc.AuthenticateResponse)
  handle(rpc.AuthenticateRequest.create({ name: 'ann' }), login, new Uint8Array())
  await until('it ends', () => login.ending !== '')
  expect(login.ending).toBe('9 etcdserver: authentication is not enabled')
  expect(failures).toEqual([])
})

test('a login is retried after a leader failure', async () => {
  const outcomes = [
    { kind: 'failed', code: 'LEADER_CHANGED' },
    { kind: 'failed', code: 'TIMEOUT_LEADER_FAILURE' },
    { kind: 'failed', code: 'TIMEOUT_CONNECTION_LOST' },
    { kind: 'applied', revision: 1, response: { token: 'x.1' } },
  ]
  const member = {
    isServing: true,
    isLearner: false,
    leaderId: 1n,
    header: () => ({}),
    auth: { isEnabled: true, revision: 1, user: () => ({ passwordHash: '', noPassword: false }) },
    linearize: (done: () => void) => done(),
    propose: (_kind: string, _entry: unknown, done: (outcome: unknown) => void) =>
      done(outcomes.shift()),
  }
  const context = {
    member,
    access: OPEN_ACCESS,
    clientRequests: new ClientVersionCounts(),
    responseBudget: new ResponseMemoryBudget(),
    logins: new LoginThrottle(0, () => 0),
    passwords: {
      check: (_hash: string, _password: string, done: (outcome: unknown) => void) =>
        done({ kind: 'checked', isRight: true }),
    },
    tokens: {
      newSimpleToken: () => 'x',
      issue: () => ({ kind: 'token', token: 'x.1' }),
    } satisfies Partial<TokenProvider>,
  } as unknown as ServiceContext
  const { handle } = authenticateMethod(context) as UnaryMethod<unknown, unknown>
  const login = new PlayedCall(rpc.AuthenticateResponse)
  handle(rpc.AuthenticateRequest.create({ name: 'ann', password: 'p' }), login, new Uint8Array())
  await until('it ends', () => login.ending !== '')
  expect(outcomes).toEqual([])
  expect(login.ending).toBe('ended')
})

test('queued guesses get the backoff of those that fail before them', () => {
  const queued: Parameters<Passwords['check']>[] = []
  const logins = new LoginThrottle(5000, () => 0)
  const member = {
    isServing: true,
    isLearner: false,
    leaderId: 1n,
    auth: { isEnabled: true, revision: 1, user: () => ({ passwordHash: '', noPassword: false }) },
    linearize: (done: () => void) => done(),
  }
  const context = {
    member,
    access: OPEN_ACCESS,
    clientRequests: new ClientVersionCounts(),
    responseBudget: new ResponseMemoryBudget(),
    logins,
    passwords: { check: (...check: Parameters<Passwords['check']>) => queued.push(check) },
  } as unknown as ServiceContext
  const { handle } = authenticateMethod(context) as UnaryMethod<unknown, unknown>
  for (let guess = 0; guess < 100; guess++) {
    const request = rpc.AuthenticateRequest.create({ name: 'ann', password: `${guess}` })
    handle(request, new PlayedCall(rpc.AuthenticateResponse), new Uint8Array())
  }
  for (const [, , done, caller] of queued)
    done(caller?.isCancelled ? { kind: 'cancelled' } : { kind: 'checked', isRight: false })
  expect(logins.counts).toEqual({ success: 0, failure: 5, delayed: 6, refused: 89 })
})
