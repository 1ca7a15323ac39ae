// Goal: v2 auth works in the cases that test/suites/interop/v2/auth-table.test.ts cannot compare with
// etcd: failed proposals, certificates, disconnects and the fast path. Method: the API on a store
// without Raft.
import { once } from 'node:events'
import { type AddressInfo, connect } from 'node:net'
import { PassThrough } from 'node:stream'
import { hashSync } from 'bcryptjs'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { AuthStore } from '../../../src/api/v2/auth-store.js'
import { Access } from '../../../src/api/v2/authorization.js'
import { errors } from '../../../src/base/errors.js'
import { createV2Error } from '../../../src/base/v2/errors.js'
import { parseBasicAuth } from '../../../src/net/http1/request/basic-auth.js'
import type { Requester } from '../../../src/net/http1/response/reply.js'
import type { CheckOutcome, HashOutcome, Passwords } from '../../../src/ports/passwords.js'
import { createLocalServer, type LocalServer, ONLY_ROOT } from './local-server.js'
import { createStore } from './local-source.js'
import { MemoryLog } from './memory-log.js'
import { QuickPasswords } from './quick-passwords.js'

let server: LocalServer
beforeEach(async () => {
  server = await createLocalServer()
})
afterEach(() => server.app.close())

const basic = (who: string): string => `Basic ${Buffer.from(who).toString('base64')}`

interface Answer {
  readonly status: number
  readonly body: string
  readonly headers: Readonly<Record<string, unknown>>
}

async function ask(
  method: 'GET' | 'PUT' | 'POST' | 'DELETE',
  path: string,
  options: { readonly body?: object | string; readonly who?: string } = {},
): Promise<Answer> {
  const { body, who } = options
  const { statusCode, headers, payload } = await server.app.inject({
    method,
    url: path,
    headers: {
      ...(who === undefined ? {} : { authorization: basic(who) }),
      ...(typeof body === 'string' ? { 'content-type': 'application/x-www-form-urlencoded' } : {}),
    },
    ...(body === undefined
      ? {}
      : { payload: typeof body === 'string' ? body : JSON.stringify(body) }),
  })
  return { status: statusCode, headers, body: payload }
}

const put = (path: string, body?: object, who?: string): Promise<Answer> =>
  ask('PUT', `/v2/auth${path}`, { ...(body && { body }), ...(who && { who }) })

async function enable(): Promise<void> {
  expect((await put('/users/root', { user: 'root', password: 'pr' })).status).toBe(201)
  expect((await put('/enable')).status).toBe(200)
}

describe('storage', () => {
  test('the first change creates the directories, and each later change is one proposal', async () => {
    const { source } = server
    await put('/users/u', { user: 'u', password: 'p' })
    expect(
      source.proposed.map(({ Method, Path, Dir, PrevExist }) => [Method, Path, Dir, PrevExist]),
    ).toEqual([
      ['PUT', '/2', true, false],
      ['PUT', '/2/users/', true, false],
      ['PUT', '/2/roles/', true, false],
      ['PUT', '/2/enabled', false, false],
      ['PUT', '/2/users/u', false, false],
    ])
    expect(source.linearizedCount).toBe(1)
    expect(source.proposed.at(-1)?.Val).toMatch(
      /^{"user":"u","password":"\$2b?\$.*","roles":null}$/,
    )
    source.proposed.length = 0
    await put('/roles/r', { role: 'r' })
    expect(source.proposed).toMatchObject([
      {
        Method: 'PUT',
        Path: '/2/roles/r',
        Val: '{"role":"r","permissions":{"kv":{"read":null,"write":null}}}',
      },
    ])
    source.proposed.length = 0
    await ask('DELETE', '/v2/auth/roles/r')
    expect(source.proposed).toMatchObject([{ Method: 'DELETE', PrevExist: true }])
  })

  test('changes from another member or from a snapshot take effect at once', async () => {
    const { source } = server
    await enable()
    expect((await ask('GET', '/v2/auth/users')).status).toBe(401)
    const taken = createStore()
    taken.recover(source.current.saveNoCopy())
    source.current = createStore()
    expect((await ask('GET', '/v2/auth/users')).status).toBe(200)
    source.current = taken
    expect((await ask('GET', '/v2/auth/users')).status).toBe(401)
    taken.set({ path: '/2/enabled', value: 'false', nowMs: 0, isDirectory: false })
    expect((await ask('GET', '/v2/auth/users')).status).toBe(200)
    taken.set({ path: '/2/enabled', value: 'yes', nowMs: 0, isDirectory: false })
    expect((await ask('GET', '/v2/auth/users')).status).toBe(200)
  })

  test('a malformed stored user or role gives an internal error', async () => {
    const { source } = server
    await enable()
    const options = { nowMs: 0, isDirectory: false }
    source.current.set({ ...options, path: '/2/users/odd', value: '[]' })
    source.current.set({ ...options, path: '/2/roles/odd', value: 'x' })
    const who = 'root:pr'
    for (const path of ['/users/odd', '/roles/odd', '/roles']) {
      const answer = await ask('GET', `/v2/auth${path}`, { who })
      expect(answer).toMatchObject({ status: 500, body: '{"message":"Internal Server Error"}' })
    }
    expect(server.log.lines.at(-1)).toMatchObject({ message: 'unexpected v2 response error' })
  })

  test('the store counts writes that may have changed users and roles', () => {
    const store = createStore()
    const options = { nowMs: 0, isDirectory: false, value: '' }
    store.set({ ...options, path: '/1/2' })
    expect(store.authChanges).toBe(0)
    const counts = [
      () => store.set({ ...options, path: '/2/users/u' }),
      () => store.update({ ...options, path: '/2/users/u' }),
      () => store.delete({ path: '/2/users/u', nowMs: 0, isDirectory: false, isRecursive: false }),
      () => store.recover(createStore().saveNoCopy()),
    ].map((change) => {
      change()
      return store.authChanges
    })
    expect(counts).toEqual([1, 2, 3, 4])
    expect(store.clone().authChanges).toBe(4)
    const fresh = createStore()
    fresh.recover(createStore().saveNoCopy())
    expect(fresh.authChanges).toBe(0)
  })
})

