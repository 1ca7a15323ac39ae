// Goal: a restore writes what its preview shows, never overwrites a later write, and reports the
// truth after any interruption. Method: a store in memory whose transactions can be disturbed.
import { expect, test } from 'vitest'
import { rangeOfKey } from '../../src/key-restore/key-store.js'
import { isLockKey } from '../../src/key-restore/lock-key.js'
import { planRestore, type RestoreRequest } from '../../src/key-restore/plan.js'
import { failedCount, type RestoreReport } from '../../src/key-restore/report.js'
import {
  previewRestore,
  type RestoreInterrupted,
  runRestore,
} from '../../src/key-restore/restore.js'
import { historyAt } from '../../src/key-restore/scan.js'
import { planUndo, spansOf } from '../../src/key-restore/undo.js'
import { FakeStore, NO_RESPONSE } from './fake-store.js'

const EXACT = { revertsChanged: true, deletesNewer: true }

const countsOf = ({ outcomes }: RestoreReport) =>
  Object.fromEntries(
    Object.entries(outcomes).flatMap(([name, { count }]) => (count === 0 ? [] : [[name, count]])),
  )

/** A store whose keys `a/1000` and up were written, with `more`, and then deleted. */
function afterDeletion(count: number, more: (store: FakeStore) => void = () => undefined) {
  const store = new FakeStore()
  for (let at = 0; at < count; at++) store.set(`a/${1000 + at}`, `old ${at}`)
  more(store)
  const before = store.all()
  const source = historyAt(store, store.revision)
  for (const key of Object.keys(before)) store.set(key, undefined)
  const defaults = { range: { key: 'a/', end: 'a0' }, revertsChanged: false, deletesNewer: false }
  const plan = (request: Partial<RestoreRequest> = {}) =>
    planRestore(store, { ...defaults, source, ...request })
  return { store, before, plan }
}

const interruption = (run: Promise<unknown>): Promise<RestoreInterrupted> =>
  run.then(
    () => expect.unreachable(),
    (error: RestoreInterrupted) => error,
  )

test('by default only missing keys are written, and an exact restore reverts the rest', async () => {
  const { store, before, plan } = afterDeletion(300)
  const later = { 'a/1001': 'later', 'a/1100x': 'newer', b: 'outside' }
  for (const [key, value] of Object.entries({ ...later, 'a/1002': 'old 2' })) store.set(key, value)
  const missing = await plan()
  const preview = await previewRestore(missing)
  expect(countsOf(preview)).toEqual({ recreated: 298, unchanged: 1, keptChanged: 1, keptNewer: 1 })
  expect(preview.outcomes.recreated.samples.join()).toBe('a/1000,a/1003,a/1004,a/1005,a/1006')
  expect(preview).toMatchObject({ examined: 300, total: 300 })
  expect(await runRestore(missing)).toEqual({ ...preview, revisions: [606, 607, 608] })
  expect(store.all()).toEqual({ ...before, ...later })
  const report = await runRestore(await plan(EXACT))
  expect(countsOf(report)).toEqual({ reverted: 1, deleted: 1, unchanged: 299 })
  expect(store.all()).toEqual({ ...before, b: 'outside' })
})

test('the scope can be one key, or the keys that a search finds', async () => {
  const { store, plan } = afterDeletion(3, (old) => old.set('a/1000\0', 'neighbour'))
  await runRestore(await plan({ range: rangeOfKey('a/1000') }))
  await runRestore(await plan({ includes: ({ value }) => value === 'old 2' }))
  expect(store.all()).toEqual({ 'a/1000': 'old 0', 'a/1002': 'old 2' })
})

test('writes after the plan are kept, and affect only their own keys', async () => {
  const { store, plan } = afterDeletion(4)
  for (const key of ['a/1001', 'a/1002', 'a/new']) store.set(key, 'bad')
  const exact = await plan(EXACT)
  const theirs = { 'a/1000': 'theirs', 'a/1001': 'theirs', 'a/new': 'theirs', 'a/newest': 'theirs' }
  for (const [key, value] of Object.entries(theirs)) store.set(key, value)
  const report = await runRestore(exact)
  expect(countsOf(report)).toEqual({ recreated: 1, reverted: 1, conflict: 3 })
  expect(failedCount(report)).toBe(3)
  expect(store.all()).toEqual({ ...theirs, 'a/1002': 'old 2', 'a/1003': 'old 3' })
})

