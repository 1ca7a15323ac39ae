// Goal: a member that is never idle retains no more than it counts, and a full heap does not end it.
// Method: each round leaves a little of every kind of long-lived state, between two slabs' worth of
// short-lived responses. After a collection, the buffers are compared with those before the rounds.
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { connect, METHODS, type SimpleClient } from '../../../src/client/index.js'
import { measuredEnvironment, retainedBufferBytes } from '../../support/retained-buffers.mjs'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import { type MemberOptions, ROOT } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'
import { FloodClient, framed, httpCall, times } from './support/floods/flood-client.js'
import { encoded } from './support/floods/surface-rows.js'

const MEBIBYTE = 1024 ** 2
const WARM_UP_ROUNDS = 4
/** If one kind of state pinned a slab in each round, that would be 10 MiB. */
const ROUNDS = 40
/** What a round adds to the Raft log and the caches, generously. */
const ROUND_BYTES = 10_000
/** Each allocator has a slab that is partly used, and the pools have grown a little. */
const SLACK_BYTES = 3 * MEBIBYTE
/** This many values of LARGE_BYTES fill more than a slab. */
const LARGE_VALUES = 20
const LARGE_BYTES = 15_000
const WATCH = '/etcdserverpb.Watch/Watch'
const LOCK = '/v3lockpb.Lock/Lock'
const REPORTS = join(ROOT, '.tmp', 'retained-buffers')

describeWith(['daemon'], 'a member without a memory limit', () => {
  let cluster: Cluster | undefined
  let client: SimpleClient
  let raw: FloodClient | undefined
  afterEach(async () => {
    raw?.close()
    await client?.close()
    await cluster?.destroy()
  })
  logsOnFailure(() => cluster)

  async function start(environment: Readonly<Record<string, string>>) {
    const adapt = async (plan: MemberOptions) => ({ ...plan, environment })
    cluster = new Cluster({ name: 'retained-memory', flags: ['--enable-v2=true'], adapt })
    await cluster.startAll(['ours'])
    await cluster.healthy()
    const [member] = cluster.members
    if (member === undefined) throw new Error('no member')
    client = connect({ endpoints: [member.clientUrl], timeoutMs: 30_000 })
    return member
  }

  test('retains about the bytes that it counts', { timeout: 180_000 }, async () => {
    const { clientUrl: url, pid = -1 } = await start(measuredEnvironment(REPORTS))
    expect(pid).toBeGreaterThan(0)
    const stalled = new FloodClient(url)
    raw = stalled
    const http = async (path: string, method: string, body: string): Promise<string> => {
      const response = await fetch(url + path, {
        method,
        body,
        headers: { 'content-type': 'application/x-www-form-urlencoded' },
      })
      const text = await response.text()
      expect(response.ok, text.slice(0, 200)).toBe(true)
      return text
    }
    const gateway = (path: string, body: object) =>
      http(`/v3/${path}`, 'POST', JSON.stringify(body))
    const small = 's'.repeat(300)
    await Promise.all(times(WARM_UP_ROUNDS + ROUNDS, (at) => client.put(`cached/${at}`, small)))
    const large = 'l'.repeat(LARGE_BYTES)
    await Promise.all(times(LARGE_VALUES, (at) => client.put(`large/${at}`, large)))
    await gateway('auth/role/add', { name: 'role' })
    await gateway('lock/lock', { name: btoa('lock') })
    const create = encoded(WATCH, { create_request: { key: btoa('watched') } })
    stalled.open(WATCH, 'stalled').write(framed(create))
    await stalled.sync()

    /** A cached row, an unread event, a v2 entry, a lease, a lock waiter and a permission. */
    async function leaveState(round: number): Promise<void> {
      await gateway('kv/range', { key: btoa(`cached/${round}`) })
      await client.put('watched', small)
      await http(`/v2/keys/${round}`, 'PUT', `value=${small}`)
      const { ID } = await client.rpc.call(METHODS.leaseGrant, { TTL: 3600 })
      stalled.open(LOCK).end(framed(encoded(LOCK, { name: btoa('lock'), lease: `${ID}` })))
      await gateway('auth/role/grant', { name: 'role', perm: { key: btoa(`${round}${small}`) } })
    }

    async function readHistory(): Promise<void> {
      const range = { key: Buffer.from('large/'), rangeEnd: Buffer.from('large0') }
      let count = 0
      for await (const { events } of client.rpc.watch({ ...range, startRevision: 1 as never })) {
        count += events.length
        if (count === LARGE_VALUES) return
      }
    }

    async function run(first: number, count: number): Promise<number> {
      for (let round = first; round < first + count; round++) {
        await leaveState(round)
        await Promise.all([
          readHistory(),
          ...times(LARGE_VALUES, (at) => gateway('kv/range', { key: btoa(`large/${at}`) })),
          // An idle member would drop its caches.
          ...times(50, () => client.put('counter', '1')),
        ])
      }
      return retainedBufferBytes(pid, REPORTS)
    }

    const before = await run(0, WARM_UP_ROUNDS)
    const after = await run(WARM_UP_ROUNDS, ROUNDS)
    const { text } = await httpCall(`${url}/metrics`)
    const reserved = (use: string): number =>
      Number(
        new RegExp(`^etcd_server_memory_reserved_bytes{use="${use}"} (.*)$`, 'm').exec(text)?.[1],
      )
    expect(reserved('output')).toBeGreaterThan(ROUNDS * small.length)
    expect(reserved('waiters')).toBeGreaterThan(ROUNDS * 16_000)
    expect(after - before).toBeLessThan(reserved('output') + ROUNDS * ROUND_BYTES + SLACK_BYTES)
  })

  test('rejects writes while its heap is full', { timeout: 180_000 }, async () => {
    const member = await start({ NODE_OPTIONS: '--max-old-space-size=48' })
    // The keys of the index count against the heap limit.
    const put = (at: number) => client.put(`key/${at}/`.padEnd(100_000, 'k'), '')
    const fill = async (): Promise<void> => {
      for (let at = 0; at < 1000; at++) await put(at)
    }
    await client.put('last', '')
    await expect(fill()).rejects.toThrow('too many requests')
    expect(member.log()).toContain('raise --max-old-space-size')
    const range = { key: Buffer.from('key/'), rangeEnd: Buffer.from('key0') }
    await client.rpc.call(METHODS.deleteRange, range)
    // A compaction keeps the deletions of its own revision, so one more revision is needed.
    const { header } = await client.rpc.call(METHODS.deleteRange, { key: Buffer.from('last') })
    await client.rpc.call(METHODS.compact, { revision: header?.revision, physical: true })
    await until('writes are accepted again', () => put(0).then(() => true), 60_000)
  })
})
