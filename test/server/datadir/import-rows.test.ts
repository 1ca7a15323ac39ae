// Goal: a large database of etcd becomes our store by a thread, its rows are read meanwhile, and a start with them equals
// one that reads the store; without the thread, and when it fails, the store is made all the same.
// Method: the built program, as threads begin from built files only, and one database with every kind of row.
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type LeaseId, leaseId, NO_LEASE, revision, ZERO_INDEX } from '../../../src/base/ids.js'
import { ROW_KEY_BYTES, writeRevision } from '../../../src/core/mvcc/row-key.js'
import { encodeKeyValue } from '../../../src/core/mvcc/stored-key-value.js'
import { promisedVoid } from '../../../src/member/compose/promised.js'
import type { LevelEngines } from '../../../src/platform/leveldb/level-engine.js'
import { RECEIVING } from '../../../src/store/backend/engine-names.js'
import type { PreloadedRows } from '../../../src/store/backend/preloaded-rows.js'
import type { BoltEntry } from '../../../src/store/bolt/bolt-file.js'
import { planDatabase } from '../../../src/store/bolt/database-writer.js'

const dist = <Module>(path: string): Promise<Module> =>
  import(new URL(`../../../dist/${path}.js`, import.meta.url).href)
const { importEtcdDatabase } = await dist<
  typeof import('../../../src/server/datadir/import-database.js')
>('server/datadir/import-database')
const { LevelEngines: Engines } = await dist<
  typeof import('../../../src/platform/leveldb/level-engine.js')
>('platform/leveldb/level-engine')
const { nodeDisk } =
  await dist<typeof import('../../../src/platform/fs/disk.js')>('platform/fs/disk')
const { openLive } = await dist<typeof import('../../../src/member/compose/engine-lifecycle.js')>(
  'member/compose/engine-lifecycle',
)
const { Backend } =
  await dist<typeof import('../../../src/store/backend/backend.js')>('store/backend/backend')
const { MvccStore } =
  await dist<typeof import('../../../src/core/mvcc/mvcc-store.js')>('core/mvcc/mvcc-store')

const TMP = join(import.meta.dirname, '../../../.tmp')
const ROWS = 6000
const encoder = new TextEncoder()
const hashSeed = { low: 1, high: 2 }
/** With it the database is as large as those that a thread takes over. */
const value = encoder.encode('v'.repeat(3500))
const quiet = () => undefined
const log = { isDebugEnabled: false, debug: quiet, info: quiet, warn: quiet, error: quiet }
let folder = ''

