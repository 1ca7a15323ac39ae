// Goal: retention keeps exactly the files that the retained backups need. Method: lists of file
// names.
import { expect, test } from 'vitest'
import {
  groupBackupFiles,
  logName,
  parseBackupName,
  positionName,
  startName,
  storeName,
} from '../../src/backup/file-names.js'
import { expiredFiles } from '../../src/backup/retention.js'

const member = 'ab1'
const HOUR_MS = 3_600_000
const START_MS = Date.parse('2026-03-01T12:00:00.250Z')
const nowMs = START_MS + 9 * HOUR_MS
const [old, current] = ['0000000a', '0000000b']
const store = (hour: number) => storeName(member, START_MS + hour * HOUR_MS)
const place = (hour: number, chain: string, index: number) =>
  positionName({
    member,
    timeMs: START_MS + hour * HOUR_MS,
    chain,
    index,
    revision: index - 3,
    setMs: 0,
  })
const log = (chain: string, first: number, last: number) =>
  logName({ member, chain, first, last, setMs: 0 })

test('backup file names round-trip their kind, time and position', () => {
  expect(store(0)).toBe('etcd-ab1-20260301T120000.250Z.db')
  expect(parseBackupName(store(0))).toMatchObject({ kind: 'store', member, timeMs: START_MS })
  expect(place(0, old, 9)).toBe('etcd-ab1-20260301T120000.250Z-0000000a-9-6.snap')
  expect(parseBackupName(place(0, old, 9))).toMatchObject({
    kind: 'position',
    timeMs: START_MS,
    chain: old,
    index: 9,
    revision: 6,
  })
  expect(parseBackupName(log(old, 9, 12))).toMatchObject({ kind: 'log', first: 9, last: 12 })
  for (const setMs of [-3_600_000, 7]) {
    const at = { member, chain: old, first: 9, last: 12, setMs }
    expect(parseBackupName(logName(at))).toMatchObject(at)
    const saved = { member, chain: old, timeMs: START_MS, index: 9, revision: 6, setMs }
    expect(parseBackupName(positionName(saved))).toMatchObject(saved)
  }
  const begun = { member, chain: current, parent: old, last: 12, hasGap: true }
  expect(parseBackupName(startName(begun))).toMatchObject(begun)
  for (const other of ['notes', `${store(0)}.part`, 'etcd-ab1-1.db']) {
    expect(parseBackupName(other)).toBeUndefined()
  }
})

test('WAL archive files expire with the oldest full backup that needs them', () => {
  const kept = [
    ...[store(1), place(1, old, 20), log(old, 18, 22), log(old, 23, 30)],
    ...[store(2), place(2, current, 50), log(current, 51, 60)],
  ]
  const gone = [
    ...[store(0), place(0, old, 10), log(old, 11, 17), log(old, 15, 20)],
    // An unfinished full backup, and a chain that belongs to no full backup.
    ...[place(1.5, current, 45), log('0000000c', 1, 99), log(current, 40, 50)],
  ]
  const found = expiredFiles(groupBackupFiles([...kept, ...gone]), {
    member,
    retention: 2,
    chain: current,
    nowMs,
  })
  expect([...found].sort()).toEqual([...gone].sort())
})

test('a new chain keeps its WAL archive until it has a full backup', () => {
  const names = [store(0), place(0, old, 10), log(current, 40, 50)]
  expect(
    expiredFiles(groupBackupFiles(names), { member, retention: 1, chain: current, nowMs }),
  ).toEqual([])
})

test('the newest WAL archive file of a chain is kept, even if all full backups cover it', () => {
  const names = [store(0), place(0, old, 10), log(old, 3, 5), log(old, 6, 10)]
  const found = expiredFiles(groupBackupFiles(names), { member, retention: 1, chain: old, nowMs })
  expect(found).toEqual([log(old, 3, 5)])
})

test('the WAL archive before a new chain is kept while a full backup needs both', () => {
  const start = startName({ member, chain: current, parent: old, last: 12, hasGap: false })
  const names = [store(0), place(0, old, 10), log(old, 11, 12), start, log(current, 13, 20)]
  expect(
    expiredFiles(groupBackupFiles(names), { member, retention: 1, chain: undefined, nowMs }),
  ).toEqual([])
  const later = [...names, store(1), place(1, current, 20), log(current, 21, 22)]
  const found = expiredFiles(groupBackupFiles(later), {
    member,
    retention: 1,
    chain: current,
    nowMs,
  })
  expect([...found].sort()).toEqual(
    [store(0), place(0, old, 10), log(old, 11, 12), log(current, 13, 20)].sort(),
  )
})

test('the WAL archive of a copied data directory is kept while its base backup is retained', () => {
  const other = 'ab1.00000002'
  const start = startName({ member: other, chain: current, parent: old, last: 12, hasGap: false })
  const name = (first: number, last: number) =>
    logName({ member: other, chain: current, first, last, setMs: 0 })
  const saved = (hour: number, index: number) => [
    storeName(other, START_MS + hour * HOUR_MS),
    positionName({
      member: other,
      timeMs: START_MS + hour * HOUR_MS,
      chain: current,
      index,
      revision: index - 3,
      setMs: 0,
    }),
  ]
  const names = [store(0), place(0, old, 10), log(old, 11, 12), start, name(13, 15), name(16, 30)]
  const options = { member: other, retention: 2, chain: current, nowMs }
  expect(expiredFiles(groupBackupFiles([...names, ...saved(1, 16)]), options)).toEqual([])
  const later = [...names, ...saved(1, 16), ...saved(2, 20)]
  expect(expiredFiles(groupBackupFiles(later), options)).toEqual([name(13, 15)])
})

test('the start files from a fork to a later chain are kept while the abandoned branch is', () => {
  const [fork, skipped] = ['0000000c', '0000000d']
  const start = (chain: string, parent: string, hasGap: boolean) =>
    startName({ member, chain, parent, last: 12, hasGap })
  const links = [start(fork, old, false), start(skipped, fork, true)]
  const abandoned = [store(0), place(0, old, 10), log(old, 11, 20)]
  const latest = [start(current, skipped, true), store(1), place(1, current, 40)]
  const files = groupBackupFiles([...abandoned, ...links, ...latest])
  const expired = (retention: number) =>
    expiredFiles(files, { member, retention, chain: current, nowMs }).toSorted()
  expect(expired(2)).toEqual([])
  expect(expired(1)).toEqual([...abandoned, ...links].sort())
})

test('the entries after gaps, which can bridge the gap of another member, expire with the snapshot before them', () => {
  const [empty, between] = ['0000000c', '0000000d']
  const gap = (chain: string, parent: string, last: number) =>
    startName({ member, chain, parent, last, hasGap: true })
  const oldest = [store(0), place(0, old, 10), log(old, 11, 20)]
  const bridges = [
    ...[gap(empty, old, 20), gap(between, empty, 30)],
    ...[log(between, 41, 45), log(between, 46, 50), log(current, 61, 70)],
  ]
  const newest = [gap(current, between, 50), store(1), place(1, current, 70), log(current, 71, 80)]
  const files = groupBackupFiles([...oldest, ...bridges, ...newest])
  const expired = (retention: number) =>
    expiredFiles(files, { member, retention, chain: current, nowMs }).toSorted()
  expect(expired(2)).toEqual([])
  expect(expired(1)).toEqual([...oldest, ...bridges].sort())
})
