import type { Level } from 'level'
import type {
  CompletionWith,
  EngineEntry,
  EngineIterator,
  EngineRange,
} from '../../../ports/key-value-engine.js'
import { complete } from './completions.js'

export type Database = Level<Uint8Array, Uint8Array>
export type OpenIterator = ReturnType<Database['iterator']>
type LevelSnapshot = ReturnType<Database['snapshot']>
type IteratorOptions = Parameters<Database['iterator']>[0]

/** An iterator reads ahead this many bytes off the main thread. */
const READ_AHEAD_BYTES = 1024 * 1024

const unused = { value: (): void => undefined }

/**
 * An iterator over the current state. It pins the tables and memtables that it reads, but unlike a
 * plain `level` iterator it holds no LevelDB snapshot.
 * While a snapshot is held, compactions keep a key's older value after its newer value or deletion,
 * and may split the two across adjacent tables. The next compaction can take the first table alone,
 * which resurrects the deleted value. This is LevelDB issue 320, which affects the version in use.
 * Without snapshots, a compaction leaves one entry per key.
 */
export function openIterator(database: Database, options: IteratorOptions = {}): OpenIterator {
  const snapshot = database.snapshot()
  // LevelDB needs the snapshot only to create the iterator; `level` would ref it on each read.
  const forCreation = Object.create(snapshot, { ref: unused, unref: unused }) as LevelSnapshot
  const readAhead = { highWaterMarkBytes: READ_AHEAD_BYTES }
  try {
    return database.iterator({ ...options, ...readAhead, snapshot: forCreation })
  } finally {
    // Released before this returns.
    void snapshot.close()
  }
}

/** Iterates over a range, as of the iterator's creation. */
export class LevelIterator implements EngineIterator {
  readonly #iterator: OpenIterator

  constructor(database: Database, range: EngineRange) {
    this.#iterator = openIterator(database, { gte: range.start, lt: range.end })
  }

  next(entriesMax: number, done: CompletionWith<readonly EngineEntry[]>): void {
    complete<readonly EngineEntry[]>(this.#iterator.nextv(entriesMax).then(entriesOf), done, [])
  }

  close(): void {
    void this.#iterator.close()
  }
}

/** Converts an iterator's pairs, which `level` types as unknown. */
export const entriesOf = (pairs: readonly [unknown, unknown][]): readonly EngineEntry[] =>
  pairs.map(([key, value]) => ({ key, value }) as EngineEntry)
