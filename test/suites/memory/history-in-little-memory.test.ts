// Goal: with --pressure-compaction-retention, history never makes a member in a small container
// reject a write. Method: in a cgroup, create and delete long keys, whose history takes the most
// memory. Together they exceed the limit, so the member would reject writes without the flag.
// A member that live keys have filled accepts writes again after one request has deleted them all.
// HISTORY_KEYS and HISTORY_KEY_BYTES set the keys, and HISTORY_MEMBERS=3 runs a cluster.
import { expect, onTestFinished, test, vi } from 'vitest'
import { connect } from '../../../src/client/simple-client.js'
import { Operator } from '../../cmd/etcdctl/pasted-command.js'
import { Cluster } from '../interop/support/cluster.js'
import type { MemberKind, MemberOptions } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'
import { update } from './support/update-load.js'

/** The supported minimum. */
const LIMIT_BYTES = 512 * 1024 ** 2
const KEY_BYTES = Number(process.env.HISTORY_KEY_BYTES ?? 3000)
const KEYS = Number(process.env.HISTORY_KEYS ?? 200_000)
const MEMBERS = Number(process.env.HISTORY_MEMBERS ?? 1)
/** As the command `etcd` sets it. */
const environment = { MALLOC_MMAP_THRESHOLD_: '131072' }

async function startLimited(retention: string) {
  const groups: MemoryGroup[] = []
  const adapt = async (plan: MemberOptions): Promise<MemberOptions> => {
    const group = new MemoryGroup(`history-${plan.name}`, LIMIT_BYTES)
    groups.push(group)
    return { ...plan, environment, within: group.within }
  }
  const flags = [`--pressure-compaction-retention=${retention}`, '--unsafe-no-fsync']
  const cluster = new Cluster({ name: 'history-memory', flags, adapt })
  onTestFinished(async () => {
    await cluster.destroy()
    for (const group of groups) group.remove()
  })
  await cluster.startAll(Array<MemberKind>(MEMBERS).fill('ours'))
  await cluster.healthy()
  const client = connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 })
  onTestFinished(() => client.close())
  return { client, cluster, groups }
}

describeWith(['daemon'], 'history in little memory', () => {
  const limitedTest = test.skipIf(whyNoMemoryGroup() !== undefined)

  limitedTest("doctor's advice brings writes back after a deletion of all keys", async () => {
    const { client, cluster, groups } = await startLimited('3s')
    const operator = new Operator(['--endpoints', cluster.endpoints.join(',')])
    const polling = { timeout: 90_000, interval: 200 }
    let count = 0
    const write = (putCount: number) =>
      update(client, {
        putCount,
        putsPerTxn: 16,
        putsPerSecond: 15_000,
        valueBytes: 10,
        keyAt: () => `/old/${count++}`.padEnd(KEY_BYTES, 'k'),
      })
    await vi.waitUntil(async () => {
      await expect(write(1e6)).rejects.toThrow('too many requests')
      return operator.finding(/Live keys or clients take the memory/)
    }, polling)
    await operator.ctl('del', '--prefix', '/old/', '--command-timeout', '60s')
    const { commands = [] } = await vi.waitUntil(() => operator.finding(/tombstones/), polling)
    for (const command of commands) await operator.paste(command)
    await vi.waitUntil(async () => !(await operator.finding(/Short of memory/)), polling)
    await write(1000)
    expect(groups.map(({ killedCount }) => killedCount)).toEqual(groups.map(() => 0))
  })

  limitedTest('no write is rejected', async () => {
    const { client, cluster, groups } = await startLimited('1s')
    await update(client, {
      putCount: KEYS,
      putsPerTxn: 64,
      putsPerSecond: 15_000,
      valueBytes: 10,
      keyAt: (at) => String(at).padStart(KEY_BYTES, '0'),
      deletes: true,
    })
    const logs = cluster.logs(10_000_000)
    expect(logs).toMatch(/compacted the oldest history.*"cause":"memory"/)
    expect(logs).not.toContain('rejecting writes')
    expect(groups.map(({ killedCount }) => killedCount)).toEqual(groups.map(() => 0))
  })
})