describe('failures', () => {
  test('a failed proposal gives an internal error, and its reason is logged', async () => {
    server.source.failure = 'etcdserver: request timed out'
    const answer = await put('/roles/r', { role: 'r' })
    expect(answer).toMatchObject({ status: 500, body: '{"message":"Internal Server Error"}' })
    expect(server.log.lines).toEqual([
      {
        message: 'unexpected v2 response error',
        fields: { 'internal-server-error': 'etcdserver: request timed out' },
      },
    ])
    expect((await put('/users/u', { user: 'u', grant: ['r'] })).status).toBe(500)
    // A root user that cannot be read counts as missing when auth is enabled.
    expect((await put('/enable')).status).toBe(409)
  })

  test('other v2 store errors are passed to the client', async () => {
    const { source } = server
    source.current.create({
      path: '/2',
      value: 'a file',
      nowMs: 0,
      isDirectory: false,
      isUnique: false,
    })
    const answer = await put('/users/u', { user: 'u', password: 'p' })
    const error = createV2Error(104, '/2', source.current.index)
    expect(answer.status).toBe(400)
    expect(JSON.parse(answer.body)).toEqual({
      errorCode: 104,
      message: error.message,
      cause: '/2',
      index: error.index,
    })
  })

  test('the auth API fails until the cluster version is decided', async () => {
    server.source.isDecided = false
    const answer = await ask('GET', '/v2/auth/users')
    expect(answer.status).toBe(500)
    expect(answer.body).toBe(
      '{"message":"Not capable of accessing auth feature during rolling upgrades."}',
    )
  })

  test('a password of more than 72 bytes is rejected', async () => {
    const answer = await put('/users/u', { user: 'u', password: 'x'.repeat(73) })
    expect(answer.status).toBe(500)
    expect(server.log.lines.at(-1)?.fields).toEqual({
      'internal-server-error': 'password length exceeds 72 bytes',
    })
  })

  test('an oversized body is rejected as invalid JSON', async () => {
    const answer = await put('/users/u', { user: 'u', password: 'x'.repeat(11 << 20) })
    expect(answer).toMatchObject({
      status: 400,
      body: '{"message":"Invalid JSON in request body."}',
    })
  })
})

