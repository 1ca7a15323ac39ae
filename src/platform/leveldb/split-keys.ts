import { bytesFromLatin1, latin1FromBytes } from '../../base/bytes/latin1.js'
import type { Database } from './level-iterator.js'
import type { Manifest } from './manifest-reader.js'

/** Behind a key in a table: the kind and the number of its change. */
const CHANGE_BYTES = 8

/**
 * The keys that two tables of one level share. LevelDB would bring back an older value of such a
 * key, also a deleted one, when it compacts the first table alone (see `openIterator`). Tables that
 * were written while no snapshot was held share none; 0.1.0 held them.
 */
export function splitKeysOf({ ends }: Pick<Manifest, 'ends'>): readonly Uint8Array[] {
  const found = new Set<string>()
  const split = new Set<string>()
  for (const { level, keys } of ends.values()) {
    // Tables of level 0 overlap, and are compacted together.
    if (level === 0) continue
    const names = keys.map((key) => latin1FromBytes(key.subarray(0, key.length - CHANGE_BYTES)))
    for (const name of new Set(names)) {
      const place = `${level} ${name}`
      if (found.has(place)) split.add(name)
      found.add(place)
    }
  }
  return [...split].map(bytesFromLatin1)
}

/**
 * Writes once more what these keys have, or that they are deleted: compactions then drop all that
 * is older.
 */
export async function writeAgain(database: Database, keys: readonly Uint8Array[]): Promise<void> {
  if (keys.length === 0) return
  const batch = database.batch()
  for (const key of keys) {
    const value = database.getSync(key)
    if (value === undefined) batch.del(key)
    else batch.put(key, value)
  }
  await batch.write()
}
