// Goal: the archived WAL is a single history, even after the data directory was rolled back.
// Method: the archive alone, reopened with an earlier position.
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { Metrics } from '../../src/api/ops/metrics.js'
import { BackupEncoder } from '../../src/backup/backup-encoder.js'
import type { BackupTarget } from '../../src/backup/backup-target.js'
import { DirectoryTarget } from '../../src/backup/directory-target.js'
import { groupBackupFiles } from '../../src/backup/file-names.js'
import { WalArchive } from '../../src/backup/wal-archive.js'
import { type ClusterId, logIndex } from '../../src/base/ids.js'
import { Entry } from '../../src/wire/raftpb.js'
import { MemoryLog } from '../api/v2/memory-log.js'

const base = join(import.meta.dirname, '../../.tmp')
mkdirSync(base, { recursive: true })
const directory = mkdtempSync(join(base, 'log-archive-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))
const [saved, positionPath] = [join(directory, 'saved'), join(directory, 'archived')]

const clock = { wallMs: () => 0, steadyMs: () => 0, machine: () => ({ boot: 'b', upMs: 0 }) }

/** Archives these entries in a separate run. */
async function run(logEnd: number, first: number, last: number) {
  const archive = new WalArchive({
    target: new DirectoryTarget(saved, 'ab1'),
    encoder: new BackupEncoder(),
    memberId: 'ab1',
    clusterId: 1n as ClusterId,
    positionPath,
    logEnd: logIndex(logEnd),
    clock,
    log: new MemoryLog(),
    metrics: new Metrics(),
  })
  for (let index = first; index <= last; index += 1) {
    archive.append(Entry.create({ index: logIndex(index) }))
  }
  await archive.stop()
  return archive.chain
}

test('a chain continues across a restart, but not from a rolled-back state', async () => {
  const chain = await run(0, 1, 4)
  copyFileSync(positionPath, `${positionPath}.old`)
  expect(await run(4, 5, 6)).toBe(chain)
  copyFileSync(`${positionPath}.old`, positionPath)
  const other = await run(5, 5, 7)
  expect(other).not.toBe(chain)
  const { logs, starts } = groupBackupFiles(readdirSync(saved))
  expect(logs.map((log) => [log.chain, log.first, log.last])).toEqual([
    ...[
      [chain, 1, 4],
      [chain, 5, 6],
      [other, 5, 7],
    ],
  ])
  expect(starts).toMatchObject([{ chain: other, parent: chain, last: 4, hasGap: false }])
  // --force-new-cluster discards entries that were archived.
  copyFileSync(`${positionPath}.old`, positionPath)
  expect(await run(3, 4, 5)).not.toBe(chain)
})

test('a chain continues after a crash between writing a file and recording it', async () => {
  const chain = await run(0, 1, 4)
  copyFileSync(positionPath, `${positionPath}.old`)
  await run(4, 5, 6)
  copyFileSync(`${positionPath}.old`, positionPath)
  expect(await run(6, 5, 8)).toBe(chain)
  const { logs } = groupBackupFiles(readdirSync(saved))
  expect(logs.filter((log) => log.chain === chain).map(({ first, last }) => [first, last])).toEqual(
    [
      ...[
        [1, 4],
        [5, 6],
        [5, 8],
      ],
    ],
  )
})

test('a chain ends once another directory has continued from it', async () => {
  const [target, position] = [join(directory, 'forked'), join(directory, 'forked-position')]
  const archive = async (owner: string, positionFile: string, first: number, last: number) => {
    const one = new WalArchive({
      target: new DirectoryTarget(target, owner),
      encoder: new BackupEncoder(),
      memberId: owner,
      clusterId: 1n as ClusterId,
      positionPath: positionFile,
      logEnd: logIndex(first - 1),
      clock,
      log: new MemoryLog(),
      metrics: new Metrics(),
    })
    for (let index = first; index <= last; index += 1)
      one.append(Entry.create({ index: logIndex(index) }))
    await one.stop()
    return one.chain
  }
  const chain = await archive('ab1.11111111', position, 1, 4)
  copyFileSync(position, `${position}.copy`)
  const copy = await archive('ab1.22222222', `${position}.copy`, 5, 9)
  const real = await archive('ab1.11111111', position, 5, 7)
  expect(new Set([chain, copy, real]).size).toBe(3)
  const { starts } = groupBackupFiles(readdirSync(target))
  expect(starts.map((start) => [start.chain, start.parent, start.last]).sort()).toEqual(
    [copy, real].map((id) => [id, chain, 4]).sort(),
  )
})

test('entries that wait for a slow target are merged into one file', async () => {
  const names: string[] = []
  let goOn = (): void => undefined
  const slow = new Promise<void>((resolve) => {
    goOn = resolve
  })
  const target: BackupTarget = {
    displayName: 'slow',
    list: async () => [],
    sizes: async () => new Map(),
    close: () => undefined,
    tail: async () => Buffer.alloc(0),
    freeBytes: async () => undefined,
    bytesFreedBy: async () => 0,
    remove: async () => undefined,
    read: () => (async function* () {})(),
    write: async (name) => {
      await slow
      return names.push(name)
    },
  }
  const archive = new WalArchive({
    target,
    encoder: new BackupEncoder(),
    memberId: 'ab1',
    clusterId: 1n as ClusterId,
    positionPath: `${positionPath}.slow`,
    logEnd: logIndex(0),
    clock,
    log: new MemoryLog(),
    metrics: new Metrics(),
  })
  for (let index = 1; index <= 9; index += 1) {
    archive.append(Entry.create({ index: logIndex(index) }))
    void archive.flush()
  }
  goOn()
  await archive.stop()
  const { logs } = groupBackupFiles(names)
  expect(logs.map(({ first, last }) => [first, last])).toEqual([
    [1, 1],
    [2, 9],
  ])
})

test('a shutdown that cannot write the last entries logs their range', async () => {
  const target = new DirectoryTarget(join(directory, 'failing'), 'ab1')
  target.write = () => Promise.reject(new Error('unreachable'))
  const log = new MemoryLog()
  const archive = new WalArchive({
    target,
    encoder: new BackupEncoder(),
    memberId: 'ab1',
    clusterId: 1n as ClusterId,
    positionPath: `${positionPath}.failing`,
    logEnd: logIndex(0),
    clock,
    log,
    metrics: new Metrics(),
  })
  for (const index of [4, 5, 6]) archive.append(Entry.create({ index: logIndex(index) }))
  await archive.stop()
  expect(log.lines.at(-1)).toMatchObject({
    message: 'the WAL archive lacks the last entries at shutdown',
    fields: { 'first-entry': 4, 'last-entry': 6 },
  })
})