beforeEach(() => {
  mkdirSync(TMP, { recursive: true })
  folder = mkdtempSync(join(TMP, 'take-over-rows-'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

/** Keys in an order of their own, some written again, some deleted, some with a lease. */
function* rows() {
  for (let main = 2; main < ROWS; main++) {
    const isTombstone = main % 7 === 0
    const row = new Uint8Array(ROW_KEY_BYTES + (isTombstone ? 1 : 0))
    writeRevision(row, 0, main, main % 3)
    if (isTombstone) row[ROW_KEY_BYTES] = 't'.charCodeAt(0)
    const key = encoder.encode(`key/${(main * 7919) % 5000}`)
    const written = {
      key,
      createRevision: revision(main),
      modRevision: revision(main),
      version: 1,
      value,
      lease: leaseId(main % 5 === 0 ? 77n : 0n),
    }
    yield { key: row, value: isTombstone ? encodeKeyValue({ key }) : encodeKeyValue(written) }
  }
}

async function databaseOf(from: () => Iterable<BoltEntry>): Promise<Buffer> {
  const planned = await planDatabase([
    { name: 'key', rows: from },
    {
      name: 'meta',
      rows: () => [{ key: encoder.encode('consistent_index'), value: Buffer.alloc(8, 1) }],
    },
  ])
  const parts = []
  for await (const part of planned.parts()) parts.push(part)
  return Buffer.concat(parts)
}
const inOrder = databaseOf(rows)
const writeDatabase = async (database = inOrder): Promise<void> =>
  writeFileSync(join(folder, 'db'), await database)

const takeOver = (engines: LevelEngines): Promise<PreloadedRows | undefined> =>
  importEtcdDatabase({ disk: nodeDisk, engines, path: join(folder, 'db'), log, hashSeed })

/** What a start sees of the store; it ends as a crash would, so that nothing is kept. */
async function startOf(
  engines: LevelEngines,
  read?: PreloadedRows,
): Promise<Record<string, unknown>> {
  const engine = await openLive(engines, ZERO_INDEX)
  const onFailure = (failure: Error) => {
    throw failure
  }
  const backend = new Backend({ engine, defer: setImmediate, onFailure })
  const leases: string[] = []
  const attachments = {
    leaseOf: () => NO_LEASE,
    attach: (lease: LeaseId, key: string) => {
      leases.push(`${key}=${lease}`)
    },
    detach: quiet,
  }
  const store = new MvccStore({ rows: backend.rows, attachments, hashSeed })
  await promisedVoid((done) => backend.restoreRows(store, done, read))
  store.finishRestore()
  const parts = store.indexParts(Number.POSITIVE_INFINITY)
  const index: Uint8Array[] = []
  for (let part = parts?.next(); part !== undefined; part = parts?.next()) {
    if (part !== 'lost') index.push(part)
  }
  const { currentRevision, liveKeyCount } = store
  const seen = {
    currentRevision,
    liveKeyCount,
    inUseBytes: backend.inUseBytes - engine.overheadBytes,
    leases: leases.sort(),
    index: createHash('sha256').update(Buffer.concat(index)).digest('hex'),
  }
  await new Promise((resolve) => engine.close(resolve))
  return seen
}

test('rows that were read on the way are those of the store', async () => {
  await writeDatabase()
  const engines = new Engines(join(folder, 'member'))
  const read = await takeOver(engines)
  expect(read).toBeDefined()
  const first = await startOf(engines, read)
  expect(first.liveKeyCount).toBeGreaterThan(3000)
  expect((first.leases as string[]).length).toBeGreaterThan(300)
  expect(await startOf(engines)).toEqual(first)
  expect(read?.take()).toBeUndefined()
})

test('with little memory there is no thread, and the store is the same', async () => {
  await writeDatabase()
  const memory = { cacheBytes: 1024 * 1024, writeBufferBytes: 1024 * 1024 }
  const engines = new Engines(join(folder, 'member'), log, undefined, memory)
  expect(await takeOver(engines)).toBeUndefined()
  expect((await startOf(engines)).liveKeyCount).toBeGreaterThan(3000)
})

test('a thread that fails says so, and the store is made without it', async () => {
  // No thread takes keys that are not in their order.
  await writeDatabase(databaseOf(() => [...rows()].reverse()))
  const warn = vi.fn()
  const engines = new Engines(join(folder, 'member'), { ...log, warn })
  expect(await takeOver(engines)).toBeUndefined()
  expect(warn.mock.calls[0]).toEqual([
    'database import thread failed; using the slower main thread',
    { path: join(folder, 'db'), error: expect.stringContaining('order') },
  ])
  expect((await startOf(engines)).liveKeyCount).toBeGreaterThan(3000)
})

test('a stop in the middle ends it, and nothing is taken for a store', async () => {
  await writeDatabase()
  const engines = new Engines(join(folder, 'member'))
  const taken = takeOver(engines)
  taken.catch(quiet)
  const receiving = join(folder, 'member', RECEIVING)
  while (!existsSync(receiving)) await new Promise((resolve) => setImmediate(resolve))
  await engines.close()
  await expect(taken).rejects.toThrow('store: closed')
  expect(readdirSync(join(folder, 'member'))).toEqual([])
})
