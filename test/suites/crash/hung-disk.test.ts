// Goal: a hung disk does not block a member's main thread. Method: a real member whose backend is on
// a frozen file system, while its WAL is not. Skipped without the permission to mount.

import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Cluster } from '../interop/support/cluster.js'
import type { MemberOptions } from '../interop/support/member-process.js'
import { pause } from '../interop/support/until.js'
import { SmallDisk } from './small-disk.js'

const HEARTBEAT_MS = 1000
const SLOW_TICKS = [
  `--heartbeat-interval=${HEARTBEAT_MS}`,
  `--election-timeout=${10 * HEARTBEAT_MS}`,
]

// The first tick creates the reserve, so a long heartbeat interval lets the disk freeze before it.
test('a member serves while it cannot create its first segment or its reserve', async (context) => {
  let disk: SmallDisk | undefined
  const adapt = async (options: MemberOptions): Promise<MemberOptions> => {
    const data = join(options.directory, 'data')
    disk = SmallDisk.mount(data) ?? context.skip('cannot mount a file system')
    const wal = `--wal-dir=${join(options.directory, 'wal')}`
    return { ...options, constantFlags: [wal, '--snapshot-count=5', ...SLOW_TICKS] }
  }
  const cluster = new Cluster({ name: 'hung-disk', adapt })
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(cluster.logs())
    for (const member of cluster.members) await member.kill()
    disk?.unmount()
    await cluster.destroy()
  })
  await cluster.startAll(['ours'])
  await cluster.healthy()
  const statusOf = async (path: string, body?: object): Promise<number> => {
    const request = body && { method: 'POST', body: JSON.stringify(body) }
    const signal = AbortSignal.timeout(30_000)
    return (await fetch(`${cluster.members[0]?.clientUrl}${path}`, { ...request, signal })).status
  }
  await disk?.whileFrozen(async () => {
    for (let count = 0; count < 10; count++) {
      expect(await statusOf('/v3/kv/put', { key: 'aw==' })).toBe(200)
      await pause(HEARTBEAT_MS / 5)
    }
    expect(await statusOf('/livez')).toBe(200)
  })
})