describe('enforcement', () => {
  test('reads nothing from the store if auth was never configured', async () => {
    await ask('PUT', '/v2/keys/a', { body: 'value=1' })
    const { current } = server.source
    expect(current.authChanges).toBe(0)
    // As in etcd, each check of whether auth is enabled would count as a get.
    expect(JSON.parse(current.statisticsJson())).toMatchObject({ getsSuccess: 0, getsFail: 0 })
  })

  test('authenticates requests on the fast path too', async () => {
    await enable()
    await new Promise<void>((resolve) => server.sockets.listen(0, '127.0.0.1', resolve))
    const { port } = server.sockets.address() as AddressInfo
    const heads = [
      '',
      `authorization: ${basic('root:pr')}\r\n`,
      `AUTHORIZATION: ${basic('root:x')}\r\n`,
    ]
    const socket = connect(port, '127.0.0.1').setEncoding('latin1')
    let text = ''
    socket.on('data', (chunk: string) => {
      text += chunk
    })
    for (const head of heads) socket.write(`GET /v2/keys/ HTTP/1.1\r\nHost: x\r\n${head}\r\n`)
    while ((text.match(/HTTP\/1\.1 \d+/g) ?? []).length < heads.length) await once(socket, 'data')
    expect(text.match(/HTTP\/1\.1 \d+/g)).toEqual(['HTTP/1.1 401', 'HTTP/1.1 200', 'HTTP/1.1 401'])
    socket.destroy()
    server.sockets.close()
  })

  test.each([
    ['Node', 'TE: trailers\r\n'],
    ['the fast path', ''],
  ])('a client that disconnects %s during the password check leaves no waiter', async (_name, more) => {
    await enable()
    await new Promise<void>((resolve) => server.sockets.listen(0, '127.0.0.1', resolve))
    const { port } = server.sockets.address() as AddressInfo
    const socket = connect(port, '127.0.0.1')
    await once(socket, 'connect')
    const left = new Promise<void>((resolve) => socket.once('close', () => resolve()))
    const checked = vi.spyOn(server.passwords, 'check')
    checked.mockImplementationOnce((_hash, _password, done) => {
      socket.destroy()
      void left.then(() => setTimeout(done, 50, { kind: 'checked', isRight: true }))
    })
    const head = `GET /v2/keys/?wait=true HTTP/1.1\r\nHost: x\r\n${more}`
    socket.write(`${head}Authorization: ${basic('root:pr')}\r\n\r\n`)
    await left
    const connections = (): Promise<number> =>
      new Promise((resolve) => server.sockets.getConnections((_error, count) => resolve(count)))
    while ((await connections()) > 0) await new Promise((resolve) => setTimeout(resolve, 5))
    expect(checked).toHaveBeenCalled()
    expect(server.handler.waiterCount).toBe(0)
    checked.mockRestore()
    server.sockets.close()
  })

  test('logs each rejected user with the reason', async () => {
    await enable()
    await put('/users/u', { user: 'u', password: 'p' }, 'root:pr')
    server.log.lines.length = 0
    await ask('GET', '/v2/keys/a', { who: 'root:x' })
    await ask('GET', '/v2/keys/a', { who: 'u:p' })
    await ask('GET', '/v2/keys/a', { who: 'no colon' })
    await ask('GET', '/v2/keys/a')
    await ask('DELETE', '/v2/members/abc', { who: 'u:p' })
    expect(server.log.lines).toEqual([
      { message: 'incorrect password', fields: { 'user-name': 'root' } },
      { message: 'invalid access for user on key', fields: { 'user-name': 'u', key: '/a' } },
      { message: 'malformed basic auth encoding', fields: {} },
      {
        message: 'invalid access for a guest role on key',
        fields: { 'role-name': 'guest', key: '/a' },
      },
      {
        message: 'a user does not have root role for resource',
        fields: { 'root-user': 'u', 'root-role-name': 'root', 'resource-path': '/v2/members/abc' },
      },
    ])
  })
})

describe('the guest role', () => {
  const change = (kind: 'grant' | 'revoke', kv: object) =>
    put('/roles/guest', { role: 'guest', [kind]: { kv } }, 'root:pr')

  test('is created empty, and the rejection names the remedy', async () => {
    await enable()
    for (const method of ['GET', 'PUT'] as const) {
      const { status, body } = await ask(method, '/v2/keys/a')
      expect([status, body]).toEqual([401, expect.stringContaining('grant permissions to guest')])
    }
    await change('grant', { write: ['/a'] })
    expect((await ask('PUT', '/v2/keys/a')).status).toBe(201)
    expect((await ask('GET', '/v2/keys/a')).body).toContain('"cause":"Insufficient credentials"')
  })

  test('needs a wildcard for a recursive request, like a user', async () => {
    await enable()
    await change('grant', { read: ['/a', '/b*'], write: ['/a'] })
    for (const method of ['GET', 'DELETE'] as const)
      expect((await ask(method, '/v2/keys/a?recursive=true')).status).toBe(401)
    expect((await ask('GET', '/v2/keys/b?recursive=true')).status).toBe(404)
  })

  test('can lose a permission that it lacks, unlike other roles', async () => {
    await enable()
    const all = { read: ['/*'], write: ['/*'] }
    for (const _ of [1, 2]) expect((await change('revoke', all)).status).toBe(200)
    await change('grant', { read: ['/*'] })
    await change('revoke', all)
    expect((await ask('GET', '/v2/keys/')).status).toBe(401)
    await put('/roles/r', { role: 'r', permissions: { kv: { read: [], write: [] } } }, 'root:pr')
    expect((await put('/roles/r', { role: 'r', revoke: { kv: all } }, 'root:pr')).status).toBe(400)
  })

  test('keeps its stored permissions, also under v3 authentication', async () => {
    await put('/roles/guest', {
      role: 'guest',
      permissions: { kv: { read: ['/*'], write: ['/*'] } },
    })
    await enable()
    server.source.hasV3Auth = true
    expect((await ask('PUT', '/v2/keys/a')).status).toBe(201)
    expect((await ask('GET', '/v2/members')).status).toBe(200)
  })
})

