// Goal: a member follows a memory limit that changes in place, also on an ancestor of its cgroup.
// A reservation is not a limit.
// Method: resize a real cgroup around the memory that an empty member uses.
import { readFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { connect } from '../../../src/client/simple-client.js'
import { Cluster } from '../interop/support/cluster.js'
import type { MemberOptions } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'

const MIB = 1024 ** 2
const why = whyNoMemoryGroup()

describeWith(['daemon'], `a limit that changes${why === undefined ? '' : ` (${why})`}`, () => {
  test.skipIf(why !== undefined)('starts and ends the rejections', async () => {
    const group = new MemoryGroup('resized', 1024 * MIB)
    onTestFinished(() => group.remove())
    const adapt = async (plan: MemberOptions) => ({ ...plan, within: group.withinChild })
    const cluster = await Cluster.start({ name: 'resized', kinds: ['ours'], adapt })
    onTestFinished(() => cluster.destroy())
    const client = connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 })
    onTestFinished(() => client.close())
    // A request of 1 MiB needs 24 MiB below the headroom, which the lower limit does not leave.
    const put = () => client.put('key', Buffer.alloc(MIB))
    await put()

    const status = readFileSync(`/proc/${cluster.members[0]?.pid}/status`, 'utf8')
    const usedMebibytes = Math.ceil(Number(/RssAnon:\s+(\d+)/.exec(status)?.[1]) / 1024)
    group.resize((usedMebibytes + 24) * MIB)
    await until('the limit is read', () => cluster.logs().includes('the memory limit has changed'))
    await expect(put()).rejects.toThrow('too many requests')

    group.resize(1024 * MIB)
    await until('a write is accepted', put)
    expect(group.killedCount).toBe(0)
  })

  test.skipIf(why !== undefined)('is not lowered by a reservation', async () => {
    const group = new MemoryGroup('reserved', 1024 * MIB)
    onTestFinished(() => group.remove())
    const adapt = async (plan: MemberOptions) => ({ ...plan, within: group.within })
    const cluster = await Cluster.start({ name: 'reserved', kinds: ['ours'], adapt })
    onTestFinished(() => cluster.destroy())
    group.reserve(32 * MIB)
    group.resize(512 * MIB)
    await until('the limit is read', () => cluster.logs().includes('the memory limit has changed'))
    expect(cluster.logs()).toContain(`"limit-bytes":${512 * MIB}`)
    await cluster.ctl(['put', 'key', 'value'])
  })
})
