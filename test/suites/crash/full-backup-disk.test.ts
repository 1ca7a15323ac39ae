// Goal: a full backup disk gives up old backups for a new one, and never for nothing. Method: a
// member backs up to a tmpfs that holds four snapshots, and then outgrows it. Needs root.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { groupBackupFiles } from '../../../src/backup/file-names.js'
import { freePlace, loneMembers } from '../interop/support/lone-members.js'
import { describeWith } from '../interop/support/requirements.js'
import { until } from '../interop/support/until.js'
import { SmallDisk } from './small-disk.js'

describeWith(['daemon'], 'a full backup disk', () => {
  const flags = ['--backup-dir=../disk', '--backup-interval=200ms', '--backup-log-interval=0s']
  const { directory, start } = loneMembers('full-backup-disk', flags)

  test('rotates its backups while a new one can fit', async ({ onTestFinished, skip }) => {
    const disk = SmallDisk.mountInMemory(join(directory, 'disk'), 1_000_000)
    if (disk === undefined) return skip()
    onTestFinished(() => disk.unmount())
    const place = await freePlace()
    const member = await start('ours', 'member', place)
    const put = (bytes: number) => {
      const body = JSON.stringify({ key: 'aw==', value: Buffer.alloc(bytes).toString('base64') })
      return fetch(`${place.clientUrl}/v3/kv/put`, { method: 'POST', body })
    }
    const count = (message: string): number => member.log().split(message).length - 1
    await put(180_000)
    await until('the disk is full', async () => count('removed the oldest backup') >= 8)
    expect(count('failed to save a backup')).toBe(0)
    await put(1_000_000)
    await until('backups fail', async () => count('failed to save a backup') >= 3)
    await member.stop()
    // The last deletion may have been for the snapshot before the large write.
    const { stores } = groupBackupFiles(readdirSync(join(directory, 'disk')))
    expect(stores.length).toBeGreaterThanOrEqual(3)
  })
})
