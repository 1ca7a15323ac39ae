import { bytesFromLatin1, latin1FromBytes } from '../../../base/bytes/latin1.js'
import type { Database } from '../binding/level-iterator.js'
import type { Manifest } from '../format/manifest-reader.js'

/** The trailer of a key in a table: its type and sequence number. */
const TRAILER_BYTES = 8

/**
 * The keys that two tables of one level share. LevelDB would resurrect an older or deleted value of
 * such a key if it compacted the first table alone (see `openIterator`). Only tables written while
 * a snapshot was held share keys; version 0.1.0 held snapshots.
 */
export function splitKeysOf({ ends }: Pick<Manifest, 'ends'>): readonly Uint8Array[] {
  const found = new Set<string>()
  const split = new Set<string>()
  for (const { level, keys } of ends.values()) {
    // Tables of level 0 overlap, and are compacted together.
    if (level === 0) continue
    const names = keys.map((key) => latin1FromBytes(key.subarray(0, key.length - TRAILER_BYTES)))
    for (const name of new Set(names)) {
      const keyInLevel = `${level} ${name}`
      if (found.has(keyInLevel)) split.add(name)
      found.add(keyInLevel)
    }
  }
  return [...split].map(bytesFromLatin1)
}

/** Rewrites the current value or deletion of each key, so that compactions drop older entries. */
export async function rewriteKeys(database: Database, keys: readonly Uint8Array[]): Promise<void> {
  if (keys.length === 0) return
  const batch = database.batch()
  for (const key of keys) {
    const value = database.getSync(key)
    if (value === undefined) batch.del(key)
    else batch.put(key, value)
  }
  await batch.write()
}
