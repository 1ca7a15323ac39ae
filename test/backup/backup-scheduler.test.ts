// Goal: a member backs itself up automatically, keeps the newest backups, and reports failures.
// Method: a member with a short interval, whose files are read as etcdutl reads them; and the
// scheduler alone with a fake clock.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { Metrics } from '../../src/api/ops/metrics.js'
import { BackupEncoder } from '../../src/backup/backup-encoder.js'
import { BackupScheduler, type SavedMember } from '../../src/backup/backup-scheduler.js'
import { DirectoryTarget } from '../../src/backup/directory-target.js'
import { parseBackupName } from '../../src/backup/file-names.js'
import { logIndex, revision } from '../../src/base/ids.js'
import { verifySnapshotSum } from '../../src/cmd/etcdutl/snapshot/snapshot-file.js'
import { Etcd } from '../../src/server/etcd.js'
import { MemoryLog } from '../api/v2/memory-log.js'

const base = new URL('../../.tmp/', import.meta.url).pathname
mkdirSync(base, { recursive: true })
const testDirectory = mkdtempSync(join(base, 'backups-'))
afterAll(() => rmSync(testDirectory, { recursive: true, force: true }))

const HOUR_MS = 3_600_000
const START_MS = Date.parse('2026-03-01T00:00:00Z')

/** A mock member whose database is one page of text. */
function setup(name: string, { reservedBytes = 0, retention = 2 } = {}) {
  const directory = join(testDirectory, name)
  const world = { nowMs: START_MS, fails: false, flushMs: 0, capacity: Infinity, revision: 5 }
  const log = new MemoryLog()
  const metrics = new Metrics()
  const backend: SavedMember['backend'] = {
    consistentIndex: logIndex(9),
    whole: {
      openSnapshot: (done, onCut) => {
        world.nowMs += world.flushMs
        onCut?.()
        const parts = [Buffer.alloc(4096, 'a')]
        const next = async () => {
          if (world.fails) throw new Error('no space left on device')
          if (readdirSync(directory).length > world.capacity)
            throw Object.assign(new Error('the disk is full'), { code: 'ENOSPC' })
          return parts.pop()
        }
        done(undefined, { index: logIndex(9), body: { next, close: () => undefined } })
      },
    },
  }
  const member: SavedMember = {
    appliedIndex: logIndex(9),
    get currentRevision() {
      return revision(world.revision)
    },
    backend,
    snapshot: () => {
      throw new Error('no log is kept')
    },
  }
  const backups = new BackupScheduler(
    { intervalMs: HOUR_MS, retention },
    {
      member,
      memberId: 'ab1',
      archive: undefined,
      encoder: new BackupEncoder(),
      target: new DirectoryTarget(directory, 'ab1', { path: base, reservedBytes }),
      log,
      metrics,
      wallMs: () => world.nowMs,
    },
  )
  const lookAt = async (hours: number): Promise<string[]> => {
    world.nowMs = START_MS + hours * HOUR_MS
    await backups.poll()
    return readdirSync(directory).sort()
  }
  return { directory, world, log, metrics, backups, lookAt }
}

test('a running member writes backups that restore accepts', async () => {
  const backupDir = join(testDirectory, 'member')
  const etcd = await Etcd.start({
    name: 'm',
    dataDir: join(testDirectory, 'm.etcd'),
    backupDir,
    backupInterval: '100ms',
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
  })
  const saved = (): string[] =>
    readdirSync(backupDir, { withFileTypes: true }).flatMap(({ name }) => name)
  const count = () => saved().filter((name) => name.endsWith('.db')).length
  await expect.poll(count, { timeout: 20_000 }).toBeGreaterThan(1)
  await etcd.stop()
  const files = saved()
  expect(files.filter((name) => parseBackupName(name) === undefined)).toEqual([])
  for (const name of files.filter((each) => each.endsWith('.db'))) {
    await verifySnapshotSum(join(backupDir, name))
  }
})

test('a backup is made when the newest is old enough, and only the newest ones are kept', async () => {
  const { directory, lookAt } = setup('schedule')
  mkdirSync(directory)
  const others = [
    'etcd-ab1-20260301T000000.000Z.db.part',
    'etcd-ab2-20200101T000000.000Z.db',
    'notes',
  ]
  for (const name of others) writeFileSync(join(directory, name), 'x')
  const foreign = others.slice(1)
  const first = 'etcd-ab1-20260301T000000.000Z.db'
  const second = 'etcd-ab1-20260301T010000.000Z.db'
  expect(await lookAt(0)).toEqual([first, ...foreign])
  expect(await lookAt(0.9)).toEqual([first, ...foreign])
  expect(await lookAt(1)).toEqual([first, second, ...foreign])
  expect(await lookAt(5)).toEqual([second, 'etcd-ab1-20260301T050000.000Z.db', ...foreign])
})

