import { SlabAllocator } from '../../base/bytes/slab.js'
import type { LogIndex, Term } from '../../base/ids.js'
import type { Disk } from '../../ports/disk.js'
import { WalSnapshot } from '../../wire/disk-messages.js'
import { Entry, HardState } from '../../wire/raftpb.js'
import { WireError } from '../../wire/reader.js'
import {
  RECORD_CRC,
  RECORD_ENTRY,
  RECORD_METADATA,
  RECORD_SNAPSHOT,
  RECORD_STATE,
} from './record.js'
import { type ReadEnd, RecordReader } from './record-reader.js'
import { type SegmentName, segmentsAmong, segmentsFrom } from './segment-name.js'
import { SegmentWindow } from './segment-window.js'
import { WalError, walErrorTexts } from './wal-error.js'

const payloads = new SlabAllocator()

/** The snapshot after which reading starts; index 0 and term 0 for the beginning of the WAL. */
export interface WalPosition {
  readonly index: LogIndex
  readonly term: Term
}

/** The contents of a WAL from a snapshot on. */
export interface WalContents {
  /** As passed to `Wal.create`; undefined if a corrupt WAL has none. */
  readonly metadata: Uint8Array | undefined
  /** The last hard state saved, if any. */
  readonly hardState: HardState | undefined
  /** Consecutive entries after the snapshot. They may share memory only with each other. */
  readonly entries: readonly Entry[]
  /** Index of the last entry or snapshot in the WAL, whichever is higher. */
  readonly lastIndex: LogIndex
  /** Whether the WAL has a record of the snapshot it was opened at. */
  readonly isSnapshotFound: boolean
  /** Whether the last record was partially written. Opening for writing truncates it. */
  readonly isTorn: boolean
}

/** The contents of a WAL, and the position at which writing continues. */
export interface Replay {
  readonly contents: WalContents
  /** Segments that were read, oldest first. */
  readonly segments: readonly SegmentName[]
  readonly end: ReadEnd
  /** Whether the last segment has its metadata record, so that it can be read alone. */
  readonly tailHasMetadata: boolean
  /** The WAL's record of the snapshot at which reading started, if it has one. */
  readonly snapshot: WalSnapshot | undefined
  /** All snapshot records that were read, including uncommitted ones. */
  readonly records: readonly WalSnapshot[]
}

export interface ReplayOptions {
  readonly disk: Disk
  readonly directory: string
  readonly from: WalPosition
  /** Bytes of a segment to read at once, unless a record is longer. Default 1 MiB. */
  readonly windowBytes?: number
  /** Verifies the data of each entry but returns it empty, to save memory. Default false. */
  readonly omitsData?: boolean
}

/** Reads a WAL without locking or changing it. A torn last record is skipped and reported. */
export function readWal(options: ReplayOptions): WalContents {
  return replayWal(options).contents
}

/** Like `readWal`, with the position at which writing continues. */
export function replayWal(options: ReplayOptions): Replay {
  const segments = segmentsFrom(listSegments(options.disk, options.directory), options.from.index)
  if (segments === undefined) throw notFound(options.directory, options.from.index)
  return replaySegments(options, segments)
}

/** Reads consecutive segments, oldest first. */
export function replaySegments(options: ReplayOptions, segments: readonly SegmentName[]): Replay {
  const { disk, directory, from } = options
  const paths = segments.map(({ name }) => `${directory}/${name}`)
  const reader = new RecordReader(paths, new SegmentWindow(disk, options.windowBytes))
  const state = new ReplayState(from, options.omitsData === true)
  try {
    for (let record = reader.next(); record !== undefined; record = reader.next()) {
      state.take(record.type, record.data ?? NOTHING, reader.segment)
    }
  } catch (error) {
    const name = segments[reader.segment]?.name
    throw error instanceof WalError ? error.at(`${directory}/${name}`, reader.offset) : error
  }
  const end = reader.end()
  return {
    contents: state.contents(end.isTorn),
    segments,
    end,
    tailHasMetadata: state.metadataSegment === end.segment,
    snapshot: state.snapshot,
    records: state.records,
  }
}

/** The segments in a WAL directory, oldest first. Throws FILE_NOT_FOUND if there are none. */
export function listSegments(disk: Disk, directory: string): readonly SegmentName[] {
  const isDirectory = disk.stat(directory)?.kind === 'directory'
  const segments = isDirectory ? segmentsAmong(disk.list(directory)) : []
  if (segments.length === 0) throw notFound(directory)
  return segments
}

/** The error for a missing first segment, or a gap in the sequence of segments. */
export function notFound(directory: string, index?: LogIndex): WalError {
  const wanted = index === undefined ? 'any entry' : `entry ${index + 1}`
  const message = `${walErrorTexts.FILE_NOT_FOUND}: no files in ${directory} that contain ${wanted}`
  return new WalError('FILE_NOT_FOUND', {
    message: `${message} and all later entries without a gap`,
  })
}

const NOTHING = new Uint8Array(0)
/** Maximum size of an encoded hard state: three tags, each with a ten-byte varint. */
const STATE_BYTES_MAX = 33
/** No term or index gets this large, whereas almost every member id is larger. */
const COUNTER_MAX = 2 ** 48

