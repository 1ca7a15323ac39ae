// Goal: no method or route lets clients exhaust a member's memory. Method: one member in a small container is flooded, row by
// row. It must survive, reject with a clear error, keep serving other clients, and release its reservations afterwards.
// `npm run release-check -- floods` has more rows, and sends ten times as much. `floods-threads` runs them with client threads.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { FastifyInstance } from 'fastify'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { METHOD_OF_PATH } from '../../../src/api/gateway/paths.js'
import { memoryRejection } from '../../../src/base/scheduling/memory-budget.js'
import { AccessControl } from '../../../src/net/http1/access-control.js'
import { PAUSED_INPUT_BYTES } from '../../../src/net/http1/request/paused-input.js'
import {
  type ClientHttpOptions,
  createClientHttp,
} from '../../../src/server/client-port/http-routes.js'
import * as rpc from '../../../src/wire/rpc.js'
import { reportOmitted } from '../../support/omitted.js'
import { Cluster } from '../interop/support/cluster.js'
import { type MemberOptions, ROOT } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'
import { EXHAUSTING_ROWS, httpRequest } from './support/floods/exhausting-rows.js'
import { FloodClient, framed, httpCall, times, written } from './support/floods/flood-client.js'
import {
  encoded,
  LARGE_LEASE,
  LEASE,
  METHOD_ROWS,
  ROUTE_ROWS,
} from './support/floods/surface-rows.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'

const FACTOR = Number(process.env.FLOOD_FACTOR ?? 1)
const IS_LONG = FACTOR > 1
const MEBIBYTE = 1024 ** 2
const THREADS = Number(process.env.INTEROP_CLIENT_THREADS ?? 0)
/** The long run has the supported minimum. A smaller budget is exhausted sooner. */
const SMALL_MEBIBYTES = IS_LONG ? 512 : 256
/** The manual asks for 1 GiB with client threads. */
const MEBIBYTES = THREADS === 0 ? SMALL_MEBIBYTES : 1024
/** Grows with the member's memory budget: about one for each 27 MiB. */
const SCALE = Math.ceil(MEBIBYTES / 80)
/** Complete requests for each method and route. */
const BURST = 32 * FACTOR
/** Steps within which a row must have exhausted its share, and further steps that the member must survive. */
const STEPS_MAX = 40 * SCALE
const STEPS_BEYOND = 2 * FACTOR
const LEASE_KEYS = 2000
const LEASES = 1100
const KV = '/etcdserverpb.KV/'

function describeLimited(title: string, body: () => void): void {
  const why = whyNoMemoryGroup()
  if (why === undefined) describeWith(['daemon'], title, body)
  else describe.skip(`${title} (${why})`, body)
}

/** A member with a memory limit, which the kernel enforces. */
class CappedMember {
  url = ''
  #cluster: Cluster | undefined
  #group: MemoryGroup | undefined