test('a backup is named after the time of its last write, not of the check', async () => {
  const { world, lookAt } = setup('time')
  world.flushMs = 2000
  expect(await lookAt(0)).toEqual(['etcd-ab1-20260301T000002.000Z.db'])
})

test('a clock that was ahead neither deletes new backups nor triggers one at every check', async () => {
  const { lookAt } = setup('clock')
  await lookAt(48)
  await lookAt(49)
  const second = 'etcd-ab1-20260301T010000.000Z.db'
  expect(await lookAt(1)).toContain(second)
  expect(await lookAt(1.5)).toContain(second)
  expect(await lookAt(2)).toEqual([second, 'etcd-ab1-20260301T020000.000Z.db'])
})

test('a directory that could not be cleaned is used once cleanup succeeds', async () => {
  const { directory, lookAt } = setup('mended')
  const unfinished = join(directory, 'etcd-ab1-20260301T000000.000Z.db.part')
  mkdirSync(unfinished, { recursive: true })
  expect(await lookAt(0)).toHaveLength(1)
  rmSync(unfinished, { recursive: true })
  expect(await lookAt(1)).toEqual(['etcd-ab1-20260301T010000.000Z.db'])
})

test('a failed backup leaves no file, is reported, and is retried after a delay', async () => {
  const { world, log, metrics, lookAt } = setup('failure')
  world.fails = true
  expect(await lookAt(0)).toEqual([])
  expect(log.lines.at(-1)?.message).toBe('failed to save a backup')
  world.fails = false
  expect(await lookAt(0.01)).toEqual([])
  expect(await lookAt(0.1)).toHaveLength(1)
  const text = await metrics.text()
  expect(text).toContain('etcd_server_backups_total{outcome="failure"} 1')
  const newest = /^etcd_server_backup_last_success_timestamp_seconds (\S+)$/m.exec(text)?.[1]
  expect(Number(newest)).toBe(START_MS / 1000 + 360)
})

test("a backup fails rather than fill the member's disk", async () => {
  const { log, lookAt } = setup('room', { reservedBytes: Number.MAX_SAFE_INTEGER })
  expect(await lookAt(0)).toEqual([])
  const { message, fields } = log.lines.at(-1) ?? {}
  expect(message).toBe('failed to save a backup')
  expect(fields?.error).toMatch(/^only \d+ MiB are free on the disk of the member's data/)
})

const hoursOf = (names: readonly string[]): number[] =>
  names.map((name) => Number(/T(\d\d)/.exec(name)?.[1]))

test('a full location loses its oldest backup, but never the last one', async () => {
  const { world, log, lookAt } = setup('full', { retention: 7 })
  for (const hour of [0, 1, 2, 3]) await lookAt(hour)
  world.capacity = 3
  expect(hoursOf(await lookAt(4))).toEqual([2, 3, 4])
  expect(log.lines.at(-2)).toMatchObject({ fields: { 'backups-left': 2 } })
  world.capacity = 1
  expect(hoursOf(await lookAt(5))).toEqual([4])
  expect(log.lines.at(-1)?.message).toBe('failed to save a backup')
})

test('a full location keeps an intact backup if the newest one is corrupt', async () => {
  const { directory, world, lookAt } = setup('full-corrupt', { retention: 7 })
  await lookAt(0)
  await lookAt(1)
  writeFileSync(join(directory, (await lookAt(2)).at(-1) ?? ''), 'corrupt')
  world.capacity = 1
  expect(hoursOf(await lookAt(3))).toEqual([1, 2])
})

test('a lowered retention applies before the next backup is written', async () => {
  const before = setup('lowered', { retention: 7 })
  for (const hour of [0, 1, 2, 3]) await before.lookAt(hour)
  const { world, lookAt } = setup('lowered', { retention: 2 })
  world.fails = true
  expect(hoursOf(await lookAt(4))).toEqual([2, 3])
})

test('the location is checked at startup', async () => {
  const good = setup('checked')
  await good.backups.checkLocation()
  expect([readdirSync(good.directory), good.log.lines]).toEqual([[], []])
  writeFileSync(join(testDirectory, 'file'), '')
  const { backups, log } = setup('file/backups')
  await backups.checkLocation()
  const error = expect.stringMatching(/^cannot list the files: ENOTDIR/)
  expect(log.lines).toMatchObject([
    { message: 'the backup location does not work', fields: { error } },
  ])
})

test('without a WAL archive, the loss window opens with the first write after a backup', async () => {
  const { world, metrics, lookAt } = setup('loss')
  const windowAt = async (hours: number): Promise<number> => {
    await lookAt(hours)
    return Number(/^etcd_server_backup_loss_window_seconds (\S+)$/m.exec(await metrics.text())?.[1])
  }
  expect([await windowAt(0), await windowAt(0.25)]).toEqual([0, 0])
  world.revision += 1
  expect([await windowAt(0.75), await windowAt(1)]).toEqual([1800, 0])
})
