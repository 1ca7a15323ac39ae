import { type FileHandle, open, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { EngineEntry } from '../../../ports/key-value-engine.js'
import { FIRST_TABLE, manifestOf, tableName } from '../format/manifest-writer.js'
import { TableWriter, type WrittenTable } from '../format/table-writer.js'

/** A table ends with the entry that reaches this size, which matches LevelDB's own tables. */
const TABLE_BYTES = 8 * 1024 * 1024
/** Size of one write. */
const CHUNK_BYTES = 1024 * 1024
const MANIFEST = 'MANIFEST-000001'

/**
 * Creates a LevelDB database in an empty directory from entries in key order. This bypasses
 * logging, sorting and compaction, where LevelDB spends most of its time. Resolves with the number
 * of entries once the directory is durable. An entry's value is used only until the next entry is
 * requested; its key must not change. Throws a RangeError for keys that are out of order.
 */
export async function buildLevel(
  directory: string,
  entries: Iterable<EngineEntry>,
): Promise<number> {
  const tables: WrittenTable[] = []
  let file: FileHandle | undefined
  let synced = Promise.resolve()
  try {
    for (const { bytes, table } of chunksOf(entries)) {
      file ??= await open(join(directory, tableName(FIRST_TABLE + tables.length)), 'wx')
      await file.writeFile(bytes)
      if (table === undefined) continue
      tables.push(table)
      await synced
      // The table is synced while the next one is written.
      synced = syncAndClose(file)
      synced.catch(() => undefined)
      file = undefined
    }
  } finally {
    await Promise.all([synced, file?.close()])
  }
  await writeFile(join(directory, MANIFEST), manifestOf(tables), { flush: true })
  await writeFile(join(directory, 'CURRENT'), `${MANIFEST}\n`, { flush: true })
  await syncAndClose(await open(directory))
  return tables.reduce((sum, { count }) => sum + count, 0)
}

const syncAndClose = (file: FileHandle): Promise<void> => file.sync().finally(() => file.close())

/** The bytes of the tables, in order. The last chunk of each table comes with its metadata. */
function* chunksOf(
  entries: Iterable<EngineEntry>,
): Generator<{ readonly bytes: Uint8Array; readonly table: WrittenTable | undefined }> {
  let writer = new TableWriter()
  for (const { key, value } of entries) {
    writer.add(key, value)
    if (writer.bytes >= TABLE_BYTES) {
      const table = writer.end()
      yield { bytes: writer.take(), table }
      writer = new TableWriter(writer.lastKey)
    } else if (writer.waitingBytes >= CHUNK_BYTES) yield { bytes: writer.take(), table: undefined }
  }
  if (writer.count === 0) return
  const table = writer.end()
  yield { bytes: writer.take(), table }
}
