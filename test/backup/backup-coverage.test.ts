// Goal: the loss window shows what a restore with the configured key would get, and the member
// saves a snapshot when that is less than it wrote. Method: a simulated member whose files are
// removed or swapped, whose recipients change, or whose disk fills.
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { generateHybridIdentity, generateIdentity, identityToRecipient } from 'age-encryption'
import { expect, onTestFinished, test } from 'vitest'
import { BackupEncoder } from '../../src/backup/backup-encoder.js'
import { groupBackupFiles } from '../../src/backup/file-names.js'
import { backupProblemsOf } from '../../src/diagnosis/backup-problems.js'
import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'
import { isTotalLoss } from '../../src/diagnosis/restore-loss.js'
import { MemoryLog } from '../api/v2/memory-log.js'
import { type Encoding, encodingFor, lossSecondsOf, SimulatedCluster } from './simulated-cluster.js'

const MINUTE_MS = 60_000
const DAY_MS = 1440 * MINUTE_MS

async function setup(encoding: Encoding = encodingFor([])) {
  const base = join(import.meta.dirname, '../../.tmp')
  mkdirSync(base, { recursive: true })
  const directory = mkdtempSync(join(base, 'backup-coverage-'))
  const backupDir = join(directory, 'backups')
  const world = { directory, backupDir, nowMs: Date.parse('2026-03-01T00:00:00Z'), serial: 0 }
  const cluster = await SimulatedCluster.start(world)
  onTestFinished(() => cluster.close().then(() => rmSync(directory, { recursive: true })))
  const member = cluster.addMember(encoding, 7, DAY_MS)
  const running = () => {
    if (member.running === undefined) throw new Error('the member is down')
    return member.running
  }
  const files = () => groupBackupFiles(readdirSync(backupDir))
  /** Returns the number of snapshots after the poll. */
  const pollAfter = async (ms: number): Promise<number> => {
    world.nowMs += ms
    await running().scheduler.poll()
    return files().stores.length
  }
  const archiveWrite = async (value = 'value'): Promise<void> => {
    await cluster.write('key', value)
    await running().archive.flush()
  }
  const restartWith = async (changed: Encoding): Promise<void> => {
    member.encoding = changed
    cluster.restart(member, 2)
    await running().scheduler.checkLocation()
  }
  const pathOf = (file: { readonly name: string } | undefined) => join(backupDir, file?.name ?? '')
  const lossSeconds = () => lossSecondsOf(member)
  const problems = async () => backupProblemsOf(new MemberMetrics(await running().metrics.text()))
  await pollAfter(0)
  return {
    world,
    cluster,
    problems,
    member,
    files,
    pathOf,
    pollAfter,
    archiveWrite,
    restartWith,
    lossSeconds,
  }
}

async function newEncoding(): Promise<Encoding> {
  const encoding = encodingFor([await identityToRecipient(await generateIdentity())])
  onTestFinished(() => encoding.encoder.close())
  return encoding
}

test('a change of recipients makes all backups unusable until the next poll', async () => {
  const [first, second] = [await newEncoding(), await newEncoding()]
  const { pollAfter, archiveWrite, restartWith, lossSeconds } = await setup(first)
  await restartWith(first)
  expect([await lossSeconds(), await pollAfter(1)]).toEqual([0, 1])
  for (const [at, encoding] of [second, encodingFor([]), first].entries()) {
    await restartWith(encoding)
    expect(isTotalLoss(await lossSeconds())).toBe(true)
    expect([await pollAfter(1), await pollAfter(1), await lossSeconds()]).toEqual([
      at + 2,
      at + 2,
      0,
    ])
  }
  // The archive now has a file for the second key, although the snapshot is for the first.
  await restartWith(second)
  await archiveWrite()
  await restartWith(first)
  expect(isTotalLoss(await lossSeconds())).toBe(true)
  expect(await pollAfter(1)).toBe(5)
})

test('a snapshot file with other contents is noticed without the key, and replaced', async () => {
  const { files, pathOf, pollAfter, archiveWrite, lossSeconds } = await setup(await newEncoding())
  await archiveWrite()
  await pollAfter(DAY_MS)
  copyFileSync(pathOf(files().stores[0]), pathOf(files().stores[1]))
  expect(await pollAfter(MINUTE_MS)).toBe(2)
  expect(isTotalLoss(await lossSeconds())).toBe(true)
  expect([await pollAfter(4 * MINUTE_MS), await lossSeconds()]).toEqual([3, 0])
})

