// Goal: a member backs itself up automatically, keeps the newest backups, and reports failures.
// Method: a member with a short interval, whose files are read as etcdutl reads them; and the
// scheduler alone with a fake clock.

import { linkSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, expect, test } from 'vitest'
import { Metrics } from '../../src/api/ops/metrics.js'
import { BackupEncoder } from '../../src/backup/backup-encoder.js'
import { parseBackupName } from '../../src/backup/file-names.js'
import { LastSnapshot } from '../../src/backup/last-snapshot.js'
import type { SavedMember } from '../../src/backup/scheduler/backup-context.js'
import { BackupScheduler } from '../../src/backup/scheduler/backup-scheduler.js'
import { logIndex, revision } from '../../src/base/ids.js'
import { verifySnapshotSum } from '../../src/cmd/etcdutl/snapshot/snapshot-file.js'
import { V2Store } from '../../src/core/v2store/store.js'
import { Etcd } from '../../src/server/etcd.js'
import { MemoryLog } from '../api/v2/memory-log.js'
import { FaultyTarget } from './faulty-target.js'

const base = fileURLToPath(new URL('../../.tmp/', import.meta.url))
mkdirSync(base, { recursive: true })
const testDirectory = mkdtempSync(join(base, 'backups-'))
afterAll(() => rmSync(testDirectory, { recursive: true, force: true }))

const HOUR_MS = 3_600_000
const START_MS = Date.parse('2026-03-01T00:00:00Z')
const SNAPSHOT_BYTES = 500_000

