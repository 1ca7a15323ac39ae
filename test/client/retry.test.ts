/** Tests which calls are retried, and with which token, against scripted servers. */
import { type AddressInfo, createServer, type Server } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { EtcdClient } from '../../src/client/client.js'
import type { ClientError } from '../../src/client/client-error.js'
import { METHODS } from '../../src/client/methods.js'
import { MemoryChannel } from '../../src/net/grpc/memory-channel.js'
import { GrpcServer } from '../../src/net/grpc/server.js'
import { sleep } from '../../src/platform/timers.js'
import type { RpcFailure, RpcMethod, StreamCall, UnaryCall } from '../../src/ports/rpc.js'

const key = Buffer.from('a')

type Answer = (call: UnaryCall<object>, request: object) => void
const succeed: Answer = (call) => call.reply({})
const fail =
  (status: RpcFailure['status'], message: string): Answer =>
  (call) =>
    call.fail({ status, message })

/** Methods that return their scripted responses in order, and then repeat the last one. */
function scripted(answers: Readonly<Record<string, readonly Answer[]>>) {
  const calls: string[] = []
  const methods = Object.entries(answers).map(([name, [...left]]) => {
    const { path, request, response } = METHODS[name as 'put']
    const handle = (message: object, call: UnaryCall<object>): void => {
      calls.push(`${name} ${call.metadata('token') ?? '-'}`)
      const answer = left.length > 1 ? left.shift() : left[0]
      answer?.(call, message)
    }
    return { kind: 'unary', path, request, response, handle } as unknown as RpcMethod
  })
  return { calls, methods }
}

const open: { close(): unknown }[] = []
afterEach(async () => {
  for (const one of open.splice(0).reverse()) await one.close()
})