test('with both kinds of authentication, only v2 users count', async () => {
  await enable()
  await put('/users/u', { user: 'u', password: 'p' }, 'root:pr')
  server.source.hasV3Auth = true
  for (const path of ['/v2/keys/', '/v2/members', '/v2/stats/self', '/v2/auth/users']) {
    const status = async (who?: string) => (await ask('GET', path, who ? { who } : {})).status
    const statuses = [await status(), await status('root:v3'), await status('root:pr')]
    expect(statuses, path).toEqual([401, 401, 200])
  }
  expect((await ask('GET', '/v2/members', { who: 'u:p' })).status).toBe(200)
})

test('a quorum read on a lagging member is checked again after it has caught up', async () => {
  const { source } = server
  source.linearize = (done) => {
    source.hasV3Auth = true
    done(undefined)
  }
  expect((await ask('GET', '/v2/keys/?quorum=true')).status).toBe(401)
  source.hasV3Auth = false
  expect((await ask('GET', '/v2/keys/?quorum=true', { who: 'root:v3' })).status).toBe(200)
})

test('wrong passwords are throttled, under every spelling of the user', async () => {
  await enable()
  for (const name of ['root', 'root/', './root', 'x/../root', '/root'])
    expect((await ask('GET', '/v2/keys/', { who: `${name}:not ${name}` })).status).toBe(401)
  const waitMs = vi.spyOn(server.logins, 'waitMs')
  await ask('GET', '/v2/keys/', { who: 'root:x' })
  const [name = '', address = ''] = waitMs.mock.calls[0] ?? []
  expect(server.logins.isThrottled(name, address)).toBe(true)
  waitMs.mockReturnValueOnce(undefined)
  expect((await ask('GET', '/v2/keys/', { who: 'root:pr' })).status).toBe(500)
  expect((await ask('GET', '/v2/keys/', { who: 'root:pr' })).status).toBe(200)
})

test('a key that looks like a user does not log in', async () => {
  const forged = JSON.stringify({ user: 'root', password: hashSync('mine', 4), roles: ['root'] })
  await ask('PUT', '/v2/keys/forged', { body: `value=${encodeURIComponent(forged)}` })
  await enable()
  expect((await ask('GET', '/v2/auth/users', { who: '../../1/forged:mine' })).status).toBe(401)
})

describe('while the password queue is full', () => {
  test('a request with credentials fails with 500, and guests are served', async () => {
    await enable()
    await put('/roles/guest', { role: 'guest', grant: { kv: { read: ['/*'] } } }, 'root:pr')
    server.passwords.isBusy = true
    const who = 'root:pr'
    expect(await ask('GET', '/v2/keys/', { who })).toMatchObject({
      status: 500,
      body:
        '{"errorCode":300,"message":"Raft Internal Error",' +
        '"cause":"etcdserver: too many requests","index":0}\n',
    })
    const internal = { status: 500, body: '{"message":"Internal Server Error"}' }
    expect(await ask('GET', '/v2/auth/users', { who })).toMatchObject(internal)
    expect(await ask('DELETE', '/v2/members/1', { who })).toMatchObject(internal)
    expect(await ask('GET', '/v2/keys/')).toMatchObject({ status: 200 })
  })
})