/** A mock member whose database is text. */
function setup(name: string, { reservedBytes = 0, retention = 2 } = {}) {
  const directory = join(testDirectory, name)
  const world = { nowMs: START_MS, fails: false, flushMs: 0, bytes: SNAPSHOT_BYTES, revision: 5 }
  const log = new MemoryLog()
  const metrics = new Metrics()
  const backend: SavedMember['backend'] = {
    consistentIndex: logIndex(9),
    whole: {
      openDatabaseFile: (done, options) => {
        world.nowMs += world.flushMs
        options?.onCut?.()
        const parts = [Buffer.alloc(world.bytes, 'a')]
        const next = async () => {
          if (world.fails) throw new Error('the backend cannot be read')
          return parts.pop()
        }
        done(undefined, { bytes: world.bytes, next, close: () => undefined })
        return () => undefined
      },
    },
  }
  const member: SavedMember = {
    appliedIndex: logIndex(9),
    get currentRevision() {
      return revision(world.revision)
    },
    backend,
    state: { v2: new V2Store() },
    membership: { removedIds: () => [] },
    snapshot: () => {
      throw new Error('no log is kept')
    },
  }
  const target = new FaultyTarget(directory, 'ab1', { path: base, reservedBytes })
  const backups = new BackupScheduler(
    { intervalMs: HOUR_MS, logIntervalMs: 0, retention },
    {
      member,
      memberId: 'ab1',
      archive: undefined,
      encoder: new BackupEncoder(),
      lastSnapshot: new LastSnapshot(join(mkdtempSync(join(testDirectory, 'data-')), 'last'), []),
      target,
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
  return { directory, world, target, log, metrics, backups, lookAt }
}

test('a member with data serves and reports a failure if its backups cannot be set up', async () => {
  const settings = {
    dataDir: join(testDirectory, 'served.etcd'),
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
  }
  await (await Etcd.start(settings)).stop()
  mkdirSync(join(settings.dataDir, 'member/backup-id'))
  const etcd = await Etcd.start({ ...settings, backupDir: join(testDirectory, 'unused') })
  try {
    await etcd.client().put('key', 'value')
    const page = await (await fetch(`${etcd.clientUrls[0]}/metrics`)).text()
    expect(page).toContain('etcd_server_backup_problem{reason="snapshot_failing"} 1')
  } finally {
    await etcd.stop()
  }
})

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

/** A member with the backups of the hours 0 to 3, in a location with little more space. */
async function setupFull(name: string) {
  const full = setup(name, { retention: 7 })
  for (const hour of [0, 1, 2, 3]) await full.lookAt(hour)
  full.target.capacityBytes = 4.2 * SNAPSHOT_BYTES
  return full
}

test('a full disk gives up as many of its oldest backups as the new one needs', async () => {
  const { world, log, lookAt } = await setupFull('full')
  expect(hoursOf(await lookAt(4))).toEqual([1, 2, 3, 4])
  expect(log.lines.at(-2)).toMatchObject({ fields: { 'backups-left': 3 } })
  world.bytes *= 2
  expect(hoursOf(await lookAt(5))).toEqual([3, 4, 5])
})

type FullLocation = Awaited<ReturnType<typeof setupFull>>

test.each<[string, (full: FullLocation) => unknown]>([
  ['the new one would not fit anyway', ({ world }) => Object.assign(world, { bytes: 2_000_000 })],
  ['its free space is unknown', ({ target }) => Object.assign(target, { knowsFreeSpace: false })],
  ['it denies deletions', ({ target }) => Object.assign(target, { deniesDeletions: true })],
  [
    'the oldest has another hard link',
    ({ directory }) =>
      linkSync(join(directory, readdirSync(directory).sort()[0] ?? ''), `${directory}.link`),
  ],
])('a full location keeps all backups if %s', async (name, change) => {
  const full = await setupFull(name)
  change(full)
  expect(hoursOf(await full.lookAt(4))).toEqual([0, 1, 2, 3])
  expect(full.log.lines.at(-1)).toMatchObject({
    message: 'failed to save a backup',
    fields: { advice: expect.stringContaining('add space') },
  })
})

test('after a deletion that has not helped, none follows until its space returns', async () => {
  const { world, target, lookAt } = await setupFull('kept')
  target.keepsDeleted = true
  world.bytes *= 2
  for (const hour of [4, 5, 6]) expect(hoursOf(await lookAt(hour))).toEqual([1, 2, 3])
  Object.assign(target, { keepsDeleted: false, capacityBytes: 4.2 * SNAPSHOT_BYTES })
  expect(hoursOf(await lookAt(7))).toEqual([2, 3, 7])
})

test('a full location keeps an intact backup if the newer ones are corrupt', async () => {
  const { directory, world, lookAt } = await setupFull('full-corrupt')
  for (const name of readdirSync(directory).sort().slice(2))
    writeFileSync(join(directory, name), Buffer.alloc(SNAPSHOT_BYTES))
  world.bytes *= 2
  expect(hoursOf(await lookAt(4))).toEqual([0, 1, 2, 3])
})

test('a lowered retention makes space in any full location', async () => {
  await setupFull('lowered')
  const { target, lookAt } = setup('lowered', { retention: 2 })
  Object.assign(target, { capacityBytes: 4.2 * SNAPSHOT_BYTES, knowsFreeSpace: false })
  expect(hoursOf(await lookAt(4))).toEqual([3, 4])
})

test('a denied deletion is logged, and neither stops nor fails a backup', async () => {
  const { backups, log, metrics, target, lookAt } = setup('denied')
  target.deniesDeletions = true
  await backups.checkLocation()
  expect(log.lines).toMatchObject([{ message: 'old backups cannot be deleted' }])
  for (const hour of [0, 1, 2, 3]) await lookAt(hour)
  expect(hoursOf((await lookAt(4)).slice(0, -1))).toEqual([0, 1, 2, 3, 4])
  expect(log.lines.at(-1)).toMatchObject({ fields: { 'files-left': 3 } })
  expect(await metrics.text()).toContain('etcd_server_backups_total{outcome="failure"} 0')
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

test('with an incomplete listing, snapshots keep their schedule and none is deleted', async () => {
  const { target, log, lookAt } = setup('truncated', { retention: 1 })
  await lookAt(0)
  target.listedFilesMax = 1
  const counts: number[] = []
  for (const hours of [1, 1.5, 2, 2.1, 2.2, 3]) counts.push((await lookAt(hours)).length)
  expect(counts).toEqual([2, 2, 3, 3, 3, 4])
  expect(JSON.stringify(log)).toContain('old backups cannot be deleted')
})
