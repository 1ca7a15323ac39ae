import { bytesFromLatin1, latin1FromBytes } from '../../base/bytes/latin1.js'
import { invariant } from '../../base/invariant.js'
import type { Disk } from '../../ports/disk.js'
import type {
  Completion,
  CompletionWith,
  EngineEntry,
  EngineIterator,
  EngineRange,
  EngineSnapshot,
  KeyValueEngine,
} from '../../ports/key-value-engine.js'
import type { SegmentFiles } from '../../ports/segment-files.js'
import type { LogChange } from './format/level-format.js'
import { type TableEntry, tableEntries } from './format/table-reader.js'

/** An iterator returns no further entry in one call once it has this many bytes. */
const CHUNK_BYTES_MAX = 4 * 1024 * 1024

/** A verified table. Its first and last key are latin1 strings. */
export interface LevelTable {
  readonly path: string
  readonly bytes: number
  readonly level: number
  readonly firstKey: string
  readonly lastKey: string
}

interface LevelContents {
  readonly disk: Disk
  readonly segmentFiles: SegmentFiles
  readonly tables: readonly LevelTable[]
  /** The changes in the logs, oldest first. */
  readonly changes: readonly LogChange[]
}

const compare = (a: string, b: string): number => (a < b ? -1 : Number(a > b))

/**
 * Reads a closed database from its files. LevelDB has no read-only mode: opening a database
 * rewrites its logs and its manifest, and deletes every file that the manifest does not name.
 */
export class ReadOnlyLevel implements KeyValueEngine {
  readonly segmentFiles: SegmentFiles
  readonly overheadBytes = 0
  readonly #disk: Disk
  readonly #tables: readonly LevelTable[]
  /** The last logged change of each key. */
  readonly #logged = new Map<string, Uint8Array | undefined>()

  constructor({ disk, segmentFiles, tables, changes }: LevelContents) {
    this.segmentFiles = segmentFiles
    this.#disk = disk
    this.#tables = tables.toSorted(
      (a, b) => compare(a.firstKey, b.firstKey) || compare(a.lastKey, b.lastKey),
    )
    for (const { key, value } of changes) this.#logged.set(latin1FromBytes(key), value)
  }

  /** The entries of a range, in key order. Throws DiskError. */
  *entries(range: EngineRange): Generator<EngineEntry, undefined> {
    const end = latin1FromBytes(range.end)
    const runs = this.#sortedRuns(range).map((rest) => ({ rest, entry: rest.next().value }))
    for (;;) {
      let key = end
      for (const { entry } of runs) if (entry !== undefined && entry.key < key) key = entry.key
      if (key === end) return undefined
      let newest: TableEntry | undefined
      for (const run of runs) {
        for (; run.entry?.key === key; run.entry = run.rest.next().value) {
          if (newest === undefined || run.entry.sequence > newest.sequence) newest = run.entry
        }
      }
      if (newest?.value !== undefined) yield { key: bytesFromLatin1(key), value: newest.value }
    }
  }

  /** The logs, each table of level 0, and each higher level, whose tables do not overlap. */
  #sortedRuns(range: EngineRange): Iterator<TableEntry, undefined>[] {
    const [disk, start] = [this.#disk, latin1FromBytes(range.start)]
    const runs = new Map<number | string, LevelTable[]>()
    for (const table of this.#tablesIn(range)) {
      const run = table.level === 0 ? table.path : table.level
      runs.set(run, [...(runs.get(run) ?? []), table])
    }
    function* concatenated(tables: readonly LevelTable[]): Generator<TableEntry, undefined> {
      for (const table of tables) yield* tableEntries(disk, table, start)
    }
    return [this.#loggedIn(range).values(), ...[...runs.values()].map(concatenated)]
  }

  #tablesIn(range: EngineRange): readonly LevelTable[] {
    const [start, end] = [latin1FromBytes(range.start), latin1FromBytes(range.end)]
    return this.#tables.filter(({ firstKey, lastKey }) => lastKey >= start && firstKey < end)
  }

  #loggedIn(range: EngineRange): readonly TableEntry[] {
    const [start, end] = [latin1FromBytes(range.start), latin1FromBytes(range.end)]
    const keys = [...this.#logged.keys()].filter((key) => key >= start && key < end).sort()
    const sequence = Number.POSITIVE_INFINITY
    return keys.map((key) => ({ key, sequence, value: this.#logged.get(key) }))
  }

  /** Cost: a pass over the logged keys, and three reads of each table that may have the key. */
  get(key: Uint8Array): Uint8Array | undefined {
    return this.entries({ start: key, end: Uint8Array.of(...key, 0) })
      .next()
      .value?.value.slice()
  }

  iterator(range: EngineRange): EngineIterator {
    const entries = this.entries(range)
    return {
      next: (entriesMax, done) => {
        const chunk: EngineEntry[] = []
        let failure: Error | undefined
        try {
          for (let bytes = 0; chunk.length < entriesMax && bytes < CHUNK_BYTES_MAX; ) {
            const entry = entries.next().value
            if (entry === undefined) break
            chunk.push(entry)
            bytes += entry.value.length
          }
        } catch (error) {
          failure = error as Error
        }
        queueMicrotask(() => done(failure, chunk))
      },
      close: () => void entries.return(undefined),
    }
  }

  /** The contents never change, so a snapshot holds nothing. */
  snapshot(): EngineSnapshot {
    return { close: () => undefined }
  }

  approximateSize(range: EngineRange, done: CompletionWith<number>): void {
    let bytes = this.#tablesIn(range).reduce((sum, table) => sum + table.bytes, 0)
    for (const { key, value } of this.#loggedIn(range)) bytes += key.length + (value?.length ?? 0)
    queueMicrotask(() => done(undefined, bytes))
  }

  /** The inspection that creates this engine has verified its files. */
  verify(done: Completion): void {
    queueMicrotask(() => done(undefined))
  }

  batch(): never {
    invariant(false, 'a read-only engine is not written')
  }

  compactRange(): never {
    invariant(false, 'a read-only engine is not compacted')
  }

  /** Does not close `segmentFiles`, which belongs to the caller. */
  close(done: Completion): void {
    queueMicrotask(() => done(undefined))
  }
}