describe('access checks', () => {
  const key = { key: '/a', isRecursive: false, isWrite: false }

  function accessBy(options: {
    readonly passwords?: Passwords
    readonly names?: readonly string[]
  }): { access: Access; log: MemoryLog; from: (authorization: string) => Requester } {
    const log = new MemoryLog()
    const { source, logins } = server
    const { passwords = new QuickPasswords(), names } = options
    const store = new AuthStore({ source, passwords, log })
    const certificateNames = names === undefined ? undefined : () => names
    const access = new Access({
      source,
      v3: ONLY_ROOT,
      store,
      passwords,
      logins,
      log,
      certificateNames,
    })
    const socket = new PassThrough()
    return { access, log, from: (authorization) => ({ authorization, socket }) }
  }

  test('allow everything while auth is disabled', async () => {
    const { access, from } = accessBy({})
    expect(await access.mayUse(from(''), key)).toBe('allowed')
    expect(await access.mayAdminister(from(''), '/')).toBe('allowed')
  })

  test('with --client-cert-auth, use the first name in the certificate chain that is a user', async () => {
    await enable()
    const who = 'root:pr'
    await put('/roles/r', { role: 'r', permissions: { kv: { read: ['/a'] } } }, who)
    await put('/users/u', { user: 'u', password: 'p', roles: ['r'] }, who)
    const may = async (
      names: readonly string[] | undefined,
      authorization = '',
    ): Promise<boolean[]> => {
      const { access, from } = accessBy(names === undefined ? {} : { names })
      const requester = from(authorization)
      const verdicts = [
        await access.mayUse(requester, key),
        await access.mayAdminister(requester, '/'),
      ]
      return verdicts.map((verdict) => verdict === 'allowed')
    }
    expect(await may(undefined)).toEqual([false, false])
    expect(await may([])).toEqual([false, false])
    expect(await may(['nobody'])).toEqual([false, false])
    expect(await may(['u'])).toEqual([true, false])
    expect(await may(['', 'nobody', 'root'])).toEqual([true, true])
    expect(await may(['u', 'root'])).toEqual([true, false])
    expect(await may(['root'], basic('u:p'))).toEqual([true, false])
    expect(await may(['root'], basic('u:x'))).toEqual([false, false])
  })

  test('distinguish a failed password check from a wrong password, and log the reason', async () => {
    await enable()
    await put('/roles/guest', { role: 'guest', grant: { kv: { read: ['/*'] } } }, 'root:pr')
    const failing = (check: CheckOutcome, hash: HashOutcome): Passwords => ({
      hash: (_password, done) => done(hash),
      check: (_hash, _password, done) => done(check),
    })
    const busy = { kind: 'busy' } as const
    const failed = { kind: 'failed', reason: 'broken' } as const
    for (const outcome of [busy, failed]) {
      const passwords = failing(outcome, outcome)
      const { access, log, from } = accessBy({ passwords })
      expect(await access.mayUse(from(basic('root:pr')), key)).toBe('overloaded')
      expect(await access.mayAdminister(from(basic('root:pr')), '/')).toBe('overloaded')
      expect(await access.mayUse(from(''), key)).toBe('allowed')
      expect(log.lines[0]).toEqual({
        message: 'failed to check a password',
        fields: {
          'user-name': 'root',
          error: errors[outcome.kind === 'busy' ? 'TOO_MANY_REQUESTS' : 'INTERNAL'].message,
        },
      })
      const store = new AuthStore({ source: server.source, passwords, log })
      const user = { user: 'new', password: 'p', roles: null, grant: null, revoke: null }
      await expect(store.createUser(user)).rejects.toMatchObject({
        problem: {
          reason: outcome.kind === 'busy' ? 'the password hashing queue is full' : 'broken',
        },
      })
    }
  })
})

describe('the Authorization header', () => {
  test.each([
    ['Basic dTpw', { user: 'u', password: 'p' }],
    ['bAsIc dTpw', { user: 'u', password: 'p' }],
    ['Basic dTpwOnE=', { user: 'u', password: 'p:q' }],
    ['Basic Og==', { user: '', password: '' }],
    ['Basic dcOkOvCfmIA=', { user: 'uä', password: '😀' }],
    ['Basic dTpx/w==', undefined],
    ['Basic dTpw=', undefined],
    ['Basic dTp', undefined],
    ['Basic dTp_', undefined],
    ['Basic  dTpw', undefined],
    ['Basic dQ==', undefined],
    ['Basic ', undefined],
    ['Basic', undefined],
    ['Bearer dTpw', undefined],
  ])('%s', (header, expected) => {
    expect(parseBasicAuth(header)).toEqual(expected)
  })
})

test("Etcd-Authorization takes precedence over a proxy's Authorization header", async () => {
  await enable()
  const read = async (headers: Record<string, string>): Promise<number> => {
    const all = { authorization: basic('ops:door'), ...headers }
    return (await server.app.inject({ url: '/v2/auth/users', headers: all })).statusCode
  }
  expect(await read({})).toBe(401)
  expect(await read({ 'etcd-authorization': basic('root:pr') })).toBe(200)
  // A browser would attribute a 401 to the proxy.
  expect(await read({ 'etcd-authorization': basic('root:wrong') })).toBe(403)
})
