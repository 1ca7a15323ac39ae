// Goal: a member in a small container saves and loads snapshots of many v2 values. Method: a 256
// MiB cgroup; 40 MB of values, which the event history doubles; snapshots triggered by entry count.
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import type { MemberOptions } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { MemoryGroup, whyNoMemoryGroup } from './support/memory-group.js'

const TOTAL_BYTES = 40_000_000
/** Small writes after the large values, enough for two snapshots that contain all of them. */
const SNAPSHOT_COUNT = 200
const why = whyNoMemoryGroup()

describeWith(
  ['daemon'],
  `v2 values in little memory${why === undefined ? '' : ` (${why})`}`,
  () => {
    let cluster: Cluster | undefined
    let group: MemoryGroup | undefined
    afterEach(async () => {
      await cluster?.destroy()
      group?.remove()
    })
    logsOnFailure(() => cluster)

    test.skipIf(why !== undefined).each([32_000, 200_000])(
      '40 MB of v2 values of %d bytes are snapshotted and loaded in a small container',
      { timeout: 120_000 },
      async (valueBytes) => {
        const small = new MemoryGroup('small-memory-v2', 256 * 1024 ** 2)
        group = small
        // As the command `etcd` sets them.
        const within = [...small.within, 'env', 'MALLOC_MMAP_THRESHOLD_=131072']
        const adapt = async (plan: MemberOptions) => ({ ...plan, within })
        const flags = ['--enable-v2=true', `--snapshot-count=${SNAPSHOT_COUNT}`]
        cluster = new Cluster({ name: 'small-memory-v2', flags, adapt })
        await cluster.startAll(['ours'])
        await cluster.healthy()
        const [member] = cluster.members
        if (member === undefined) throw new Error('no member')
        const urlOf = (key: number | string): string => `${member.clientUrl}/v2/keys/${key}`
        const textOf = (key: number): string => `${key}-`.padEnd(valueBytes, 'v')
        const put = async (key: number | string, value: string): Promise<void> => {
          const answer = await fetch(urlOf(key), {
            method: 'PUT',
            body: new URLSearchParams({ value }),
          })
          expect(answer.ok, (await answer.text()).slice(0, 200)).toBe(true)
        }
        const keys = Array.from({ length: TOTAL_BYTES / valueBytes }, (_, key) => key)
        for (const key of keys) await put(key, textOf(key))
        for (let count = 0; count <= 2 * SNAPSHOT_COUNT; count++) await put('small', `${count}`)
        await member.kill()
        member.start()
        await cluster.healthy(30_000)
        for (const key of keys) {
          const { node } = (await (await fetch(urlOf(key))).json()) as { node: { value: string } }
          expect(node.value === textOf(key)).toBe(true)
        }
        for (let count = 0; count <= SNAPSHOT_COUNT; count++) await put('small', `${count}`)
        expect(small.killedCount).toBe(0)
      },
    )
  },
)
