import { fillsBuffer } from '../../base/bytes/owned-bytes.js'
import { SlabAllocator } from '../../base/bytes/slab.js'
import { threshold } from '../../base/fault-injection/buggify.js'
import {
  addIndex,
  type LogIndex,
  NO_MEMBER,
  nextIndex,
  type Term,
  ZERO_INDEX,
  ZERO_TERM,
} from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { ConfState, Entry, HardState, Snapshot } from '../../wire/raftpb.js'
import { entrySize } from './entry-size.js'
import { NO_BYTES, NO_ENTRIES } from './message.js'
import type { Compacted, RaftStorage, SnapshotUnavailable, Unavailable } from './storage.js'

/**
 * Entries per chunk: dropping a prefix frees whole chunks, and growing never copies what is there.
 */
const CHUNK_ENTRIES = 1024

const EMPTY_CONF_STATE: ConfState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
}

/** Placeholder for a compacted entry, so that its data can be freed before its chunk is. */
const COMPACTED_ENTRY: Entry = {
  type: 'EntryNormal',
  term: ZERO_TERM,
  index: ZERO_INDEX,
  data: NO_BYTES,
}

/**
 * The Raft log in memory, in chunks. Appending, reading and compacting cost O(entries affected),
 * whatever the log's length. The caller is responsible for durability, and adds entries once they
 * are durable. Compaction leaves an unused prefix in the first chunk; the last chunk grows.
 *
 * Payloads are views of slabs and frames. The log retains at most twice `payloadBytes`, and a few
 * buffers: consecutive entries in one buffer form a run, and a run that leaves most of its buffer
 * to other data is copied when it ends. Under load, runs fill their buffers and nothing is copied.
 */
