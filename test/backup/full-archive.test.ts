// Goal: a WAL archive that fills its disk continues, and the loss window shows the entries that wait.
// Method: a simulated member whose archive writes fail while more than two snapshots exist.
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { BackupEncoder } from '../../src/backup/backup-encoder.js'
import { groupBackupFiles } from '../../src/backup/file-names.js'
import { SimulatedCluster } from './simulated-cluster.js'

test('the oldest backups make space for the WAL archive', async () => {
  const base = join(import.meta.dirname, '../../.tmp')
  mkdirSync(base, { recursive: true })
  const directory = mkdtempSync(join(base, 'full-archive-'))
  const world = { directory, backupDir: join(directory, 'backups'), nowMs: 1000, serial: 0 }
  const cluster = await SimulatedCluster.start(world)
  onTestFinished(() => cluster.close().then(() => rmSync(directory, { recursive: true })))
  const encoder = new BackupEncoder()
  const { running } = cluster.addMember(encoder, 7)
  if (running === undefined) throw new Error('the member is down')
  const { archive, scheduler, metrics } = running
  const snapshots = (): number => groupBackupFiles(readdirSync(world.backupDir)).stores.length
  const lossSeconds = async (): Promise<number> =>
    Number(/^etcd_server_backup_loss_window_seconds (\S+)$/m.exec(await metrics.text())?.[1])
  for (let count = 0; count < 4; count += 1) {
    world.nowMs += 1000
    await scheduler.poll()
  }
  await archive.flush()
  const write = encoder.write.bind(encoder)
  const full = Object.assign(new Error('the disk is full'), { code: 'ENOSPC' })
  vi.spyOn(encoder, 'write').mockImplementation((target, name, ...rest) =>
    name.endsWith('.log') && snapshots() > 2 ? Promise.reject(full) : write(target, name, ...rest),
  )
  await cluster.write('key', 'value')
  await archive.flush()
  world.nowMs += 5000
  expect(await lossSeconds()).toBe(5)
  await scheduler.poll()
  // Two were removed, and one was due.
  expect([snapshots(), archive.lagMs, await lossSeconds()]).toEqual([3, 0, 0])
})
