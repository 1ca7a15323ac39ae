/** Collects what is intact in all files of a WAL. */
import { join } from 'node:path'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { namesIn } from '../../../server/recovery/data-location.js'
import { RESTORE_TERM } from '../../../server/recovery/restore-snapshot.js'
import {
  RECORD_ENTRY,
  RECORD_METADATA,
  RECORD_SNAPSHOT,
  RECORD_STATE,
} from '../../../store/wal/record.js'
import { segmentsAmong } from '../../../store/wal/segment-name.js'
import { type FoundRecord, tryDecode, walRecords } from '../../../store/wal/wal-records.js'
import { WalMetadata, WalSnapshot } from '../../../wire/disk-messages.js'
import { openEntry } from '../../../wire/raft-envelope.js'
import { Entry, HardState } from '../../../wire/raftpb.js'
import { type OnDamage, readDamagedFile } from './read-file.js'

export class SalvagedWal {
  metadata: WalMetadata | undefined
  /** In ascending order, with gaps where entries were purged or are corrupt. */
  readonly entries: Entry[] = []
  /** The corrupt entries that are still recognizable as v3 requests, by index. */
  readonly corruptV3 = new Set<number>()
  commit = 0
  snapshotIndex = 0
  /** False if the WAL may have begun with a restore, whose keys were never in it. */
  beginsEmpty = true
  /** Whether entries after the last one may have been lost. */
  isEndLost = true
  #term = 0
  /** Whether the records lost since the last entry may have been entries. */
  #isInterrupted = false
  #snapshot: WalSnapshot | undefined

  /** Reads a directory, which need not exist. The entries keep the files in memory. */
  constructor(directory: string, onDamage: OnDamage) {
    const files = segmentsAmong(namesIn(nodeDisk, directory))
    if (files.length === 0)
      onDamage(
        `${directory}: the WAL is missing; for a member with --wal-dir, pass DATA-DIR:WAL-DIR`,
      )
    for (const [at, { name, sequence }] of files.entries()) {
      const path = join(directory, name)
      if (at > 0 && files[at - 1]?.sequence !== sequence - 1) {
        onDamage(`${path}: the preceding WAL file is missing`)
      }
      this.#readFile(path, at === files.length - 1, onDamage)
    }
  }

  /**
   * Drops the entries after a gap that nothing shows to be committed. A power failure leaves such a
   * gap if it keeps only the later of two writes in flight, and neither was acknowledged.
   */
  dropAfterUncommittedGap(commit: number): void {
    const last = this.entries.find(
      ({ index }, at) => index >= commit && (this.entries[at + 1]?.index ?? 0) > index + 1,
    )
    if (last === undefined) return
    this.#dropAfter(last.index)
    this.isEndLost = true
  }

  #readFile(path: string, isLast: boolean, onDamage: OnDamage): void {
    let hasReadError = false
    const bytes = readDamagedFile(path, (text) => {
      hasReadError = true
      onDamage(text)
    })
    const records = [...walRecords(bytes)]
    if (isLast && !hasReadError && records.at(-1)?.state === 'torn') records.pop()
    let wasIntact = true
    for (const record of records) {
      const isIntact = record.state === 'intact' && tryDecode(() => this.#take(record)) === true
      if (!isIntact) this.#skip(record)
      if (!isIntact && wasIntact) onDamage(`${path} at offset ${record.offset}: corrupt record`)
      wasIntact = isIntact
    }
    if (records.length === 0) onDamage(`${path}: the file has no records`)
    // An unreadable sector that broke no record may hide the records after the last one.
    const isCutOff = hasReadError && records.every(({ state }) => state === 'intact')
    this.isEndLost = this.#isInterrupted || isCutOff || records.length === 0
  }

  /** Returns false if the data does not fit the type, which no checksum covers. */
  #take({ type, data }: FoundRecord): boolean {
    switch (type) {
      case RECORD_ENTRY:
        return this.#takeEntry(Entry.decode(data))
      case RECORD_STATE:
        return this.#takeState(HardState.decode(data), data.length)
      case RECORD_METADATA: {
        const metadata = WalMetadata.decode(data)
        this.metadata ??= metadata
        return metadata.NodeID === this.metadata.NodeID
      }
      case RECORD_SNAPSHOT:
        this.#snapshot = WalSnapshot.decode(data)
        this.beginsEmpty &&= this.#snapshot.term !== RESTORE_TERM
        this.snapshotIndex = Math.max(this.snapshotIndex, this.#snapshot.index)
        return true
      default:
        return false
    }
  }

  #takeEntry(entry: Entry): boolean {
    const isPlausible = entry.term > 0 && entry.term < 2 ** 40 && entry.index > 0
    if (!isPlausible) return false
    this.#dropAfter(entry.index - 1)
    const last = this.entries.at(-1)
    const follows = !this.#isInterrupted && last?.index === entry.index - 1
    // A new leader may have replaced the uncommitted entries, in the records that are lost.
    if (!follows && last?.term !== entry.term) this.#dropAfter(this.commit)
    this.#isInterrupted = false
    this.entries.push(entry)
    return true
  }

  #takeState(state: HardState, bytes: number): boolean {
    if (state.term < this.#term || bytes > HardState.encode(state).length) return false
    const snapshot = this.#snapshot
    let isReplaced = this.#isInterrupted && state.term !== this.entries.at(-1)?.term
    if (snapshot !== undefined && snapshot.index <= state.commit) {
      // A snapshot from the leader replaces a Raft log that does not lead up to it.
      const last = this.entries.findLast(({ index }) => index <= snapshot.index)
      isReplaced ||= snapshot.index > this.commit && last?.term !== snapshot.term
      this.#snapshot = undefined
    }
    if (isReplaced) this.#dropAfter(this.commit)
    this.#term = state.term
    this.commit = state.commit
    return true
  }

  #dropAfter(index: number): void {
    while ((this.entries.at(-1)?.index ?? 0) > index) this.entries.pop()
  }

  #skip({ state, type, data }: FoundRecord): void {
    const last = this.entries.at(-1)
    // The record may be the snapshot that a restore writes after its bootstrap entries.
    if (last?.term === RESTORE_TERM) this.beginsEmpty = false
    if (state === 'unverified' && type !== RECORD_ENTRY) return
    this.#isInterrupted = true
    const entry = tryDecode(() => Entry.decode(data))
    const request = entry && tryDecode(() => openEntry(entry.data))
    if (entry !== undefined && request?.kind === 'v3' && request.header !== undefined) {
      this.corruptV3.add(entry.index)
    }
  }
}