test('a key gets its old lease or is skipped, and locks are left alone', async () => {
  const leases = { 'a/alive': 1n, 'a/expired': 2n, 'a/expiring': 3n, 'a/shared': 4n, 'a/l/1a': 26n }
  const { store, plan } = afterDeletion(1, (old) => {
    for (const [key, lease] of Object.entries(leases)) old.set(key, 'x', lease)
  })
  store.set('a/l/1b', 'the current holder', 27n)
  store.expiredLeases.add(2n)
  store.foreignLeases.add(4n)
  store.beforeCommit = () => store.expiredLeases.add(3n)
  const report = await runRestore(await plan(EXACT))
  expect(countsOf(report)).toEqual({ recreated: 2, leaseExpired: 2, lock: 2, denied: 1 })
  expect(Object.keys(store.all())).toEqual(['a/1000', 'a/alive', 'a/l/1b'])
  expect(store.entry('a/alive')?.lease).toBe(1n)
})

test.each([
  ['l/694d77aa9e38260f', 0x694d77aa9e38260fn, true],
  ['l/094d77aa9e38260f', 0x94d77aa9e38260fn, true],
  ['l/-1f', -31n, true],
  ['l/7587860048925174287', 7587860048925174287n, true],
  ['l/1f', 30n, false],
  ['l/x1f', 31n, false],
  ['l/0', 0n, false],
])('%s with lease %s is a lock key: %s', (key, lease, expected) => {
  expect(isLockKey({ key, lease })).toBe(expected)
})

test("requests adapt to the member's limits, and a key that cannot fit is named", async () => {
  const { store, before, plan } = afterDeletion(200, (old) => {
    for (let at = 0; at < 30; at++) old.set(`a/large${at}`, 'x'.repeat(900))
    old.set('a/too-large', 'x'.repeat(1001))
  })
  store.operationsMax = 10
  store.bytesMax = 1000
  const report = await runRestore(await plan())
  expect(countsOf(report)).toEqual({ recreated: 230, tooLarge: 1 })
  expect(store.all()).toEqual({ ...before, 'a/too-large': undefined })
})

test('after a lost response, the same plan finishes the job and reports all keys', async () => {
  const { store, before, plan } = afterDeletion(1000)
  const undo = await plan()
  let commits = 0
  store.afterCommit = () => {
    if (++commits === 2) throw new Error(NO_RESPONSE)
  }
  const { report } = await interruption(runRestore(undo))
  expect(report.inDoubt).toBe(128)
  expect(report.outcomes.recreated.count + 128).toBe(Object.keys(store.all()).length)
  expect(countsOf(await runRestore(undo))).toEqual({ recreated: 1000 })
  expect(store.all()).toEqual(before)
})

test('a cancelled restore reports exactly the keys that it wrote', async () => {
  const { store, plan } = afterDeletion(1000)
  const cancel = new AbortController()
  store.beforeCommit = () => cancel.abort('cancelled')
  const { report, cause } = await interruption(runRestore(await plan(), cancel))
  expect([cause, report.inDoubt]).toEqual(['cancelled', 0])
  expect(report.outcomes.recreated.count).toBe(Object.keys(store.all()).length)
  expect(report.outcomes.recreated.count).toBeLessThan(1000)
})

test('a compaction stops a restore from the history, but not one from another source', async () => {
  const { store, before, plan } = afterDeletion(3000)
  store.afterCommit = () => {
    store.compactedRevision = store.revision
  }
  const { cause } = await interruption(runRestore(await plan()))
  expect(store.kindOf(cause)).toBe('compacted')
  for (const key of Object.keys(before)) store.set(key, 'bad')
  const backup = new FakeStore()
  for (const [key, value] of Object.entries(before)) backup.set(key, value)
  const fromBackup = await plan({ ...EXACT, source: historyAt(backup, backup.revision) })
  store.beforeCommit = () => store.set('a/1999', 'theirs')
  expect(countsOf(await runRestore(fromBackup))).toEqual({ reverted: 2999, conflict: 1 })
  expect(store.all()).toEqual({ ...before, 'a/1999': 'theirs' })
})

