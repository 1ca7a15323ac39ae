// Goal: clients of the Lock and Election services cannot tell our members from etcd's. Method: two
// clients compete through different members, on three members of etcd 3.5, on three of ours, and on
// ours through a gRPC proxy.
import * as grpc from '@grpc/grpc-js'
import * as protoLoader from '@grpc/proto-loader'
import { expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { type MemberKind, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { ProxyProcess } from '../support/proxy-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const definition = protoLoader.loadSync(
  ['etcd/server/v3lockpb/v3lock.proto', 'etcd/server/v3electionpb/v3election.proto'],
  { includeDirs: [`${ROOT}proto`], keepCase: true, longs: String, bytes: String },
)
const methodOf = (service: string, name: string) => {
  const found = (definition[service] as grpc.ServiceDefinition | undefined)?.[name]
  if (found === undefined) throw new Error(`no method ${service}/${name}`)
  return found
}

interface Answer {
  readonly key?: string
  readonly leader?: { readonly lease: string }
  readonly kv?: { readonly value: string }
}

/** The outcome of a call: a response, or a status with its message. */
function ask(
  client: grpc.Client,
  path: string,
  request: object,
  signal?: AbortSignal,
): Promise<Answer> {
  const [service = '', name = ''] = path.split('/')
  const { path: full, requestSerialize, responseDeserialize } = methodOf(service, name)
  const read = responseDeserialize as (bytes: Buffer) => Answer
  const deadline = Date.now() + 15_000
  return new Promise((resolve, reject) => {
    const done = (error: Error | null, answer?: Answer): void =>
      answer === undefined ? reject(error) : resolve(answer)
    const options = { deadline }
    const call = client.makeUnaryRequest(full, requestSerialize, read, request, options, done)
    signal?.addEventListener('abort', () => call.cancel())
  })
}

const bytes = (text: string): Buffer => Buffer.from(text)
const plain = (encoded: string | undefined): string =>
  Buffer.from(encoded ?? '', 'base64').toString()

async function session(cluster: Cluster, addresses: readonly string[]): Promise<readonly string[]> {
  const clients = addresses.map((at) => new grpc.Client(at, grpc.credentials.createInsecure()))
  const [one, two] = clients
  if (one === undefined || two === undefined) throw new Error('two clients compete')
  const said: string[] = []
  const hear = async (what: string, answer: Promise<Answer>): Promise<Answer> => {
    try {
      const got = await answer
      const key = plain(got.key).replace(/[0-9a-f]+$/, '<lease>')
      said.push(`${what}: ${key} ${plain(got.kv?.value)}`)
      return got
    } catch (error) {
      const { code, details } = error as grpc.ServiceError
      said.push(`${what}: ${code} ${details}`)
      return {}
    }
  }
  const waits = (prefix: string, count: number) =>
    until(`${count} keys of ${prefix}`, async () => {
      const text = await cluster.ctl(['get', '--prefix', prefix, '--keys-only'])
      return text.split('\n').filter((line) => line !== '').length === count
    })
  try {
    const name = bytes('l')
    const held = await hear('lock', ask(one, 'v3lockpb.Lock/Lock', { name }))
    const leaving = new AbortController()
    const left = hear('left', ask(two, 'v3lockpb.Lock/Lock', { name }, leaving.signal))
    await waits('l/', 2)
    leaving.abort()
    await left
    await waits('l/', 1)
    const next = hear('second lock', ask(two, 'v3lockpb.Lock/Lock', { name }))
    await waits('l/', 2)
    const key = Buffer.from(held.key ?? '', 'base64')
    await ask(one, 'v3lockpb.Lock/Unlock', { key })
    await next
    await hear('no such lease', ask(one, 'v3lockpb.Lock/Lock', { name, lease: 5 }))
    const of = 'v3electionpb.Election'
    const named = { name: bytes('e') }
    await hear('nobody', ask(one, `${of}/Leader`, named))
    const { leader } = await ask(one, `${of}/Campaign`, { ...named, value: bytes('a') })
    const later = ask(two, `${of}/Campaign`, { ...named, value: bytes('b') })
    await waits('e/', 2)
    await hear('first', ask(two, `${of}/Leader`, named))
    await hear('proclaim', ask(two, `${of}/Proclaim`, { leader, value: bytes('a2') }))
    await hear('proclaimed', ask(one, `${of}/Leader`, named))
    await hear('resign', ask(one, `${of}/Resign`, { leader }))
    await later
    await hear('second', ask(one, `${of}/Leader`, named))
    await hear('of an earlier term', ask(one, `${of}/Proclaim`, { leader, value: bytes('x') }))
    await hear('without a leader key', ask(one, `${of}/Resign`, {}))
    return said
  } finally {
    for (const client of clients) client.close()
  }
}

async function sessionOn(kind: MemberKind, hasProxy = false): Promise<readonly string[]> {
  const cluster = await Cluster.start({ name: `locks-${kind}`, kinds: [kind, kind, kind] })
  let proxy: ProxyProcess | undefined
  try {
    const hosts = cluster.endpoints.map((url) => new URL(url).host)
    if (hasProxy) {
      const address = `127.0.0.1:${await freePort()}`
      const args = ['grpc-proxy', 'start', '--listen-addr', address, '--endpoints', hosts.join()]
      proxy = new ProxyProcess({ kind, name: 'proxy', directory: cluster.directory, args })
      await proxy.startUntil('started gRPC proxy')
      hosts.unshift(address)
    }
    return await session(cluster, hosts.slice(0, 2))
  } finally {
    await proxy?.stop()
    await cluster.destroy()
  }
}

describeWith(['daemon', 'etcd-3.5', 'etcdctl'], 'the Lock and Election services', () => {
  test('respond as in etcd 3.5, directly and through a gRPC proxy', async () => {
    const theirs = await sessionOn('etcd-3.5')
    expect(theirs).toContain('second lock: l/<lease> ')
    expect(await sessionOn('ours', true)).toEqual(theirs)
  })
})