async function serve(answers: Readonly<Record<string, readonly Answer[]>>) {
  const { calls, methods } = scripted(answers)
  const grpc = new GrpcServer({ methods })
  const server: Server = createServer((socket) => grpc.handleConnection(socket))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  open.push(server, grpc)
  return { calls, grpc, endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}` }
}

function clientOf(endpoints: readonly string[]): EtcdClient {
  const client = new EtcdClient({ endpoints })
  open.push(client)
  return client
}

const gone = fail(14, 'etcdserver: leader changed')

test('a read is retried when the cluster is unavailable, and a write is not', async () => {
  const { calls, endpoint } = await serve({ range: [gone, gone, succeed], put: [gone, succeed] })
  const client = clientOf([endpoint])
  await client.call(METHODS.range, { key })
  await expect(client.call(METHODS.put, { key })).rejects.toMatchObject({
    goText: 'etcdserver: leader changed',
  })
  expect(calls).toEqual(['range -', 'range -', 'range -', 'put -'])
})

test.each([
  ['leaseGrant', { TTL: 5 }, 1],
  ['leaseRevoke', { ID: 7n }, 1],
  ['alarm', { action: 'DEACTIVATE' }, 1],
  ['alarm', {}, 2],
])('%s %o is sent %i time(s) if its outcome is unknown', async (name, request, count) => {
  const { calls, endpoint } = await serve({ [name]: [gone, succeed] })
  await clientOf([endpoint])
    .call(METHODS[name as 'put'], request as object)
    .catch(() => undefined)
  expect(calls).toHaveLength(count)
})

test("after the server's own timeout, a read is retried and a write is not", async () => {
  const late = fail(4, 'context deadline exceeded')
  const { calls, endpoint } = await serve({ range: [late, succeed], put: [late, succeed] })
  const client = clientOf([endpoint])
  await client.call(METHODS.range, { key }, { timeoutMs: 60_000 })
  await expect(client.call(METHODS.put, { key })).rejects.toMatchObject({ status: 4 })
  expect(calls).toEqual(['range -', 'range -', 'put -'])
})

test('a rejected read is not retried', async () => {
  const refused = fail(11, 'etcdserver: mvcc: required revision has been compacted')
  const { calls, endpoint } = await serve({ range: [refused] })
  await expect(clientOf([endpoint]).call(METHODS.range, { key })).rejects.toThrow('compacted')
  expect(calls.length).toBe(1)
})

test('a write goes to the reachable endpoint', async () => {
  const { calls, endpoint } = await serve({ put: [succeed] })
  const client = clientOf(['127.0.0.1:1', endpoint, '127.0.0.1:2'])
  for (let count = 0; count < 3; count += 1) await client.call(METHODS.put, { key })
  expect(calls.length).toBe(3)
})

test('calls are distributed round-robin over the connected servers', async () => {
  const servers = await Promise.all([0, 1, 2].map(() => serve({ put: [succeed] })))
  const client = clientOf(servers.map(({ endpoint }) => endpoint))
  await expect
    .poll(async () => {
      await client.call(METHODS.put, { key })
      return servers.every(({ calls }) => calls.length > 0)
    })
    .toBe(true)
  const before = servers.map(({ calls }) => calls.length)
  for (let count = 0; count < 9; count += 1) await client.call(METHODS.put, { key })
  expect(servers.map(({ calls }, at) => calls.length - (before[at] ?? 0))).toEqual([3, 3, 3])
})

test('a draining server finishes its calls, and gets no new ones', async () => {
  let reply = (): void => undefined
  const late: Answer = (call) => {
    reply = () => call.reply({})
  }
  const first = await serve({ put: [late, succeed] })
  const client = clientOf([first.endpoint])
  const pending = client.call(METHODS.put, { key })
  await expect.poll(() => first.calls.length).toBe(1)
  const second = await serve({ put: [succeed] })
  const drained = first.grpc.drain(5000)
  client.setEndpoints([first.endpoint, second.endpoint])
  await expect
    .poll(async () => {
      await client.call(METHODS.put, { key })
      return second.calls.length
    })
    .toBeGreaterThan(1)
  const before = first.calls.length
  for (let count = 0; count < 4; count += 1) await client.call(METHODS.put, { key })
  expect(first.calls.length).toBe(before)
  reply()
  await pending
  await drained
})

test("a failed attempt is logged with the message of etcd's client", async () => {
  const { endpoint } = await serve({ range: [gone, succeed] })
  const lines: unknown[] = []
  const ignore = (): void => undefined
  const warn = (message: string, fields: unknown): void => void lines.push([message, fields])
  const log = { isDebugEnabled: false, debug: ignore, info: ignore, warn, error: ignore }
  const client = new EtcdClient({ endpoints: [endpoint], log })
  open.push(client)
  await client.call(METHODS.range, { key })
  // A cancelled call is no failed attempt.
  const cancelling = new AbortController()
  const cancelled = client.call(METHODS.range, { key }, { signal: cancelling.signal })
  cancelling.abort()
  await expect(cancelled).rejects.toMatchObject({ code: 'CANCELED' })
  const error = 'rpc error: code = Unavailable desc = etcdserver: leader changed'
  expect(lines).toEqual([
    [
      'retrying of unary invoker failed',
      { target: endpoint, method: '/etcdserverpb.KV/Range', attempt: 0, error },
    ],
  ])
})

/** A client with credentials, connected to scripted in-memory methods. */
function userOf(answers: Readonly<Record<string, readonly Answer[]>>) {
  const { calls, methods } = scripted(answers)
  const transport = new MemoryChannel({ methods })
  return { calls, client: new EtcdClient({ transport, user: 'root', password: 'secret' }) }
}
const token =
  (text: string): Answer =>
  (call) =>
    call.reply({ token: text })

test('a token is fetched once, and again when it is rejected', async () => {
  const stale = fail(16, 'etcdserver: invalid auth token')
  const { calls, client } = userOf({
    authenticate: [token('one'), token('two')],
    put: [succeed, stale, succeed],
  })
  await client.call(METHODS.put, { key })
  await client.call(METHODS.put, { key })
  expect(calls).toEqual(['authenticate -', 'put one', 'put one', 'authenticate -', 'put two'])
})

test('calls carry no token if authentication is disabled', async () => {
  const off = fail(9, 'etcdserver: authentication is not enabled')
  const { calls, client } = userOf({ authenticate: [off], put: [succeed] })
  await client.call(METHODS.put, { key })
  await client.call(METHODS.put, { key })
  expect(calls).toEqual(['authenticate -', 'put -', 'put -'])
})

test("a wrong password fails each call with the server's message", async () => {
  const wrong = 'etcdserver: authentication failed, invalid user ID or password'
  const { calls, client } = userOf({ authenticate: [fail(3, wrong)], put: [succeed] })
  const failed = await client.call(METHODS.put, { key }).catch((error: ClientError) => error)
  expect(failed).toMatchObject({ name: 'ClientError', goText: wrong })
  await expect(client.call(METHODS.put, { key })).rejects.toThrow(wrong)
  expect(calls).toEqual(['authenticate -', 'authenticate -'])
})

/** A client with credentials whose streams are rejected while `stale` is true of their token. */
function watcherOf(stale: (token: string) => boolean) {
  const reason = 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token'
  const { calls, methods } = scripted({ authenticate: [token('one'), token('two')] })
  const { path, request, response } = METHODS.watch
  const handle = (call: StreamCall<object>) => ({
    onRequest: () => {
      const given = call.metadata('token') ?? ''
      calls.push(`watch ${given}`)
      const isStale = stale(given)
      call.send({ created: true, canceled: isStale, cancelReason: isStale ? reason : '' })
    },
    onRequestsEnd: () => undefined,
  })
  const watching = { kind: 'bidi-stream', path, request, response, handle } as unknown as RpcMethod
  const transport = new MemoryChannel({ methods: [...methods, watching] })
  return { calls, client: new EtcdClient({ transport, user: 'root', password: 'secret' }) }
}

test('a watch whose token is rejected restarts with a new token', async () => {
  const { calls, client } = watcherOf((given) => given === 'one')
  await client.watch({ key }).created()
  expect(calls).toEqual(['authenticate -', 'watch one', 'authenticate -', 'watch two'])
  await client.close()
})

test('a watch backs off while all its tokens are rejected', async () => {
  const { calls, client } = watcherOf(() => true)
  client.watch({ key })
  await sleep(300)
  expect(calls.length).toBeLessThan(20)
  await expect.poll(() => calls.length).toBeGreaterThan(4)
  await client.close()
})

test('closing a client fails its calls and closes a connection that is being established', async () => {
  // It accepts connections and never responds.
  const silent = createServer((socket) => socket.resume())
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve))
  open.push(silent)
  const client = clientOf([`127.0.0.1:${(silent.address() as AddressInfo).port}`, '127.0.0.1:1'])
  const call = client.call(METHODS.put, { key })
  const connections = () =>
    new Promise<number>((resolve) => silent.getConnections((_error, count) => resolve(count)))
  await expect.poll(connections).toBe(1)
  await client.close()
  await expect(call).rejects.toThrow('the client connection is closing')
  await expect.poll(connections).toBe(0)
})

test('a token supplied by the caller is not renewed, and its rejection is returned at once', async () => {
  const old = 'etcdserver: revision of auth store is old'
  const { path, request, response } = METHODS.watch
  const watches = {
    kind: 'bidi-stream',
    path,
    request,
    response,
    handle: (call: StreamCall<object>) => ({
      onRequest: () => call.send({ created: true, canceled: true, watchId: -1, cancelReason: old }),
      onRequestsEnd: () => undefined,
    }),
  } as unknown as RpcMethod
  const { calls, methods } = scripted({ range: [fail(3, old)] })
  const client = new EtcdClient({
    transport: new MemoryChannel({ methods: [...methods, watches] }),
  })
  open.push(client)
  const given = { metadata: { token: 'ann.1' } }
  await expect(client.call(METHODS.range, { key }, given)).rejects.toThrow(old)
  expect(calls).toEqual(['range ann.1'])
  expect(await client.watch({ key }, given).created()).toMatchObject({ cancelReason: old })
})
