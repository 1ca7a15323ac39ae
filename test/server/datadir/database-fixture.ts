/** Small etcd database files with valid rows, and the contents of the backends built from them. */
import { crc32c } from '../../../src/base/bytes/crc32c.js'
import { NO_LEASE, revision } from '../../../src/base/ids.js'
import { revisionBytes } from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { encodeKeyValue } from '../../../src/core/mvcc/stored-key-value.js'
import type { KeyValueEngine } from '../../../src/ports/key-value-engine.js'
import { BackendView, flattened } from '../../../src/store/backend/backend-view.js'
import type { Bucket } from '../../../src/store/backend/buckets.js'
import type { BoltEntry } from '../../../src/store/bolt/bolt-file.js'
import { planDatabase } from '../../../src/store/bolt/database-writer.js'
import { completed } from '../../suites/contract/key-value-engine.contract.js'

/** The row of a put of `key/<main>`. */
export const putRow = (main: number, valueBytes = 10): BoltEntry => ({
  key: revisionBytes(main),
  value: encodeKeyValue({
    key: Buffer.from(`key/${main}`),
    createRevision: revision(main),
    modRevision: revision(main),
    version: 1,
    value: Buffer.alloc(valueBytes, main),
    lease: NO_LEASE,
  }),
})

/** A database file with these buckets, whose names must be in order. */
export async function databaseOf(
  buckets: Readonly<Partial<Record<Bucket, readonly BoltEntry[]>>>,
): Promise<Buffer> {
  const sources = Object.entries(buckets).map(([name, rows]) => ({ name, rows: () => rows }))
  const parts: Uint8Array[] = []
  for await (const part of (await planDatabase(sources)).parts()) parts.push(part)
  return Buffer.concat(parts)
}

/** Entries in a form that is cheap to compare. */
export const digests = (entries: readonly BoltEntry[]): readonly string[] =>
  entries.map(({ key, value }) => `${Buffer.from(key).toString('hex')} ${crc32c(value)}`)

/** The digests of a bucket's entries. Closes the engine. */
export async function readAndClose(
  engine: KeyValueEngine,
  bucket: Bucket = 'key',
): Promise<readonly string[]> {
  const view = await BackendView.open(engine)
  const entries: BoltEntry[] = []
  for await (const entry of flattened(view.entries(bucket))) entries.push(entry)
  view.close()
  await completed((done) => engine.close(done))
  return digests(entries)
}
