// Goal: a running member never copies or rewrites a corrupt LevelDB table. Method: a backend on a real LevelDB, in whose
// table one bit of a role flips while it is open.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import type { DatabaseFile } from '../../../src/ports/key-value-engine.js'
import { Backend } from '../../../src/store/backend/backend.js'
import type { SnapshotForm } from '../../../src/store/backend/backend-snapshots.js'
import { LIVE } from '../../../src/store/backend/engine-names.js'
import { openEngine } from '../../../src/store/backend/open-engine.js'
import { promised, promisedVoid } from '../../../src/store/backend/promised.js'
import type { StoreSnapshot } from '../../../src/store/backend/snapshot-stream.js'
import { flushed, PlainAttachments } from './store-fixture.js'

const ROLE = Buffer.from('the permissions of a role')
let directory: string
let engines: LevelEngines
let backend: Backend
let failures: Error[]

beforeEach(async () => {
  mkdirSync('.tmp', { recursive: true })
  directory = mkdtempSync('.tmp/corrupt-tables-')
  engines = new LevelEngines(directory)
  failures = []
  const { engine } = await openEngine(engines)
  backend = new Backend({ engine, defer: setImmediate, onFailure: (one) => failures.push(one) })
  const store = new MvccStore({ rows: backend.rows, attachments: new PlainAttachments() })
  await promisedVoid((done) => backend.restoreRows(store, done))
  backend.put('authRoles', Uint8Array.of(1), ROLE)
  await flushed(backend, true)
  await promisedVoid((done) => backend.defragment(done))
})
afterEach(async () => {
  await engines.close()
  rmSync(directory, { recursive: true })
})

/** Returns the table's path. */
function flipBit(): string {
  const name = readdirSync(join(directory, LIVE)).find((one) => one.endsWith('.ldb'))
  const path = join(directory, LIVE, name ?? 'no table')
  const bytes = readFileSync(path)
  bytes[bytes.indexOf(ROLE)] = (ROLE[0] as number) ^ 1
  writeFileSync(path, bytes, { flag: 'r+' })
  return path
}

async function drain(body: Pick<DatabaseFile, 'next' | 'close'>): Promise<void> {
  try {
    while ((await body.next()) !== undefined);
  } finally {
    body.close()
  }
}

const send = (form: SnapshotForm) => async (): Promise<void> => {
  const open = promised<StoreSnapshot>((done) => backend.whole.openSnapshot(done, undefined, form))
  await drain((await open).body)
}

const save = async (): Promise<void> =>
  drain(await promised<DatabaseFile>((done) => backend.whole.openDatabaseFile(done)))

async function scrub(): Promise<void> {
  await vi.waitUntil(() => backend.scrubSome(), { timeout: 30_000, interval: 1 })
  if (failures.length > 0) throw failures[0]
}

/** Writes less than LevelDB needs to start a compaction. */
async function write(): Promise<void> {
  backend.put('lease', Uint8Array.of(1), new Uint8Array(1024 * 1024))
  await flushed(backend, false)
}

test.each([
  ['a snapshot of segments', send('segments')],
  ['a snapshot for etcd', send('etcd')],
  ['a saved snapshot', save],
  ['a defragmentation', () => promisedVoid((done) => backend.defragment(done))],
  ['the scrub', scrub],
])('%s fails the backend, and names the table', async (_, work) => {
  await work()
  const path = flipBit()
  await expect(work()).rejects.toThrow(`${path} cannot be read: block checksum mismatch`)
  expect(failures).toMatchObject([{ name: 'UnreadableStore' }])
})

test('writes alone lead to a verification, and stop after it', async () => {
  const path = flipBit()
  await write()
  const writeLittle = () => {
    backend.put('lease', Uint8Array.of(2), Uint8Array.of(2))
    backend.flush(false)
    return failures.length > 0
  }
  await vi.waitUntil(writeLittle, { timeout: 30_000, interval: 1 })
  expect(failures[0]?.message).toContain(path)
})