/**
 * Whether this entry is really a hard state whose record type is corrupt. The vote of that hard
 * state then reads as the entry's term.
 */
const isMistypedState = ({ type, term, data }: Entry): boolean =>
  type !== 'EntryNormal' && data.length === 0 && (term === 0 || term > COUNTER_MAX)

/**
 * Whether this hard state is really a normal entry or the metadata, whose record type is corrupt.
 */
const isImpossibleState = ({ term, vote }: HardState): boolean =>
  term > COUNTER_MAX || (term === 0 && vote !== 0n)

/** Decodes a record's data. Its checksum was valid, so a failure is the writer's fault. */
export function decodeRecord<Value>(decode: (data: Uint8Array) => Value, data: Uint8Array): Value {
  try {
    return decode(data)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    throw new WalError('BAD_RECORD', { cause: error })
  }
}

/** Decodes an entry record. The entry's data is a view of `data`. Throws WalError. */
export function decodeEntry(data: Uint8Array): Entry {
  const entry = decodeRecord((bytes) => Entry.decode(bytes), data)
  if (isMistypedState(entry)) throw new WalError('BAD_RECORD')
  return entry
}

/** Decodes a hard state record. Throws WalError. */
export function decodeHardState(data: Uint8Array): HardState {
  // The checksum does not cover the type, so a corrupt type can turn an entry into a hard state.
  // Most entries are longer than a hard state.
  if (data.length > STATE_BYTES_MAX) throw new WalError('BAD_RECORD')
  const state = decodeRecord((bytes) => HardState.decode(bytes), data)
  if (isImpossibleState(state)) throw new WalError('BAD_RECORD')
  return state
}

const isSame = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && a.every((byte, at) => byte === b[at])

/** Accumulates the contents of a WAL record by record. */
class ReplayState {
  readonly #from: WalPosition
  readonly #omitsData: boolean
  #metadata: Uint8Array | undefined
  #hardState: HardState | undefined
  readonly #entries: Entry[] = []
  #lastIndex: LogIndex
  /** Term of the last entry read whose index is that of the snapshot. */
  #termAtStart: Term | undefined
  /** Segment of the last metadata record. */
  metadataSegment = -1
  /** The first record of the snapshot after which reading starts. */
  snapshot: WalSnapshot | undefined
  readonly records: WalSnapshot[] = []

  constructor(from: WalPosition, omitsData: boolean) {
    this.#omitsData = omitsData
    this.#from = from
    this.#lastIndex = from.index
  }

  take(type: number, data: Uint8Array, segment: number): void {
    switch (type) {
      case RECORD_ENTRY:
        this.#entry(decodeEntry(data))
        break
      case RECORD_STATE:
        this.#hardState = decodeHardState(data)
        break
      case RECORD_METADATA:
        if (this.#metadata !== undefined && !isSame(this.#metadata, data)) {
          throw new WalError('METADATA_CONFLICT')
        }
        this.#metadata ??= new Uint8Array(data)
        this.metadataSegment = segment
        break
      case RECORD_SNAPSHOT:
        this.#snapshot(decodeRecord((bytes) => WalSnapshot.decode(bytes), data))
        break
      case RECORD_CRC:
        break
      default:
        throw new WalError('UNKNOWN_RECORD', { message: `unexpected block type ${type}` })
    }
  }

  contents(isTorn: boolean): WalContents {
    return {
      metadata: this.#metadata,
      hardState: this.#hardState,
      entries: this.#entries,
      lastIndex: this.#lastIndex,
      isSnapshotFound: this.snapshot !== undefined,
      isTorn,
    }
  }

  /**
   * A later entry with the same index replaces the earlier one and all its successors, because a
   * new leader overwrote them. This also holds for an entry that the snapshot covers: its old
   * successors do not follow the snapshot. (etcd keeps them. Its Raft log then ends in too low a
   * term, and its votes could lose committed entries.)
   */
  #entry({ type, term, index, data }: Entry): void {
    const at = index - this.#from.index - 1
    this.#lastIndex = index
    const entries = this.#entries
    if (at < entries.length) entries.length = Math.max(at, 0)
    if (at === -1) this.#termAtStart = term
    if (at < 0) return
    if (at > entries.length) throw new WalError('ENTRY_GAP')
    // Copy, because the next read overwrites `data`.
    entries.push({ type, term, index, data: this.#omitsData ? NOTHING : payloads.copy(data) })
  }

  #snapshot(snapshot: WalSnapshot): void {
    if (snapshot.index > COUNTER_MAX) throw new WalError('BAD_RECORD')
    this.records.push(snapshot)
    if (snapshot.index > this.#lastIndex) this.#lastIndex = snapshot.index
    if (snapshot.index !== this.#from.index) return
    if (snapshot.term !== this.#from.term) throw new WalError('SNAPSHOT_MISMATCH')
    this.snapshot ??= snapshot
    if (this.#termAtStart === undefined || this.#termAtStart === snapshot.term) return
    // The leader sent this snapshot because the local Raft log conflicted with its own, so no
    // earlier entry follows the snapshot.
    this.#entries.length = 0
    this.#lastIndex = snapshot.index
  }
}
