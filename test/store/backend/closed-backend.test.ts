// Goal: work that resumes after a snapshot installation or a shutdown has closed the backend fails with a retryable
// error. It never touches the closed engine, which would end the process, and never gives a partial result as complete.
// Method: LevelDB itself; each kind of read begins, or continues, while the backend closes and after it has closed.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { RangeCursor } from '../../../src/core/mvcc/range/range-cursor.js'
import { ReadOnlyTxn } from '../../../src/core/mvcc/txn/read-only-txn.js'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import { promised } from '../../../src/store/backend/promised.js'
import type { StoreSnapshot } from '../../../src/store/backend/snapshot-stream.js'
import { Compare, TxnRequest } from '../../../src/wire/rpc.js'
import { bytes, closed, type Fixture, openFixture, put } from './store-fixture.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
const ROWS = 1200
const ALL = { key: 'k', end: 'l' }
const STOPPED = { code: 'STOPPED' }
let directory: string
let fixture: Fixture

beforeEach(async () => {
  mkdirSync(TMP, { recursive: true })
  directory = mkdtempSync(join(TMP, 'closed-backend-'))
  const engines = new LevelEngines(directory)
  const first = await openFixture({ engines })
  for (let count = 0; count < ROWS; count++) put(first.store, `key${count}`, 'v'.repeat(100))
  await closed(first.backend)
  // No row is in memory.
  fixture = await openFixture({ engines, cacheBytesMax: 0 })
})
afterEach(async () => {
  await closed(fixture.backend)
  rmSync(directory, { recursive: true, force: true })
})

const outcomeOf = (begin: (done: (outcome: unknown) => void) => void): Promise<unknown> =>
  new Promise((resolve) => begin(resolve))

describe.each([
  'is closing',
  'has closed',
  'has discarded its rows',
])('when the backend %s', (state) => {
  async function close(): Promise<void> {
    const closing = closed(fixture.backend)
    if (state !== 'is closing') await closing
    if (state === 'has discarded its rows') fixture.backend.discardRows()
  }

  test('an open range cursor fails', async () => {
    const cursor = fixture.store.openRange(ALL)
    if (!(cursor instanceof RangeCursor)) throw new Error(cursor.code)
    expect(await outcomeOf((done) => cursor.next(10, done))).toHaveProperty('kvs.length', 10)
    await close()
    expect(await outcomeOf((done) => cursor.next(10, done))).toMatchObject(STOPPED)
  })

  test('the MVCC store rejects every read', async () => {
    await close()
    const { store } = fixture
    const compare = [Compare.create({ key: bytes('key1') })]
    const outcomes = [
      store.range(ALL),
      store.keysPage(ALL, 1000),
      store.openRange(ALL),
      store.hashKv(0, () => undefined),
      new ReadOnlyTxn(store, TxnRequest.create({ compare })).step(),
      await outcomeOf((done) => store.eventsSince({ from: 2, to: 9, revisionsMax: 9 }, done)),
    ]
    for (const outcome of outcomes) expect(outcome).toMatchObject(STOPPED)
  })

  test('backups, snapshots, hashes and defragmentation do not start', async () => {
    await close()
    const { backend } = fixture
    const failures = [
      await outcomeOf((done) => backend.whole.openSnapshot(done, undefined, 'etcd')),
      await outcomeOf((done) => backend.whole.openSnapshot(done)),
      await outcomeOf((done) => backend.whole.openDatabaseFile(done)),
      await outcomeOf((done) => backend.defragment(done)),
      backend.whole.hash(() => undefined),
    ]
    for (const failure of failures) expect(failure).toMatchObject(STOPPED)
  })
})

test.each([
  'segments',
  'etcd',
] as const)('a snapshot in %s form is never truncated', async (form) => {
  const { backend } = fixture
  const open = (): Promise<StoreSnapshot> =>
    promised((done) => backend.whole.openSnapshot(done, undefined, form))
  const sizeOf = async ({ body }: StoreSnapshot): Promise<number> => {
    let size = 0
    try {
      for (let chunk = await body.next(); chunk; chunk = await body.next()) size += chunk.length
    } finally {
      body.close()
    }
    return size
  }
  const complete = await sizeOf(await open())
  const [reading, waiting] = [await open(), await open()]
  const during = sizeOf(reading).catch(() => 'failed')
  await closed(backend)
  expect([complete, 'failed']).toContain(await during)
  expect([complete, 'failed']).toContain(await sizeOf(waiting).catch(() => 'failed'))
})

test('closing does not wait for the hashes of queued compactions', async () => {
  const { backend, store } = fixture
  for (const revision of [10, 20, 30]) store.compact(revision)
  await closed(backend)
  expect(store.compactionHashes().map(({ revision }) => revision)).toEqual([10])
})