test('a write after the plan is kept even if a compaction has removed the base revision', async () => {
  const { store, before, plan } = afterDeletion(2)
  const backup = new FakeStore()
  for (const [key, value] of Object.entries(before)) backup.set(key, value)
  const fromBackup = await plan({ ...EXACT, source: historyAt(backup, backup.revision) })
  const theirs = { 'a/1000': 'theirs', 'a/new': 'theirs' }
  for (const [key, value] of Object.entries(theirs)) store.set(key, value)
  store.compactedRevision = store.revision
  expect(countsOf(await runRestore(fromBackup))).toEqual({ recreated: 1, conflict: 2 })
  expect(store.all()).toEqual({ ...before, ...theirs })
})

const rateLimit = (rate: number): string =>
  `etcdserver: tenant a has reached its limit of ${rate} writes per second`

test.each([
  [rateLimit(500), 1],
  [rateLimit(5), 2],
  ['unexpected HTTP status code received from server: 413; transport', 2],
])('a transaction is retried or split after "%s"', async (message, transactions) => {
  const { store, before, plan } = afterDeletion(10)
  const { revision } = store
  store.beforeCommit = () => {
    store.beforeCommit = () => undefined
    throw new Error(message)
  }
  await runRestore(await plan())
  expect([store.all(), store.revision - revision]).toEqual([before, transactions])
})

test('a throttled restore can be cancelled', async () => {
  const { store, plan } = afterDeletion(1)
  const cancel = new AbortController()
  store.beforeCommit = () => {
    cancel.abort()
    throw new Error(rateLimit(1))
  }
  const { report } = await interruption(runRestore(await plan(), { signal: cancel.signal }))
  expect([countsOf(report), report.inDoubt]).toEqual([{}, 0])
})

test('a key that currently has a lease is neither reverted nor deleted', async () => {
  const { store, plan } = afterDeletion(1)
  for (const key of ['a/1000', 'a/lock']) store.set(key, 'held', 7n)
  expect(countsOf(await runRestore(await plan(EXACT)))).toEqual({ leased: 2 })
  expect(store.all()).toEqual({ 'a/1000': 'held', 'a/lock': 'held' })
})

test('a transaction that fails for space may have been applied', async () => {
  const { store, plan } = afterDeletion(3)
  store.afterCommit = () => {
    throw new Error('etcdserver: mvcc: database space exceeded')
  }
  expect((await interruption(runRestore(await plan()))).report.inDoubt).toBe(3)
})

test('a report has all keys of the listed outcomes', async () => {
  const { before, plan } = afterDeletion(20)
  const { outcomes } = await previewRestore(await plan(), { listed: ['recreated'] })
  expect(outcomes.recreated.samples).toEqual(Object.keys(before))
})

const undoOf = (store: FakeStore, revisions: readonly number[]) =>
  planUndo(store, {
    range: { key: '\0', end: '\0' },
    revisions: spansOf(revisions),
    events: (span) => store.events(span),
  })

test('an undo reverts the keys of its revisions, unless another revision touched them', async () => {
  const store = new FakeStore()
  for (const key of ['between', 'deleted', 'finished', 'job', 'later', 'twice'])
    store.set(key, 'old')
  const revisions: number[] = []
  const mistake = (key: string, value: string | undefined): void => {
    store.set(key, value)
    revisions.push(store.revision)
  }
  mistake('twice', 'bad')
  store.set('between', 'theirs')
  store.set('finished', undefined)
  for (const key of ['between', 'created', 'later', 'twice']) mistake(key, 'worse')
  for (const key of ['deleted', 'job']) mistake(key, undefined)
  store.set('later', 'worse')
  store.set('job', 'queued again')
  store.set('job', undefined)
  store.set('new', 'theirs')
  const plan = (await undoOf(store, revisions)) ?? expect.unreachable()
  const report = await runRestore(plan)
  expect(countsOf(report)).toEqual({ recreated: 1, reverted: 1, deleted: 1, keptChanged: 3 })
  const kept = { between: 'worse', later: 'worse', new: 'theirs' }
  expect(store.all()).toEqual({ ...kept, deleted: 'old', twice: 'old' })

  const again = (await undoOf(store, revisions)) ?? expect.unreachable()
  expect(countsOf(await runRestore(again))).toEqual({ unchanged: 2, keptChanged: 3 })
  await runRestore((await undoOf(store, report.revisions)) ?? expect.unreachable())
  expect(store.all()).toEqual({ ...kept, created: 'worse', twice: 'worse' })
  expect(await undoOf(store, [1])).toBeUndefined()
})
