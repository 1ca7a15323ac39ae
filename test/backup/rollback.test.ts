// Goal: a rollback of the data directory forks the timeline even if the member first runs without
// its backup location, and nothing else does. Method: a real member for the startup; the WAL
// archive alone, reopened as a new process would, for crashes and failed writes.
import { cpSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeEach, expect, test, vi } from 'vitest'
import { Metrics } from '../../src/api/ops/metrics.js'
import { recordLogEnd } from '../../src/backup/archive-position.js'
import { BackupEncoder } from '../../src/backup/backup-encoder.js'
import { DirectoryTarget } from '../../src/backup/directory-target.js'
import { groupBackupFiles } from '../../src/backup/file-names.js'
import { WalArchive } from '../../src/backup/wal-archive.js'
import { type ClusterId, logIndex } from '../../src/base/ids.js'
import { Etcd } from '../../src/server/etcd.js'
import { Entry } from '../../src/wire/raftpb.js'
import { MemoryLog } from '../api/v2/memory-log.js'
import { etcdutl } from './run-etcdutl.js'

const base = join(import.meta.dirname, '../../.tmp')
mkdirSync(base, { recursive: true })
const root = mkdtempSync(join(base, 'rollback-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))
let directory = ''
beforeEach(() => {
  directory = mkdtempSync(join(root, 'case-'))
})
const pathOf = (name: string): string => join(directory, name)
const files = () => groupBackupFiles(readdirSync(pathOf('backups')))
const forks = () => files().starts.filter(({ hasGap }) => !hasGap)

const anyPort = { listenClientUrls: ['http://127.0.0.1:0'], listenPeerUrls: ['http://127.0.0.1:0'] }
/** A location under a regular file cannot be listed. */
const UNREACHABLE = join(import.meta.filename, 'backups')

async function runMember(key: string, writes: number, backupDir: string | undefined) {
  const backups = backupDir === undefined ? {} : { backupDir }
  const etcd = await Etcd.start({ ...anyPort, dataDir: pathOf('data'), ...backups })
  for (let at = 0; at < writes; at += 1) await etcd.client().put(key, `${at}`)
  await etcd.stop()
}

test.each([
  ['an unreachable location', UNREACHABLE],
  ['an invalid location', 's3://'],
  ['backups disabled', undefined],
])('a restore omits what a rollback discarded, after a run with %s', async (_, location) => {
  const [dataDir, backupDir] = [pathOf('data'), pathOf('backups')]
  const first = await Etcd.start({ ...anyPort, dataDir, backupDir, backupInterval: '1s' })
  await vi.waitFor(() => expect(files().stores).not.toEqual([]), { timeout: 20_000 })
  await first.stop()
  cpSync(dataDir, pathOf('copy'), { recursive: true })
  await runMember('discarded', 3, backupDir)
  // The rollback of a disk keeps the inode of this file.
  renameSync(pathOf('data/member/backup-id'), pathOf('copy/member/backup-id'))
  rmSync(dataDir, { recursive: true })
  renameSync(pathOf('copy'), dataDir)
  await runMember('kept', 6, location)
  await runMember('kept', 1, backupDir)

  const restore = await etcdutl('snapshot', 'restore', backupDir, '--data-dir', pathOf('restored'))
  expect(restore.error).toBe('')
  const restored = await Etcd.start({ ...anyPort, dataDir: pathOf('restored') })
  try {
    expect(await restored.client().get('discarded')).toBeUndefined()
    expect((await restored.client().get('kept'))?.version).toBe(7)
  } finally {
    await restored.stop()
  }
})

/** A process that starts with a WAL up to `logEnd`, and applies the entries `first` to `last`. */
async function open(logEnd: number, first: number, last: number, location = pathOf('backups')) {
  await recordLogEnd(pathOf('archived'), logEnd)
  const archive = new WalArchive({
    target: new DirectoryTarget(location, 'ab1'),
    encoder: new BackupEncoder(),
    memberId: 'ab1',
    clusterId: 1n as ClusterId,
    positionPath: pathOf('archived'),
    logEnd: logIndex(logEnd),
    clock: { wallMs: () => 0, steadyMs: () => 0, machine: () => ({ boot: 'b', upMs: 0 }) },
    log: new MemoryLog(),
    metrics: new Metrics(),
  })
  for (let index = first; index <= last; index += 1)
    archive.append(Entry.create({ index: logIndex(index) }))
  return archive
}

async function run(...process: Parameters<typeof open>): Promise<string> {
  const archive = await open(...process)
  await archive.stop()
  return archive.chain
}

test.each([
  ['without a gap', 5],
  ['with a gap', 11],
])('a rollback forks the timeline after several restarts, %s', async (_, first) => {
  const chain = await run(0, 1, 4)
  cpSync(pathOf('archived'), pathOf('copy'))
  await run(4, 5, 8)
  renameSync(pathOf('copy'), pathOf('archived'))
  await run(4, 5, 9, UNREACHABLE)
  await run(9, 5, 12, UNREACHABLE)
  await run(12, first, 13)
  await run(13, 14, 15)
  expect(forks()).toMatchObject([{ parent: chain, last: 4 }])
})

test('a chain is not resumed once the WAL has ended before its position', async () => {
  const chain = await run(0, 1, 4)
  await run(3, 4, 6, UNREACHABLE)
  expect(await run(6, 4, 7)).not.toBe(chain)
})

test('restarts without the location and a lost uncommitted tail continue the chain', async () => {
  const chain = await run(0, 1, 4)
  await run(9, 5, 6, UNREACHABLE)
  await run(6, 5, 7, UNREACHABLE)
  expect(await run(7, 5, 12)).toBe(chain)
  expect(await run(12, 13, 14)).toBe(chain)
})

test('a crash between the first file of a process and its position is no rollback', async () => {
  const chain = await run(0, 1, 4)
  const archive = await open(4, 5, 6)
  await archive.begin()
  cpSync(pathOf('archived'), pathOf('copy'))
  await archive.stop()
  renameSync(pathOf('copy'), pathOf('archived'))
  expect(await run(6, 5, 8)).toBe(chain)
})

test('a snapshot from the leader is a gap, and no rollback', async () => {
  await run(0, 1, 4)
  await run(4, 21, 22, UNREACHABLE)
  await run(22, 21, 23)
  await run(23, 24, 25)
  expect(files().starts).toMatchObject([{ last: 4, hasGap: true }])
})

test('a member that cannot write its position starts, and saves snapshots', async () => {
  const [dataDir, backupDir] = [pathOf('data'), pathOf('backups')]
  await runMember('key', 1, backupDir)
  mkdirSync(pathOf('data/member/archived.tmp'))
  const etcd = await Etcd.start({ ...anyPort, dataDir, backupDir, backupInterval: '1s' })
  try {
    await vi.waitFor(() => expect(files().stores).not.toEqual([]), { timeout: 20_000 })
  } finally {
    await etcd.stop()
  }
})
