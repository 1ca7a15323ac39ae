/** Derives the history id of a member from its Raft log, and keeps it in `member/history`. */

import { join } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { logIndex, parseHexId } from '../../base/ids.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import {
  formatHistoryId,
  HISTORY_MISMATCH,
  type HistoryId,
  type LocalHistory,
  parseHistoryId,
  UNKNOWN_HISTORY,
} from '../../net/peer/context/history-id.js'
import type { Clock } from '../../ports/clock.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import { openEntry } from '../../wire/raft-envelope.js'
import type { Entry } from '../../wire/raftpb.js'
import { HISTORY_FILE } from '../recovery/inspect-restore.js'
import { entriesFrom } from './force-new-cluster.js'

/** The term of the entries that a bootstrap or a restore writes. Leaders have higher terms. */
const BOOTSTRAP_TERM = 1
const EMPTY_REVISION = 1
/** A rejected peer redials ten times per second. */
const REPORT_INTERVAL_MS = 30_000
/** Peers whose mismatch is remembered. The least recent one is dropped first. */
const MISMATCHES_MAX = 16

interface ClusterHistoryOptions {
  readonly disk: Disk
  readonly dataDir: string
  readonly start: Pick<StartPoint, 'isNew' | 'storage' | 'snapshot'>
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly log: Log
}

const isRequest = ({ type, data }: Entry): boolean => type === 'EntryNormal' && data.length > 0

export class LocalHistoryId implements LocalHistory {
  readonly #options: ClusterHistoryOptions
  readonly #directory: string
  readonly #path: string
  readonly #mismatches = new Map<string, number>()
  #id = UNKNOWN_HISTORY
  /** The next expected index while the Raft log is followed from its start to the first request. */
  #nextIndex: number | undefined
  #listener: (() => void) | undefined
  #reportedAtMs = Number.NEGATIVE_INFINITY

  constructor(options: ClusterHistoryOptions) {
    const { disk, dataDir, start } = options
    this.#options = options
    this.#directory = join(dataDir, 'member')
    this.#path = join(this.#directory, HISTORY_FILE)
    if (disk.stat(this.#path) !== undefined) {
      // Without a WAL the file is left over from another member.
      if (start.isNew) disk.remove(this.#path)
      else this.#load()
    }
    const { index = 0, term = 0 } = start.snapshot?.metadata ?? {}
    if (term <= BOOTSTRAP_TERM) this.#nextIndex = index + 1
  }

  get id(): HistoryId {
    return this.#id
  }

  /** The monotonic time of the last mismatch with each peer, by its id in hex. */
  get mismatches(): ReadonlyMap<string, number> {
    return this.#mismatches
  }

  /** Takes the backend's revision at the start. Before any request, that is the base revision. */
  onRestored(revision: number): void {
    const { storage, isNew } = this.#options.start
    // An empty log belongs to a member that joins: its revision says nothing about the cluster.
    if (isNew || this.#nextIndex === undefined || storage.lastIndex() === 0) return
    if (entriesFrom(storage, logIndex(this.#nextIndex)).some(isRequest)) return
    this.adopt({ ...UNKNOWN_HISTORY, baseRevision: revision })
  }

  /** Takes each applied entry, in order. */
  onEntryApplied(entry: Entry): void {
    if (this.#nextIndex === undefined) return
    // After a gap, a snapshot has replaced the beginning of the log.
    const isNext = entry.index === this.#nextIndex
    this.#nextIndex = isNext && !isRequest(entry) ? entry.index + 1 : undefined
    if (entry.index === 1 && this.#options.start.isNew)
      this.#set({ ...this.#id, baseRevision: EMPTY_REVISION })
    if (!isNext || !isRequest(entry)) return
    // `etcdutl export` may rewrite this entry for an older etcd. It keeps the id or sets it to 0.
    const request = openEntry(entry.data)
    if (request.kind === 'noop' || request.id === 0n) return
    this.#set({ ...this.#id, firstRequest: request.id.toString(16).padStart(16, '0') })
  }

  adopt(id: HistoryId): void {
    this.#set({
      baseRevision: this.#id.baseRevision ?? id.baseRevision,
      firstRequest: this.#id.firstRequest ?? id.firstRequest,
    })
  }

  onChange(listener: () => void): void {
    this.#listener = listener
  }

  reportMismatch(peerIdText: string, peerHistory?: HistoryId): void {
    const { clock, log } = this.#options
    const nowMs = clock.monotonicMs()
    this.#remember(peerIdText, nowMs)
    if (nowMs - this.#reportedAtMs < REPORT_INTERVAL_MS) return
    this.#reportedAtMs = nowMs
    log.error(`${HISTORY_MISMATCH}: a peer has the same cluster id but different data`, {
      'remote-peer-id': peerIdText,
      'local-history-id': formatHistoryId(this.#id),
      ...(peerHistory && { 'remote-history-id': formatHistoryId(peerHistory) }),
      cause: 'the cluster was bootstrapped twice, or not all members were restored from one backup',
      advice: 'stop the members with the unwanted data, move that data away, and replace them',
    })
  }

  #remember(peerIdText: string, nowMs: number): void {
    if (parseHexId(peerIdText) === undefined) return
    this.#mismatches.delete(peerIdText)
    this.#mismatches.set(peerIdText, nowMs)
    const [oldest = ''] = this.#mismatches.keys()
    if (this.#mismatches.size > MISMATCHES_MAX) this.#mismatches.delete(oldest)
  }

  /**
   * Reads the history id. The file has two copies of the id to detect corruption, because a wrong
   * id would cut the member off from its peers.
   */
  #load(): void {
    const { disk, log } = this.#options
    const [text, copy] = new TextDecoder().decode(disk.read(this.#path)).trim().split('\n')
    if (copy === text) this.#id = parseHistoryId(text)
    // Releases up to 0.10.3 wrote no copy.
    else if (copy === undefined) this.#set(parseHistoryId(text))
    else log.warn('ignoring a corrupt history id; check the disk', { path: this.#path })
  }

  #set(id: HistoryId): void {
    const text = formatHistoryId(id)
    if (text === formatHistoryId(this.#id)) return
    this.#id = id
    this.#listener?.()
    try {
      this.#save(text)
    } catch (error) {
      // The member can serve without the file. It only loses this check at its next start.
      const fields = { path: this.#path, error: failureText(error) }
      this.#options.log.warn('failed to save the history id', fields)
    }
  }

  #save(text: string): void {
    const { disk } = this.#options
    const temporary = `${this.#path}.tmp`
    if (disk.stat(temporary) !== undefined) disk.remove(temporary)
    const file = disk.open(temporary, { create: true, isDurable: true })
    try {
      file.writeSync(new TextEncoder().encode(`${text}\n${text}\n`), 0)
    } finally {
      file.close()
    }
    disk.rename(temporary, this.#path)
    disk.syncDirectory(this.#directory)
  }
}