export class MemoryStorage implements RaftStorage {
  readonly #chunkEntries = threshold('raft/chunk-entries', CHUNK_ENTRIES)
  #hardState: HardState = { term: ZERO_TERM, vote: NO_MEMBER, commit: ZERO_INDEX }
  #snapshot: Snapshot = {
    data: NO_BYTES,
    metadata: { confState: EMPTY_CONF_STATE, index: ZERO_INDEX, term: ZERO_TERM },
  }
  /** Position just before the first entry. */
  #compactedIndex: LogIndex = ZERO_INDEX
  #compactedTerm: Term = ZERO_TERM
  #chunks: Entry[][] = []
  /** Position of the first entry in the first chunk. */
  #start = 0
  #count = 0
  #payloadBytes = 0
  readonly #copies = new SlabAllocator()
  /** The buffer of the last run, the index of the run's first entry, and its payload. */
  #runBuffer: ArrayBufferLike | undefined
  #runStart: LogIndex = ZERO_INDEX
  #runBytes = 0

  initialState(): Readonly<{ hardState: HardState; confState: ConfState }> {
    return { hardState: this.#hardState, confState: this.#snapshot.metadata.confState }
  }

  /** Total payload size of the stored entries. */
  get payloadBytes(): number {
    return this.#payloadBytes
  }

  /** The index up to which to compact so that the remaining payloads take at most `bytesMax`. */
  compactionIndexFor(bytesMax: number): LogIndex {
    let bytes = this.#payloadBytes
    let index = this.#compactedIndex
    while (bytes > bytesMax && index < this.lastIndex()) {
      index = nextIndex(index)
      bytes -= this.#at(index).data.length
    }
    return index
  }

  setHardState(state: HardState): void {
    this.#hardState = state
  }

  firstIndex(): LogIndex {
    return nextIndex(this.#compactedIndex)
  }

  lastIndex(): LogIndex {
    return addIndex(this.#compactedIndex, this.#count)
  }

  term(index: LogIndex): Term | Compacted | Unavailable {
    if (index < this.#compactedIndex) return 'compacted'
    if (index === this.#compactedIndex) return this.#compactedTerm
    if (index > this.lastIndex()) return 'unavailable'
    return this.#at(index).term
  }

  entries(
    low: LogIndex,
    high: LogIndex,
    bytesMax: number,
  ): readonly Entry[] | Compacted | Unavailable {
    if (low <= this.#compactedIndex) return 'compacted'
    if (this.#count === 0 || high > this.lastIndex() + 1) return 'unavailable'
    if (low >= high) return NO_ENTRIES
    let position = this.#start + (low - this.#compactedIndex - 1)
    if (high - low === 1) return [this.#atPosition(position)]
    const found: Entry[] = []
    let size = 0
    for (let left = high - low; left > 0; left--, position++) {
      const entry = this.#atPosition(position)
      size += entrySize(entry)
      if (size > bytesMax && found.length > 0) break
      found.push(entry)
    }
    return found
  }

  snapshot(): Snapshot | SnapshotUnavailable {
    return this.#snapshot
  }

  /**
   * Appends consecutive entries, replacing any from their first index on. Skips compacted indexes.
   */
  append(entries: readonly Entry[]): void {
    const [first] = entries
    const last = entries.at(-1)
    if (first === undefined || last === undefined) return
    if (last.index <= this.#compactedIndex) return
    const skipped = Math.max(0, this.#compactedIndex + 1 - first.index)
    const kept = first.index + skipped - this.#compactedIndex - 1
    invariant(
      kept <= this.#count,
      'entries must not leave a gap',
      () => `append at ${first.index}, last index ${this.lastIndex()}`,
    )
    this.#truncate(kept)
    for (let i = skipped; i < entries.length; i++) this.#push(entries[i] as Entry)
  }

  /**
   * Drops entries up to and including `index`, which must be applied. Returns 'compacted' if they
   * are already gone. An index beyond the log is a programming error.
   */
  compact(index: LogIndex): 'ok' | Compacted {
    if (index <= this.#compactedIndex) return 'compacted'
    invariant(
      index <= this.lastIndex(),
      'a compaction ends within the Raft log',
      () => `compaction at ${index}, last index ${this.lastIndex()}`,
    )
    const term = this.#at(index).term
    for (let at = this.#compactedIndex; at < index; ) {
      at = nextIndex(at)
      this.#payloadBytes -= this.#at(at).data.length
    }
    const dropped = index - this.#compactedIndex
    const end = this.#start + dropped
    const wholeChunks = Math.floor(end / this.#chunkEntries)
    const clearFrom = wholeChunks === 0 ? this.#start : 0
    this.#chunks.splice(0, wholeChunks)
    this.#start = end - wholeChunks * this.#chunkEntries
    // Release the compacted entries of the first chunk now, because their payloads may be large.
    this.#chunks[0]?.fill(COMPACTED_ENTRY, clearFrom, this.#start)
    this.#count -= dropped
    this.#compactedIndex = index
    this.#compactedTerm = term
    return 'ok'
  }

  /**
   * Resets the log to start after `snapshot`. Returns 'out-of-date' unless the snapshot is newer.
   */
  applySnapshot(snapshot: Snapshot): 'ok' | 'out-of-date' {
    const { index, term } = snapshot.metadata
    if (this.#snapshot.metadata.index >= index) return 'out-of-date'
    this.#snapshot = snapshot
    this.#compactedIndex = index
    this.#compactedTerm = term
    this.#chunks = []
    this.#start = 0
    this.#count = 0
    this.#payloadBytes = 0
    this.#runBuffer = undefined
    return 'ok'
  }

  /**
   * Stores the snapshot at `index`, to be sent to members that need compacted entries. It does not
   * compact the log. `confState` defaults to that of the previous snapshot. Returns 'out-of-date'
   * unless the snapshot is newer.
   */
  createSnapshot(
    options: Readonly<{ index: LogIndex; data: Uint8Array; confState?: ConfState }>,
  ): Snapshot | 'out-of-date' {
    const { index, data } = options
    if (index <= this.#snapshot.metadata.index) return 'out-of-date'
    const term = this.term(index)
    invariant(
      typeof term === 'number',
      'a snapshot ends within the Raft log',
      () => `snapshot at ${index}, last index ${this.lastIndex()}`,
    )
    const confState = options.confState ?? this.#snapshot.metadata.confState
    this.#snapshot = { data, metadata: { confState, index, term } }
    return this.#snapshot
  }

  #at(index: LogIndex): Entry {
    return this.#atPosition(this.#start + (index - this.#compactedIndex - 1))
  }

  #atPosition(position: number): Entry {
    const chunk = this.#chunks[Math.floor(position / this.#chunkEntries)]
    const entry = chunk?.[position % this.#chunkEntries]
    invariant(entry !== undefined, 'every index within the bounds has an entry')
    return entry
  }

  #truncate(count: number): void {
    if (count === this.#count) return
    for (let at = count; at < this.#count; at++) {
      this.#payloadBytes -= this.#atPosition(this.#start + at).data.length
    }
    const end = this.#start + count
    const wholeChunks = Math.floor(end / this.#chunkEntries)
    const last = this.#chunks[wholeChunks]
    const rest = end - wholeChunks * this.#chunkEntries
    this.#chunks.length = wholeChunks
    if (rest > 0 && last !== undefined) {
      last.length = rest
      this.#chunks.push(last)
    }
    this.#count = count
    // The entries that remain of the run may fill only a small part of its buffer.
    this.#runBytes = 0
    this.#endRun()
    this.#runBuffer = undefined
  }

  /** Copies the payloads of the last run, unless they fill its buffer. */
  #endRun(): void {
    const buffer = this.#runBuffer
    if (buffer === undefined || fillsBuffer(this.#runBytes, buffer)) return
    const first = Math.max(0, this.#runStart - this.#compactedIndex - 1)
    for (let position = this.#start + first; position < this.#start + this.#count; position++) {
      const { type, term, index, data } = this.#atPosition(position)
      const chunk = this.#chunks[Math.floor(position / this.#chunkEntries)] as Entry[]
      const copy = data.length === 0 ? NO_BYTES : this.#copies.copy(data)
      chunk[position % this.#chunkEntries] = { type, term, index, data: copy }
    }
  }

  #push(entry: Entry): void {
    const { buffer, length } = entry.data
    if (buffer !== this.#runBuffer) {
      this.#endRun()
      this.#runBuffer = buffer
      this.#runStart = entry.index
      this.#runBytes = 0
    }
    this.#runBytes += length
    let chunk = this.#chunks.at(-1)
    if (chunk === undefined || chunk.length === this.#chunkEntries) {
      chunk = []
      this.#chunks.push(chunk)
    }
    chunk.push(entry)
    this.#payloadBytes += length
    this.#count += 1
  }
}
