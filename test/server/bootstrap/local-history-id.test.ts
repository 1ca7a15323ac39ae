// Goal: members of one cluster never get conflicting history ids, and members of two clusters do.
// Method: logs built by hand, on the real disk.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { logIndex, requestId, term } from '../../../src/base/ids.js'
import { LoweredLog } from '../../../src/cmd/etcdutl/datadir/lower-version.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import { areDifferentHistories, UNKNOWN_HISTORY } from '../../../src/net/peer/context/history-id.js'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { LocalHistoryId } from '../../../src/server/bootstrap/local-history-id.js'
import { seal } from '../../../src/wire/raft-envelope.js'
import { ClusterVersionSetRequest, RequestHeader } from '../../../src/wire/raft-request.js'
import { type Entry, Snapshot, SnapshotMetadata } from '../../../src/wire/raftpb.js'
import { clock, MemoryLog } from '../../net/peer/cluster.js'
import { entry } from '../../net/peer/messages.js'

const BOOTSTRAP: Entry = { ...entry(1, 'member'), type: 'EntryConfChange' }
const versionRequest = (id: bigint): Uint8Array =>
  seal(
    'clusterVersionSet',
    ClusterVersionSetRequest,
    { ver: '3.7.0' },
    RequestHeader.create({ ID: requestId(id) }),
  )
const logOf = (first: string): Entry[] => [
  BOOTSTRAP,
  entry(2, '', 2),
  { ...entry(3, '', 2), data: versionRequest(BigInt(`0x${first}`)) },
  entry(4, 'later', 2),
]

function newDataDir(): string {
  const base = join(import.meta.dirname, '../../../.tmp')
  mkdirSync(base, { recursive: true })
  const dataDir = mkdtempSync(join(base, 'cluster-history-'))
  mkdirSync(join(dataDir, 'member'))
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
  return dataDir
}

interface Start {
  readonly dataDir?: string
  readonly isNew?: boolean
  readonly snapshotAt?: readonly [index: number, term: number]
  readonly stored?: readonly Entry[]
  readonly revision?: number
  readonly applied?: readonly Entry[]
}

function start({ dataDir = newDataDir(), isNew = false, snapshotAt, ...rest }: Start) {
  const metadata =
    snapshotAt &&
    SnapshotMetadata.create({ index: logIndex(snapshotAt[0]), term: term(snapshotAt[1]) })
  const snapshot = metadata && Snapshot.create({ metadata })
  const storage = new MemoryStorage()
  if (snapshot !== undefined) storage.applySnapshot(snapshot)
  storage.append(rest.stored ?? [])
  const options = { disk: nodeDisk, dataDir, clock, log: new MemoryLog() }
  const history = new LocalHistoryId({ ...options, start: { isNew, storage, snapshot } })
  history.onRestored(rest.revision ?? 1)
  for (const one of rest.applied ?? []) history.onEntryApplied(one)
  return history
}

test('two bootstraps differ by their first request, and members of one cluster agree', () => {
  const first = start({ isNew: true, applied: logOf('a') }).id
  const upgraded = start({ stored: logOf('a'), applied: logOf('a'), revision: 9 }).id
  const second = start({ isNew: true, applied: logOf('b') }).id
  expect(areDifferentHistories(first, upgraded)).toBe(false)
  expect(areDifferentHistories(first, second)).toBe(true)
  expect(areDifferentHistories(upgraded, second)).toBe(true)
})

test.each([4, 5, 6])('an export for etcd 3.%i keeps a member in its cluster', (minor) => {
  const lowered = new LoweredLog({ major: 3, minor, patch: 0, preRelease: '' })
  const stored = logOf('a')
    .slice(0, 3)
    .map((one) => lowered.entry(one))
  expect(stored[2]?.data).not.toEqual(logOf('a')[2]?.data)
  const original = start({ isNew: true, applied: logOf('a') }).id
  expect(areDifferentHistories(start({ stored, applied: stored }).id, original)).toBe(false)
})

test('a restored member differs from the original before it has applied anything', () => {
  const original = start({ isNew: true, applied: logOf('a') }).id
  const restored = start({ snapshotAt: [1, 1], revision: 50 }).id
  const applied = logOf('b').slice(1)
  const running = start({ snapshotAt: [1, 1], revision: 50, applied }).id
  expect(areDifferentHistories(restored, original)).toBe(true)
  expect(areDifferentHistories(restored, running)).toBe(false)
  expect(running.firstRequest).toBeDefined()
})

test.each<[string, Start]>([
  ['joins', { isNew: true }],
  ['restarts with an empty log', {}],
  ['starts from a later snapshot', { snapshotAt: [3, 2], applied: logOf('a').slice(3) }],
  ['has received a snapshot', { isNew: true, applied: logOf('a').slice(3) }],
])('a member that %s has an unknown history', (_, how) => {
  expect(start(how).id).toEqual(UNKNOWN_HISTORY)
})

test('the id survives a restart from a snapshot, but not the loss of the WAL', () => {
  const dataDir = newDataDir()
  const { id } = start({ dataDir, isNew: true, applied: logOf('a') })
  expect(start({ dataDir, snapshotAt: [4, 2] }).id).toEqual(id)
  start({ dataDir, isNew: true })
  expect(start({ dataDir, snapshotAt: [4, 2] }).id).toEqual(UNKNOWN_HISTORY)
})

test('a corrupt file is an unknown history', () => {
  const dataDir = newDataDir()
  writeFileSync(join(dataDir, 'member/history'), '1/9f86')
  expect(start({ dataDir, snapshotAt: [4, 2] }).id).toEqual(UNKNOWN_HISTORY)
})

test('the file of an earlier release keeps its id, and a later flipped bit is detected', () => {
  const dataDir = newDataDir()
  const path = join(dataDir, 'member/history')
  writeFileSync(path, '1/9f86d081884c7d65\n')
  expect(start({ dataDir, snapshotAt: [4, 2] }).id.firstRequest).toBe('9f86d081884c7d65')
  writeFileSync(path, readFileSync(path, 'utf8').replace('1/', '3/'))
  expect(start({ dataDir, snapshotAt: [4, 2] }).id).toEqual(UNKNOWN_HISTORY)
})