  async start(mebibytes: number, threads: number): Promise<void> {
    const bytes = mebibytes * MEBIBYTE
    this.#group = new MemoryGroup('floods', bytes)
    const heap = `NODE_OPTIONS=--max-old-space-size=${mebibytes / 2}`
    const within = [...this.#group.within, 'env', 'MALLOC_MMAP_THRESHOLD_=131072', heap]
    const flags = [`--memory-limit=${bytes}`, `--client-threads=${threads}`, '--bcrypt-cost=4']
    flags.push('--enable-v2=true', '--enable-pprof')
    const adapt = async (plan: MemberOptions) => ({ ...plan, within })
    this.#cluster = new Cluster({ name: 'floods', flags, adapt })
    await this.#cluster.startAll(['ours'])
    await this.#cluster.healthy()
    this.url = this.#cluster.members[0]?.clientUrl ?? ''
    const { text } = await httpCall(`${this.url}/metrics`)
    expect(text).toContain(`\netcd_server_client_threads ${threads}\n`)
    await this.#fill()
  }

  async stop(): Promise<void> {
    await this.#cluster?.destroy()
    this.#group?.remove()
  }

  expectAlive(): void {
    const member = this.#cluster?.members[0]
    expect([member?.isRunning, this.#group?.killedCount], member?.log(2000)).toEqual([true, 0])
  }

  /** The values of a metric of the budget, by use. */
  async metric(name: string): Promise<Record<string, number>> {
    const { text } = await httpCall(`${this.url}/metrics`)
    const lines = text.matchAll(new RegExp(`^etcd_server_memory_${name}{use="(\\w+)"} (.*)$`, 'gm'))
    return Object.fromEntries([...lines].map(([, use, value]) => [use, Number(value)]))
  }

  async expectReleased(): Promise<void> {
    const isReleased = async (): Promise<true> => {
      const { connections, ...others } = await this.metric('reserved_bytes')
      expect(Object.entries(others).filter(([, bytes]) => bytes !== 0)).toEqual([])
      // The request for the metrics has a connection too.
      expect(connections).toBeLessThanOrEqual(4 * 16 * 1024)
      return true
    }
    this.expectAlive()
    await until('all reservations are released', isReleased, 30_000).finally(() =>
      this.expectAlive(),
    )
  }

  /** What must keep working for other clients while one use has exhausted its share. */
  async expectServing(): Promise<void> {
    const other = new FloodClient(this.url)
    const call = (path: string, request: object) => other.call(path, encoded(path, request))
    try {
      expect((await httpCall(`${this.url}/health`)).text).toContain('"health":"true"')
      const keepAlive = await call('/etcdserverpb.Lease/LeaseKeepAlive', { ID: LEASE })
      expect(keepAlive).toMatchObject({ status: 0 })
      expect(await call(`${KV}DeleteRange`, { key: btoa('none') })).toMatchObject({ status: 0 })
      const { message } = await call(`${KV}Compact`, { revision: 1 })
      expect(message).toMatch(/^$|has been compacted/)
    } finally {
      other.close()
    }
  }

  async #fill(): Promise<void> {
    const client = new FloodClient(this.url)
    const call = async (path: string, request: object): Promise<void> =>
      expect(await client.call(path, encoded(path, request))).toMatchObject({ status: 0 })
    const put = (key: string, bytes: number) =>
      call(`${KV}Put`, { key: btoa(key), value: btoa('v'.repeat(bytes)) })
    const grant = (ID: string) => call('/etcdserverpb.Lease/LeaseGrant', { ID, TTL: 36_000 })
    await Promise.all([LEASE, LARGE_LEASE, ...times(LEASES - 2, (at) => `${100 + at}`)].map(grant))
    for (let first = 0; first < LEASE_KEYS; first += 100) {
      const keys = times(100, (at) => btoa(`leased/${first + at}`))
      const success = keys.map((key) => ({ request_put: { key, lease: LARGE_LEASE } }))
      await call(`${KV}Txn`, { success })
    }
    await put('medium', 10_000)
    for (let at = 0; at < 10; at++) await put(`large/${at}`, 100_000)
    await call('/v3lockpb.Lock/Lock', { name: btoa('held'), lease: LEASE })
    await httpCall(`${this.url}/v2/keys/large`, 'PUT', `value=${'v'.repeat(100_000)}`)
    client.close()
  }
}

function floodRows(member: CappedMember, hasThreads: boolean): () => FloodClient {
  let client: FloodClient
  beforeEach(() => {
    client = new FloodClient(member.url)
    // Otherwise, each row after a kill would wait for its timeout.
    member.expectAlive()
  })
  afterEach(async () => {
    client.close()
    await member.expectReleased()
  })

  const rows = EXHAUSTING_ROWS.filter(({ isLong, withThread }) =>
    hasThreads ? withThread === 'always' || (withThread === 'long' && IS_LONG) : IS_LONG || !isLong,
  )
  reportOmitted(
    EXHAUSTING_ROWS.filter(
      (row) => !rows.includes(row) && (!hasThreads || row.withThread === 'long'),
    ),
  )
  test.each(rows.map((row) => [row.name, row] as const))('%s', async (_name, row) => {
    const { use, error, step } = row
    const rejections = async (): Promise<number> =>
      (await member.metric('rejections_total'))[use] ?? 0
    const before = await rejections()
    let round = 0
    const next = async (): Promise<void> => {
      await step(client, round++)
      await client.sync()
    }
    const hasRejected = async (): Promise<boolean> => (await rejections()) > before
    // The metrics cost more than a step.
    while (round < STEPS_MAX && (round % 3 !== 2 || !(await hasRejected()))) await next()
    // Stalled streams are reset after a few seconds.
    await expect.poll(hasRejected, { message: `a rejection for ${use}` }).toBe(true)
    for (let more = 0; more < STEPS_BEYOND; more++) await next()
    await member.expectServing()
    if (error === 'none') return
    const expected = error ?? memoryRejection(use)
    await expect.poll(() => [...client.errors].join('\n')).toMatch(expected)
  })
  return () => client
}

describeLimited(`floods in ${MEBIBYTES} MiB`, () => {
  const member = new CappedMember()
  beforeAll(() => member.start(MEBIBYTES, THREADS))
  afterAll(() => member.stop())
  const current = floodRows(member, false)

  test('every gRPC method has a row', async () => {
    const { text } = await httpCall(`${member.url}/metrics`)
    const paths = (text.match(/^grpc_server_started_total{.*}/gm) ?? []).map((line) => {
      const label = (name: string) => new RegExp(`grpc_${name}="(.*?)"`).exec(line)?.[1]
      return `/${label('service')}/${label('method')}`
    })
    expect(paths.sort()).toEqual([...METHOD_ROWS.keys()].sort())
  })

  test.each([...METHOD_ROWS])('%s', async (path, request) => {
    const client = current()
    const message = framed(encoded(path, request))
    times(BURST, () => client.open(path, 'stalled').end(message))
    if (IS_LONG) {
      // The member allocates each of these messages in full.
      const start = framed(Buffer.alloc(140_000), 2_000_000)
      await Promise.all(times(12 * SCALE, (at) => written(client.open(path, at), start)))
      await expect.poll(() => client.errors).toContain(memoryRejection('requests'))
    }
    await client.sync()
    for (const [route, method] of METHOD_OF_PATH) {
      if (method !== path) continue
      const post = httpRequest(`POST /v3/${route}`, JSON.stringify(request))
      await Promise.all(times(BURST / 4, async () => (await client.send(post)).pause()))
    }
    await member.expectServing()
  })

  test.each([...ROUTE_ROWS])('%s', async (_route, line) => {
    const pipelined = httpRequest(line).repeat(BURST / 4)
    await Promise.all(times(2, async () => (await current().send(pipelined)).pause()))
    await member.expectServing()
  })

  test('pipelined requests wait without being parsed', async () => {
    const watch = httpRequest('POST /v3/watch', '{"create_request":{"key":"YQ=="}}')
    const backlog = httpRequest('GET /metrics').repeat(1000)
    await Promise.all(times(100, () => current().send(watch + backlog)))
    await member.expectServing()
    const { requests } = await member.metric('reserved_bytes')
    expect(requests).toBeLessThanOrEqual(100 * PAUSED_INPUT_BYTES)
  })

  // The peak depends on the garbage of earlier requests. Every repetition must pass.
  test('requests of millions of tiny values', { repeats: FACTOR - 1 }, async () => {
    const wide = `[${'{},'.repeat(1_300_000)}{}]`
    const post = (path: string, body: string, method = 'POST') =>
      httpCall(member.url + path, method, body)
    const unknown = await post('/v3/kv/range', `{"unknown":${wide},"key":"YQ=="}`)
    expect(unknown).toMatchObject({ status: 200 })
    const tooMany = /the request has more than \d+ list elements/
    const half = `[${'{},'.repeat(900_000)}{}]`
    expect((await post('/v3/kv/txn', `{"success":${half}}`)).text).toMatch(tooMany)
    const operations = Buffer.alloc(2_000_000, Uint8Array.of(0x12, 0))
    expect((await current().call(`${KV}Txn`, operations)).message).toMatch(tooMany)
    expect(await post('/v2/auth/roles/wide', `{"role":${wide}}`, 'PUT')).toMatchObject({
      status: 400,
    })
    const form = times(500_000, (at) => at.toString(36)).join('&')
    expect((await post('/v2/keys/wide', form, 'PUT')).text).toContain('parameters exceeded limit')
  })

  test('long lists of leases and keys arrive whole', async () => {
    const path = '/etcdserverpb.Lease/LeaseTimeToLive'
    const ttl = await current().call(path, encoded(path, { ID: LARGE_LEASE, keys: true }))
    const { keys } = rpc.LeaseTimeToLiveResponse.decode(ttl.body.subarray(5))
    const texts = keys.map((key) => Buffer.from(key).toString())
    const expected = times(LEASE_KEYS, (at) => `leased/${at}`).sort()
    expect(texts.filter((text) => text.startsWith('leased/')).sort()).toEqual(expected)
    const { text } = await httpCall(`${member.url}/v3/lease/leases`, 'POST', '{}')
    expect(JSON.parse(text).leases).toHaveLength(LEASES)
  })
})

describeLimited(`floods in ${SMALL_MEBIBYTES} MiB with a client thread`, () => {
  const member = new CappedMember()
  beforeAll(() => member.start(SMALL_MEBIBYTES, 1))
  afterAll(() => member.stop())
  floodRows(member, true)
})

describe('the table of routes', () => {
  test('has a row for every route of the client port', async () => {
    const routes = new Set<string>()
    const onApp = (message: unknown): void => {
      const { fastify } = message as { fastify: FastifyInstance }
      fastify.addHook('onRoute', ({ url }) => void routes.add(url))
    }
    subscribe('fastify.initialization', onApp)
    const config = { enableConsole: true, enablePprof: true }
    const access = new AccessControl({ corsOrigins: ['*'], hostWhitelist: [] })
    const options = { access, config, source: {}, gateway: {} } as unknown as ClientHttpOptions
    await (await createClientHttp(options)).app.close()
    unsubscribe('fastify.initialization', onApp)
    // The v2 API has a router of its own.
    const v2 = join(ROOT, 'src/api/v2')
    for (const name of readdirSync(v2).filter((file) => file.endsWith('.ts'))) {
      const source = readFileSync(join(v2, name), 'utf8')
      for (const [, prefix = ''] of source.matchAll(/'(\/v2\/[a-z]+)'/g)) routes.add(prefix)
    }
    expect([...routes].sort()).toEqual([...ROUTE_ROWS.keys()].sort())
    expect([...METHOD_OF_PATH.values()].filter((path) => !METHOD_ROWS.has(path))).toEqual([])
  })
})
