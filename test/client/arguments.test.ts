// Goal: the client never drops input silently. Method: calls as JavaScript programs get them wrong, on a client whose transport
// records requests. A mistake must throw a TypeError that names the right form, and must send nothing.
import { afterEach, expect, test, vi } from 'vitest'
import { connect, METHODS } from '../../src/client/index.js'

// biome-ignore lint/suspicious/noExplicitAny: these are the calls that the compiler would reject.
type Untyped = any

function recordingClient(): { etcd: Untyped; sent: Untyped[] } {
  const sent: unknown[] = []
  const transport: Untyped = {
    unary: async (method: Untyped, request: unknown) => {
      sent.push(method.request.decode(method.request.encode(request)))
      return method.response.create(method === METHODS.txn ? { succeeded: true } : {})
    },
    stream: () => {
      throw new Error('no stream is expected')
    },
  }
  return { etcd: connect({ transport }), sent }
}

const untypedConnect: Untyped = connect
const endpoints = '127.0.0.1:1'
const key = Buffer.from('k')

afterEach(() => void vi.restoreAllMocks())

const MISTAKES: readonly (readonly [(etcd: Untyped) => unknown, string])[] = [
  [(etcd) => etcd.put('k', 8080), 'the number 8080. Convert it with String()'],
  [(etcd) => etcd.put('k', { port: 1 }), 'use client.json()'],
  [(etcd) => etcd.put('k'), 'the value must be a string or a Uint8Array, but it is undefined'],
  [(etcd) => etcd.put('k', Promise.resolve('v')), 'is an await missing?'],
  [(etcd) => etcd.put('k', new Uint16Array(1)), 'Uint16Array'],
  [(etcd) => etcd.put(1, 'v'), 'put(): the key'],
  [(etcd) => etcd.put('k', 'v', { ttl: 5 }), '{ lease: await client.lease(seconds) }'],
  [(etcd) => etcd.put('k', 'v', { leas: 5n }), 'Did you mean "lease"?'],
  [(etcd) => etcd.put('k', 'v', { prevExist: false }), 'conditional write'],
  [(etcd) => etcd.put('k', 'v', { lease: { ID: 5n } }), 'lease ID as a bigint'],
  [(etcd) => etcd.put('k', 'v', { lease: Promise.resolve() }), 'is an await missing?'],
  [(etcd) => etcd.put('k', 'v', 5n), 'the options must be an object'],
  [(etcd) => etcd.put('k', 'v', () => {}), 'no callback'],
  [(etcd) => etcd.get('k', AbortSignal.abort()), '{ signal }'],
  [(etcd) => etcd.get('k', { signal: new AbortController() }), 'controller.signal'],
  [(etcd) => etcd.get('k', { revision: Number.NaN }), 'revision must be a number'],
  [(etcd) => etcd.get('k', { rev: 3 }), '{ revision, limit }'],
  [(etcd) => etcd.list('a/', { prefix: true }), "{ prefix: 'a/' }"],
  [(etcd) => etcd.list({ prefix: 'a/', limit: 1 }), 'list(keys, { revision, limit })'],
  [(etcd) => etcd.list('k', { serializable: 'false' }), 'true or false'],
  [(etcd) => etcd.scan(['a', 'b']).next(), 'but it is an array'],
  [(etcd) => etcd.count(), 'the keys must be a key'],
  [(etcd) => etcd.delete({ prefix: undefined }), 'prefix must be a string'],
  [(etcd) => etcd.delete({ from: 'a', until: 'c' }), '"until" cannot be combined'],
  [(etcd) => etcd.delete({ prefix: 'a', from: 'ab' }), '"prefix" cannot be combined'],
  [(etcd) => etcd.delete({ from: 'a', to: '' }), '"to" is empty'],
  [(etcd) => etcd.txn({ compare: [], do: [] }), 'no part "compare"'],
  [(etcd) => etcd.txn([{ put: 'k', value: 'v' }]), 'the transaction must be { if:'],
  [(etcd) => etcd.txn({ if: { key: 'k', exists: true } }), 'if must be an array'],
  [(etcd) => etcd.txn({ if: [{ key: 'k' }] }), 'but it has none'],
  [(etcd) => etcd.txn({ if: [{ key: 'k', value: 'v', version: 1 }] }), 'both value and version'],
  [(etcd) => etcd.txn({ if: [{ key: 'k', version: 1, is: '>=' }] }), "'=', '!=', '<', '>'"],
  [(etcd) => etcd.txn({ if: [{ key: 'k', version: 1, op: '>' }] }), 'The operator is'],
  [(etcd) => etcd.txn({ do: [{ put: 'k', value: 1 }] }), 'value must be a string'],
  [(etcd) => etcd.txn({ do: [{ put: 'k', value: '', ttl: 1 }] }), 'client.lease(seconds)'],
  [(etcd) => etcd.txn({ do: [{ put: 'k', value: '', delete: 'j' }] }), 'both put and delete'],
  [(etcd) => etcd.transact((store: Untyped) => store.put('k', 1)), 'store.put(): the value'],
  [(etcd) => etcd.transact(() => {}, { isolation: 'snapshot' }), "'serializable-snapshot'"],
  [(etcd) => etcd.watch('k', { startRevision: 1 }), '{ fromRevision }'],
  [(etcd) => etcd.lease({ ttl: 5 }), 'the TTL in seconds must be a number'],
  [(etcd) => etcd.lock(), 'lock(): the name'],
  [(etcd) => etcd.lock('l', { timeout: 100 }), '{ timeoutMs }'],
  [(etcd) => etcd.tryLock('l', { lease: 5n }), 'await client.lease(seconds)'],
  [(etcd) => etcd.election('e').campaign(1), 'campaign(): the value'],
  [(etcd) => etcd.namespace(), 'namespace(): the prefix'],
  [(etcd) => etcd.json().put('k', undefined), 'must be JSON data'],
  [(etcd) => etcd.json().put('k', { ids: new Set([1]) }), 'the property "ids"'],
  [(etcd) => etcd.json().put('k', [Number.NaN]), 'the number NaN'],
  [(etcd) => etcd.json(() => false).put('k', {}), 'the result of the validator'],
  [(etcd) => etcd.rpc.call(METHODS.put, { key: 'k' }), 'Buffer.from()'],
  [(etcd) => etcd.rpc.call(METHODS.range, { key, range_end: key }), 'no field "range_end"'],
  [(etcd) => etcd.rpc.call(METHODS.txn, { compare: [{ target: 'MODE' }] }), "'MOD'"],
  [(etcd) => etcd.rpc.call(METHODS.leaseRevoke, { ID: 5 }), 'must be a bigint'],
  [(etcd) => etcd.rpc.call('Range', {}), 'METHODS.range'],
  [(etcd) => etcd.rpc.watch({ key: 'k' }), 'Buffer.from()'],
  [() => untypedConnect(endpoints), 'connect({ endpoints:'],
  [() => untypedConnect({ hosts: endpoints, tls: 'ca.pem' }), 'connect({ endpoints:'],
  [() => untypedConnect({ endpoints, prefix: 'app/' }), '{ namespace:'],
  [() => untypedConnect({ endpoints, tls: { skipVerify: 'false' } }), 'true or false'],
  [() => untypedConnect({ endpoints, timeoutMs: '5s' }), 'timeoutMs must be a number'],
  [() => untypedConnect({ endpoints, user: 'u', password: 1234 }), 'its type is number'],
]

