// Goal: a watch stream behaves as in etcd 3.5: progress notifications wait for all start revisions,
// compacted watches go silent, catch-up arrives whole or in fragments, and events continue after a
// half-close. Method: run one session on both, and compare each watch's responses in order. The
// last part also runs through our gRPC proxy.
import { Client, type ClientDuplexStream, credentials } from '@grpc/grpc-js'
import { afterAll, expect, test } from 'vitest'
import * as rpc from '../../../../src/wire/rpc.js'
import { Cluster } from '../support/cluster.js'
import type { MemberKind } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { ProxyProcess } from '../support/proxy-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes)
const text = (value: string): Uint8Array => Buffer.from(value)
const DEADLINE_MS = 20_000

class Session {
  /** Responses by watch id, as text. */
  readonly said = new Map<number, string[]>()
  readonly #client: Client
  readonly #call: ClientDuplexStream<Uint8Array, rpc.WatchResponse>

  constructor(address: string) {
    this.#client = new Client(address, credentials.createInsecure(), {
      'grpc.max_receive_message_length': -1,
    })
    const decode = (bytes: Buffer) => rpc.WatchResponse.decode(bytes)
    const path = '/etcdserverpb.Watch/Watch'
    this.#call = this.#client.makeBidiStreamRequest(path, asBuffer, decode)
    this.#call.on('data', (response: rpc.WatchResponse) => this.#note(response))
    this.#call.on('error', () => undefined)
    this.#call.on('end', () => this.said.set(-2, ['end']))
  }

  #note({ watchId, header, events, ...flags }: rpc.WatchResponse): void {
    const { created, canceled, fragment, compactRevision, cancelReason } = flags
    const names = Object.entries({ created, canceled, fragment }).flatMap(([name, isOn]) =>
      isOn ? [name] : [],
    )
    const at = events.map(({ kv }) => kv?.modRevision).join()
    const all = this.said.get(watchId) ?? []
    this.said.set(watchId, all)
    all.push(`@${header?.revision} ${names} ${compactRevision} ${cancelReason} [${at}]`)
  }

  /** Waits until the watch has received `count` responses. */
  async heard(watchId: number, count: number): Promise<void> {
    const all = () => this.said.get(watchId) ?? []
    await until(`${count} responses of watch ${watchId}`, () => all().length >= count)
  }

  create(key: string, id: number, init: Parameters<typeof rpc.WatchCreateRequest.create>[0] = {}) {
    const createRequest = { ...init, key: text(key), watchId: id }
    this.#call.write(rpc.WatchRequest.encode({ createRequest } as never))
  }
  cancel(watchId: number): void {
    this.#call.write(rpc.WatchRequest.encode({ cancelRequest: { watchId } }))
  }
  askProgress(): void {
    this.#call.write(rpc.WatchRequest.encode({ progressRequest: {} }))
  }
  endRequests(): void {
    this.#call.end()
  }

  unary(method: string, request: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + DEADLINE_MS }
      const path = `/etcdserverpb.KV/${method}`
      this.#client.makeUnaryRequest(path, asBuffer, asBuffer, request, options, (error) => {
        if (error === null) resolve()
        else reject(error)
      })
    })
  }
  async put(key: string, times: number, value = 'v'): Promise<void> {
    const request = rpc.PutRequest.encode({ key: text(key), value: text(value) })
    for (let at = 0; at < times; at++) await this.unary('Put', request)
  }
  close(): void {
    this.#call.cancel()
    this.#client.close()
  }
}

async function play(address: string): Promise<ReadonlyMap<number, string[]>> {
  const session = new Session(address)
  try {
    await session.put('a', 3)
    session.create('a', 1)
    await session.heard(1, 1)
    session.askProgress()
    await session.heard(-1, 1)
    session.create('a', 5, { startRevision: 8 as never })
    await session.heard(5, 1)
    session.askProgress()
    await session.put('a', 5)
    await session.heard(5, 3)
    session.askProgress()
    await session.heard(-1, 2)
    await session.unary('Compact', rpc.CompactionRequest.encode({ revision: 6 as never }))
    session.create('a', 7, { startRevision: 3 as never })
    await session.heard(7, 2)
    session.askProgress()
    session.create('a', 7)
    await session.heard(-1, 3)
    session.cancel(7)
    await session.heard(7, 3)
    session.askProgress()
    await session.heard(-1, 4)
    await session.put('big', 10, 'x'.repeat(1024 * 1024))
    session.create('big', 20, { startRevision: 8 as never })
    await session.heard(20, 2)
    session.create('big', 21, { startRevision: 8 as never, fragment: true })
    await session.heard(21, 11)
    session.endRequests()
    await session.put('a', 2)
    await session.heard(1, 8)
    await session.heard(5, 5)
    return new Map(session.said)
  } finally {
    session.close()
  }
}

describeWith(['etcd-3.5', 'daemon'], 'a watch session', () => {
  const clusters: Cluster[] = []
  const start = async (kind: MemberKind): Promise<string> => {
    const cluster = await Cluster.start({ name: `watch-session-${kind}`, kinds: [kind] })
    clusters.push(cluster)
    return new URL(cluster.endpoints[0] ?? '').host
  }
  afterAll(() => Promise.all(clusters.map((cluster) => cluster.destroy())))

  test('gets the same responses as from etcd 3.5', async () => {
    const [theirs, ours] = [await play(await start('etcd-3.5')), await play(await start('ours'))]
    expect(ours.size).toBe(6)
    expect(ours).toEqual(theirs)
  })

  test('continues through our proxy after a half-close', async () => {
    const [, cluster] = clusters
    const address = `127.0.0.1:${await freePort()}`
    const members = ['--endpoints', cluster?.endpoints.join() ?? '']
    const args = ['grpc-proxy', 'start', '--listen-addr', address, ...members]
    const proxy = new ProxyProcess({
      kind: 'ours',
      name: 'proxy',
      directory: cluster?.directory ?? '',
      args,
    })
    await proxy.startUntil('started gRPC proxy')
    const session = new Session(address)
    try {
      session.create('through', 0)
      session.endRequests()
      await session.heard(0, 1)
      await session.put('through', 2)
      await session.heard(0, 3)
      expect([...session.said.keys()]).toEqual([0])
    } finally {
      session.close()
      await proxy.stop()
    }
  })
})
