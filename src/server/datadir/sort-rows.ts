import type { EngineBatch, EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import { engineEntries } from '../../store/backend/backend-view.js'
import { KEY_BUCKET_BYTE } from '../../store/backend/buckets.js'
import { promisedVoid } from '../../store/backend/promised.js'

/** The prefix under which the rows are sorted. No finished backend has such a key. */
const SORTING_BYTE = 0xfd
const SORTING_RANGE = { start: Uint8Array.of(SORTING_BYTE), end: Uint8Array.of(SORTING_BYTE + 1) }

const write = (batch: EngineBatch): Promise<unknown> =>
  promisedVoid((done) => batch.write({ sync: false }, done))

function withPrefix(prefix: number, key: Uint8Array): Uint8Array {
  const changed = new Uint8Array(key)
  changed[0] = prefix
  return changed
}

/**
 * Yields the entries of the small buckets, then the rows of bucket `key` in revision order. The
 * rows are sorted on disk in `engine`, and removed from it again. Writes to the engine only while
 * the caller waits for a chunk.
 */
export async function* withRowsSorted(
  engine: KeyValueEngine,
  chunks: AsyncIterable<readonly EngineEntry[]>,
): AsyncGenerator<readonly EngineEntry[]> {
  for await (const entries of chunks) {
    const batch = engine.batch()
    for (const { key, value } of entries) {
      if (key[0] === KEY_BUCKET_BYTE) batch.put(withPrefix(SORTING_BYTE, key), value)
    }
    await write(batch)
    yield entries.filter(({ key }) => key[0] !== KEY_BUCKET_BYTE)
  }
  for await (const rows of engineEntries(engine, SORTING_RANGE)) {
    const batch = engine.batch()
    for (const { key } of rows) batch.delete(key)
    await write(batch)
    yield rows.map(({ key, value }) => ({ key: withPrefix(KEY_BUCKET_BYTE, key), value }))
  }
  await promisedVoid((done) => engine.compactRange(SORTING_RANGE, done))
}