test('a call that would do the wrong thing throws, and sends nothing', async () => {
  vi.spyOn(process, 'emitWarning').mockReturnValue()
  const { etcd, sent } = recordingClient()
  for (const [call, message] of MISTAKES) {
    const error = await (async () => call(etcd))().catch((thrown: unknown) => thrown)
    expect(error, String(call)).toBeInstanceOf(TypeError)
    expect((error as Error).message).toContain(message)
  }
  expect(sent).toEqual([])
})

test('a harmless unknown option causes one warning', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  const { etcd, sent } = recordingClient()
  await etcd.put('k', 'v', { traceId: 1, ttl: undefined })
  await etcd.put('k', 'v', { traceId: 2 })
  await etcd.get('k', { serialisable: true })
  await etcd.rpc.call(METHODS.compact, { revision: 1, comment: 'nightly' })
  expect(sent).toHaveLength(4)
  expect(warn.mock.calls.map(([message]) => message)).toEqual([
    'put(): the unknown option "traceId" is ignored. The options are lease, signal, timeoutMs.',
    'get(): the unknown option "serialisable" is ignored. Did you mean "serializable"?',
    'rpc.call(): request has no field "comment". Its fields are: revision, physical.',
  ])
})

test('loosely typed arguments with a clear meaning are accepted', async () => {
  const { etcd, sent } = recordingClient()
  await etcd.list({ from: 'a', to: undefined }, { limit: '10', revision: null, keysOnly: 1 })
  await etcd.put('k', '', { lease: '7587869753155676689' })
  await etcd.txn({ if: [{ key: 'k', is: '==', modRevision: undefined }], else: undefined })
  expect(sent).toMatchObject([
    { rangeEnd: new Uint8Array([0]), limit: 10, revision: 0, keysOnly: true },
    { lease: 7587869753155676689n },
    { compare: [{ result: 'EQUAL', target: 'MOD', modRevision: 0 }] },
  ])
})

test('a write after the end of its transaction is not dropped silently', async () => {
  const store = await recordingClient().etcd.transact((given: unknown) => given)
  expect(() => store.put('k', 'v')).toThrow('has already returned')
})

test('a call with an aborted signal sends nothing', async () => {
  const { etcd, sent } = recordingClient()
  const options = { signal: AbortSignal.abort() }
  const calls = [
    etcd.get('k', options),
    etcd.list('k', options),
    etcd.scan('k', options).next(),
    etcd.count('k', options),
    etcd.put('k', 'v', options),
    etcd.delete('k', options),
    etcd.txn({}, options),
    etcd.transact(() => {}, options),
    etcd.watch('k', options).ready(),
    etcd.lease(5, options),
    etcd.lock('l', options),
    etcd.tryLock('l', options),
    etcd.election('e').campaign('v', options),
    etcd.election('e').leader(options),
    etcd.json().update('k', () => 1, options),
    etcd.rpc.call(METHODS.memberList, {}, options),
  ]
  const statuses = await Promise.all(
    calls.map((call) => call.catch((error: Untyped) => error.status)),
  )
  expect(statuses).toEqual(calls.map(() => 1))
  expect(sent).toEqual([])
})
