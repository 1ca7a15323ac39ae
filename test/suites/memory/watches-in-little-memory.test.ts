// Goal: one large change reaches all watchers of a leader in a small container, which keeps serving
// and leading. Method: generated combinations of watchers. The leader and the proxy have 512 MiB each.
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { revision } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import { Event, KeyValue } from '../../../src/wire/mvccpb.js'
import * as rpc from '../../../src/wire/rpc.js'
import { sampled } from '../../support/sampled.js'
import { testSeed } from '../../support/test-seed.mjs'
import { Cluster } from '../interop/support/cluster.js'
import { etcdctl } from '../interop/support/etcdctl.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import { type MemberOptions, ROOT } from '../interop/support/member-process.js'
import { freePort } from '../interop/support/ports.js'
import { ProxyProcess } from '../interop/support/proxy-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause } from '../interop/support/until.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'
import { type ExpectedWatch, readOverGateway, readOverGrpc } from './support/watch-readers.js'

const LIMIT_BYTES = 512 * 1024 ** 2
const KEYS = 40_000
const WATCHERS = 1000
/** Where each watcher's events are converted separately, a thousand would take minutes. */
const CONVERTED_WATCHERS = Number(
  process.env.CONVERTED_WATCHERS ?? (process.env.SAMPLE_CASES === 'true' ? 25 : 100),
)
const KEYS_PER_TXN = 125

const DIMENSIONS = {
  start: ['current', 'one revision', 'many revisions'],
  streams: ['many streams', 'one stream'],
  ranges: ['equal ranges', 'different ranges'],
  options: ['plain', 'prev_kv', 'filters', 'fragments', 'mixed options'],
  change: ['deletion', 'lease'],
} as const
const ROUTES = ['gRPC', 'client threads', 'gateway', 'proxy'] as const
type Route = (typeof ROUTES)[number]

/**
 * Each route with each start. The seed rotates the other dimensions, so that a run has every value,
 * and every pair of streams and ranges with each start.
 */
const COMBINATIONS = ROUTES.flatMap((route, routeAt) =>
  DIMENSIONS.start.map((start, startAt) => {
    const shape = routeAt + startAt + testSeed()
    const at = routeAt * DIMENSIONS.start.length + startAt + testSeed()
    return {
      route,
      start,
      streams: DIMENSIONS.streams[shape % 2],
      ranges: DIMENSIONS.ranges[Math.floor(shape / 2) % 2],
      options: DIMENSIONS.options[at % 5],
      change: DIMENSIONS.change[Math.floor(at / 5) % 2],
    }
  }),
)
type Combination = (typeof COMBINATIONS)[number]

const keyOf = (at: number): Buffer => Buffer.from(`m/${String(at).padStart(38, '0')}`)
const ALL = { key: keyOf(0), rangeEnd: keyOf(KEYS) }

const ends: (() => unknown)[] = []
const groups: MemoryGroup[] = []
let cluster: Cluster | undefined

function container(name: string): readonly string[] {
  const group = new MemoryGroup(name, LIMIT_BYTES)
  groups.push(group)
  return group.within
}

/** Starts a leader in a container, and a follower that would replace it. */
async function start(route: Route): Promise<{ client: SimpleClient; url: string }> {
  const containers = [container('watched')]
  const adapt = async (plan: MemberOptions) => ({ ...plan, within: containers.pop() ?? [] })
  const flags = [
    `--client-threads=${route === 'client threads' ? 1 : 0}`,
    '--election-timeout=3000',
  ]
  const started = new Cluster({ name: 'watched', flags, adapt })
  cluster = started
  ends.push(() => started.destroy())
  await started.startAll(['ours', 'ours'])
  await started.healthy()
  const [client, other] = started.endpoints.map((url) =>
    connect({ endpoints: [url], timeoutMs: 60_000 }),
  ) as [SimpleClient, SimpleClient]
  ends.push(() => Promise.all([client.close(), other.close()]))
  const { header, leader } = await client.rpc.call(METHODS.status, {})
  if (header !== undefined && leader !== header.memberId)
    await other.rpc.call(METHODS.moveLeader, { targetID: header.memberId })
  const [url = ''] = started.endpoints
  if (route !== 'proxy') return { client, url }
  const address = `127.0.0.1:${await freePort()}`
  const proxy = new ProxyProcess({
    kind: 'ours',
    name: 'proxy',
    directory: started.directory,
    args: ['grpc-proxy', 'start', '--endpoints', url, '--listen-addr', address],
    within: container('watch-proxy'),
  })
  ends.push(() => proxy.stop())
  await proxy.startUntil('started gRPC proxy')
  return { client, url: `http://${address}` }
}

async function fill(client: SimpleClient, init: Partial<rpc.PutRequest>): Promise<void> {
  for (let first = 0; first < KEYS; first += KEYS_PER_TXN) {
    const success = Array.from({ length: KEYS_PER_TXN }, (_, at) =>
      rpc.RequestOp.create({
        requestPut: rpc.PutRequest.create({ ...init, key: keyOf(first + at) }),
      }),
    )
    await client.rpc.call(METHODS.txn, { success })
  }
}

/** Writes another key, and returns the next revision. */
async function advance(client: SimpleClient, count: number): Promise<number> {
  const puts = Array.from({ length: count }, () => client.put('other', ''))
  return Math.max(...(await Promise.all(puts))) + 1
}

