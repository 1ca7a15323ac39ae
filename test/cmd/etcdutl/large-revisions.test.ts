// Goal: revisions near or above 2^53 are rejected before a member runs on them. Method: database files with the rows that
// etcd's --bump-revision writes, restored and started in this process.

import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { databasePath } from '../../../src/cmd/etcdutl/backend/open-backend.js'
import {
  counterBytes,
  revisionBytes,
  textRow,
} from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { changeBackend } from '../../../src/cmd/etcdutl/backend/writable-backend.js'
import { writeDatabase } from '../../../src/cmd/etcdutl/datadir/write-files.js'
import { engineKey } from '../../../src/store/backend/buckets.js'
import { promisedVoid } from '../../../src/store/backend/promised.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { createDirectory, startWith } from '../../config/every-flag/running.js'
import { run, savedDatabase } from './offline.js'

const TOO_HIGH = /the revision of .* is above 9007194959773695.*make-mirror/
const marker = (revision: number) => textRow('scheduledCompactRev', revisionBytes(revision))

const writeCompacted = (path: string, revision: number): Promise<void> =>
  writeDatabase(path, [
    { name: 'key', rows: () => [] },
    { name: 'meta', rows: () => [textRow('consistent_index', counterBytes(1)), marker(revision)] },
  ])

/** Restores a snapshot of revision 4, or one that is compacted at this revision and has no key. */
async function restore(bump: bigint, compacted?: number) {
  const base = createDirectory()
  const dataDir = join(base, 'data')
  const path = compacted === undefined ? await savedDatabase(base) : join(base, 'db')
  if (compacted !== undefined) await writeCompacted(path, compacted)
  const flags = [`--bump-revision=${bump}`, `--mark-compacted=${bump > 0}`, '--skip-hash-check']
  return { dataDir, ...(await run('snapshot', 'restore', path, '--data-dir', dataDir, ...flags)) }
}

test.each([2n ** 53n - 10n, 2n ** 53n, 2n ** 64n - 1n])('a bump by %s is rejected', async (by) => {
  const { dataDir, err } = await restore(by)
  expect(err).toContain('--bump-revision is too large')
  expect(existsSync(dataDir)).toBe(false)
})

test('a member runs on the largest bump', async () => {
  const highest = 2 ** 53 - 1 - 2 ** 40
  const { server, client } = await startWith([], (await restore(BigInt(highest - 4))).dataDir)
  await client.put('a', 'b')
  expect(server.member.currentRevision).toBe(highest + 1)
})

test('a bump starts at the compaction revision when the newest rows are gone', async () => {
  const { server } = await startWith([], (await restore(10n, 500)).dataDir)
  expect(server.member.currentRevision).toBe(510)
})

test.each([2 ** 53 - 10, 2 ** 60])('a snapshot at revision %i is not restored', async (at) => {
  const { dataDir, err } = await restore(0n, at)
  expect(err).toMatch(TOO_HIGH)
  expect(existsSync(dataDir)).toBe(false)
})

test('a data directory of etcd at such a revision is not imported', async () => {
  const { dataDir } = await restore(0n)
  rmSync(databasePath(dataDir))
  await writeCompacted(databasePath(dataDir), 2 ** 60)
  await expect(startWith([], dataDir)).rejects.toThrow(TOO_HIGH)
  expect(readdirSync(join(dataDir, 'member')).join()).not.toContain('leveldb')
})

test('a backend that is already at such a revision fails the start', async () => {
  const { server, dataDir } = await startWith([])
  await server.stop()
  await changeBackend(dataDir, new MemoryLog(), async ({ engine }) => {
    const batch = engine.batch()
    const { key, value } = marker(2 ** 53)
    batch.put(engineKey('meta', key), value)
    await promisedVoid((done) => batch.write({ sync: true }, done))
  })
  await expect(startWith([], dataDir)).rejects.toThrow(/is above .*etcdutl export/)
})