test('a missing WAL archive file opens the loss window, and costs one snapshot per interval', async () => {
  const { files, pathOf, pollAfter, archiveWrite, lossSeconds } = await setup()
  const loseFile = async (): Promise<void> => {
    await archiveWrite()
    const lost = pathOf(files().logs.at(-1))
    await archiveWrite()
    rmSync(lost)
  }
  await loseFile()
  expect([await pollAfter(MINUTE_MS), await lossSeconds()]).toEqual([1, 60])
  expect([await pollAfter(4 * MINUTE_MS), await lossSeconds()]).toEqual([2, 0])
  await loseFile()
  expect([await pollAfter(60 * MINUTE_MS), await lossSeconds()]).toEqual([2, 3600])
})

test('the oldest backup makes space for the WAL archive', async () => {
  const { world, member, files, pollAfter, archiveWrite, lossSeconds } = await setup()
  await archiveWrite('x'.repeat(50_000))
  for (let count = 0; count < 3; count += 1) await pollAfter(DAY_MS)
  const [, ...newer] = files().stores
  member.target.capacityBytes = member.target.usedBytes
  await archiveWrite()
  world.nowMs += 5000
  expect(await lossSeconds()).toBe(5)
  await pollAfter(0)
  expect([files().stores, await lossSeconds()]).toEqual([newer, 0])
})

test('a location that rejects writes is reported until it works, also if no snapshot is due', async () => {
  const { member, problems, pollAfter, archiveWrite, restartWith } = await setup()
  member.target.capacityBytes = 0
  await restartWith(member.encoding)
  await archiveWrite()
  await pollAfter(MINUTE_MS)
  expect(await problems()).toEqual(['snapshots are failing', 'the WAL archive is failing'])
  member.target.capacityBytes = Number.POSITIVE_INFINITY
  await archiveWrite()
  expect([await pollAfter(5 * MINUTE_MS), await problems()]).toEqual([1, []])
  member.target.capacityBytes = 0
  await pollAfter(DAY_MS)
  expect(await problems()).toEqual(['snapshots are failing'])
})

test('files that stay unwritten become overdue, but downtime does not count', async () => {
  const { world, cluster, member, problems, restartWith } = await setup()
  await cluster.write('key', 'value')
  world.nowMs += 2 * MINUTE_MS
  expect(await problems()).toEqual([])
  world.nowMs += DAY_MS
  expect(await problems()).toEqual(['the WAL archive is overdue'])
  world.nowMs += 60 * MINUTE_MS
  expect(await problems()).toContain('a snapshot is overdue')
  await restartWith(member.encoding)
  expect(await problems()).toEqual([])
})

test('denied deletions are attempted for a bounded number of files', async () => {
  const { member, files, pollAfter, archiveWrite } = await setup()
  member.target.deniesDeletions = true
  for (let count = 0; count < 30; count += 1) await archiveWrite()
  for (let count = 0; count < 7; count += 1) await pollAfter(DAY_MS)
  // One snapshot, its position, and ten of the WAL archive files.
  expect([files().stores.length, member.target.deletionAttempts]).toEqual([8, 12])
  member.target.deniesDeletions = false
  expect([await pollAfter(DAY_MS), files().logs.length]).toEqual([7, 1])
})

test('a post-quantum recipient causes a warning only together with a classic one', async () => {
  const classic = await identityToRecipient(await generateIdentity())
  const postQuantum = await identityToRecipient(await generateHybridIdentity())
  const warningsFor = async (...recipients: readonly string[]) => {
    const [encoder, log] = [new BackupEncoder({ isCompressed: false, recipients }), new MemoryLog()]
    await encoder.checkRecipients(log).finally(() => encoder.close())
    return log.lines.map(({ message }) => message)
  }
  expect(await warningsFor(postQuantum)).toEqual([])
  expect(await warningsFor(postQuantum, classic)).toEqual([
    expect.stringContaining('not post-quantum secure'),
  ])
})