/** The watches, with the events that they get once `kvs` are deleted at `deletedAt`. */
function watchesOf(
  { start, ranges, options }: Combination,
  { kvs, deletedAt, count }: { kvs: readonly KeyValue[]; deletedAt: number; count: number },
): ExpectedWatch[] {
  const encoded = [false, true].map((hasPrevious) => {
    const events = kvs.map((old) => {
      const kv = KeyValue.create({ key: old.key, modRevision: revision(deletedAt) })
      return Event.create({ type: 'DELETE', kv, prevKv: hasPrevious ? old : undefined })
    })
    return Buffer.from(rpc.WatchResponse.encode({ events }))
  })
  return Array.from({ length: count }, (_, at) => {
    const option = options === 'mixed options' ? DIMENSIONS.options[at % 4] : options
    const skipped = ranges === 'equal ranges' ? 0 : at
    const starts = { current: 0, 'one revision': deletedAt, 'many revisions': deletedAt - at }
    const request = rpc.WatchCreateRequest.create({
      key: keyOf(skipped),
      rangeEnd: ALL.rangeEnd,
      startRevision: revision(starts[start]),
      // Without previous values, the events would fit into one fragment.
      prevKv: option === 'prev_kv' || option === 'fragments',
      fragment: option === 'fragments',
      filters: option === 'filters' ? [at % 3 === 0 ? 'NODELETE' : 'NOPUT'] : [],
    })
    const all = encoded[Number(request.prevKv)] as Buffer
    const eventBytes = all.length / KEYS
    const missing = all.subarray((request.filters[0] === 'NODELETE' ? KEYS : skipped) * eventBytes)
    return { request, missing, eventBytes, isCreated: false }
  })
}

const allCreated = (watches: readonly ExpectedWatch[]): Promise<boolean> =>
  vi.waitUntil(() => watches.every(({ isCreated }) => isCreated), 120_000)

async function check(combination: Combination): Promise<void> {
  const { route } = combination
  const { client, url } = await start(route)
  const { ID } = await client.rpc.call(METHODS.leaseGrant, { TTL: 3600 })
  // From here on, revisions take two bytes, so all events have the same size.
  await advance(client, 128)
  await fill(client, { lease: ID })
  const { kvs, header } = await client.rpc.call(METHODS.range, ALL)
  const isConverted =
    route === 'gateway' || (route === 'proxy' && combination.ranges === 'different ranges')
  const count = isConverted ? CONVERTED_WATCHERS : WATCHERS
  const deletedAt = await advance(client, count)
  const watches = watchesOf(combination, { kvs, count, deletedAt })
  const change = (): Promise<unknown> =>
    combination.change === 'lease'
      ? client.rpc.call(METHODS.leaseRevoke, { ID })
      : client.rpc.call(METHODS.deleteRange, ALL)

  if (combination.start !== 'current') await change()
  const problems = new Set<string>()
  const read = route === 'gateway' ? readOverGateway : readOverGrpc
  const open = (some: readonly ExpectedWatch[]): void => {
    ends.push(read(url, some, (problem) => problems.add(problem)))
  }
  if (combination.streams === 'one stream') open([...watches])
  else for (const watch of watches) open([watch])
  if (combination.start === 'current') await allCreated(watches).then(change)
  while (problems.size === 0 && watches.some(({ missing }) => missing.length > 0)) {
    await client.put('other', '')
    await client.get('other')
    await pause(100)
  }
  expect(groups.filter(({ killedCount }) => killedCount > 0)).toEqual([])
  expect([...problems]).toEqual([])
  const { leader, raftTerm } = await client.rpc.call(METHODS.status, {})
  expect([leader, raftTerm]).toEqual([header?.memberId, header?.raftTerm])
}

const why = whyNoMemoryGroup()

describeWith(['daemon'], why === undefined ? 'watches' : `watches (${why})`, () => {
  afterEach(async () => {
    for (const end of ends.splice(0).reverse()) await end()
    for (const group of groups.splice(0)) group.remove()
  })
  logsOnFailure(() => cluster)

  const direct = COMBINATIONS.filter(({ route }) => route === 'gRPC')
  const others = COMBINATIONS.filter(({ route }) => route !== 'gRPC')
  for (const one of [...sampled(direct), ...sampled(others)])
    test.skipIf(why !== undefined)(Object.values(one).join(', '), () => check(one))

  for (const valueBytes of sampled([8000], 0))
    test.skipIf(why !== undefined)('previous values that do not fit cancel a watch', async () => {
      const { client, url } = await start('gRPC')
      await fill(client, { value: Buffer.alloc(valueBytes) })
      const watches = [true, false].map((prevKv) => client.rpc.watch({ ...ALL, prevKv }))
      await Promise.all(watches.map((watch) => watch.created()))
      const { header } = await client.rpc.call(METHODS.deleteRange, ALL)
      const [large, small] = await Promise.all(
        watches.map((watch) => watch[Symbol.asyncIterator]().next()),
      )
      expect(large?.value?.cancelReason).toContain('do not fit into the memory budget')
      expect(large?.value?.compactRevision).toBe((header?.revision ?? 0) + 1)
      expect(small?.value?.events.length).toBe(KEYS)

      // Both name the reason, although the response also reports a compaction.
      const fromRevision = header?.revision ?? 0
      const changes = client.watch({ prefix: 'm/' }, { fromRevision, previous: true })
      await expect(changes[Symbol.asyncIterator]().next()).rejects.toMatchObject({
        code: 'COMPACTED',
        cause: { message: large?.value?.cancelReason },
      })
      const args = ['watch', 'm/', '--prefix', '--prev-kv', `--rev=${fromRevision}`]
      const program = join(ROOT, 'bin/etcdctl')
      const { stderr } = await etcdctl({ program, endpoints: [url], args })
      expect(stderr).toContain('do not fit into the memory budget')
    })
})
