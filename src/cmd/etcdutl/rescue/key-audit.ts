import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import { leaseId } from '../../../base/ids.js'
import { leaseRowKey, leaseRowValue } from '../../../core/lease/lease-row.js'
import type { Row } from '../../../core/mvcc/rows.js'
import { readStoredKey } from '../../../core/mvcc/stored-key-value.js'
import type { ReplicatedState } from '../../../member/replicated-state.js'
import { rowOfRecord } from '../../../store/segments/segment-format.js'
import { tryDecode } from '../../../store/wal/wal-records.js'
import { KeyValue } from '../../../wire/mvccpb.js'
import type { Entry } from '../../../wire/raftpb.js'
import type { PutRequest } from '../../../wire/rpc.js'
import { keysIn, type LastWrite, lastWrites, valuesReadBy } from './logged-writes.js'
import { entriesText, type Loss } from './loss.js'
import type { MergedLog } from './merged-log.js'
import type { Patch, RepairedBackend } from './repaired-backend.js'

/** The TTL in seconds of a lease of which only the keys are left. */
const REPLACED_LEASE_TTL = 3600

interface KeyAuditOptions {
  /** Restored from `backend`, and at its index. */
  readonly state: Pick<ReplicatedState, 'backend' | 'lessor' | 'store'>
  readonly backend: RepairedBackend
  readonly log: MergedLog
  readonly loss: Loss
}

/**
 * Watches the replay onto a backend that lacks rows or entries, and then lists every key whose
 * final state is not proven. Whatever is missing may have changed any key that was written earlier.
 */
export class KeyAudit {
  readonly #options: KeyAuditOptions
  /** The last lost revision of each key. Until `finish`, it has an empty value. */
  readonly #lost = new Map<string, number>()
  readonly #lostKeys: readonly string[]
  /** Keys that are in doubt whatever their revision. */
  readonly #suspects = new Set<string>()
  /** A key that was last written at or before this revision is in doubt. */
  #doubtRevision = 0
  /** The entries from this one on may have had another outcome in the old cluster. */
  #divergedIndex = Number.POSITIVE_INFINITY
  /** The history before this revision is incomplete. */
  #historyStart = 0
  #hasUnknownRows = false
  #hasSkippedEntries = false
  #lastIndex: number

  constructor(options: KeyAuditOptions) {
    this.#options = options
    const { copy, lostRows, patches } = options.backend
    this.#lastIndex = copy.position.index
    for (const { main, value } of lostRows.values()) this.#lost.set(readStoredKey(value), main)
    this.#lostKeys = [...this.#lost.keys()].sort()
    for (const patch of patches) if (patch.quality !== 'exact') this.#doubtPatch(patch)
    if (copy.kind !== 'fragments') return
    options.loss.add(
      'unknown-keys',
      'there is no complete backend; keys that are not listed may be missing',
    )
    this.#hasUnknownRows = true
    this.#doubtUpTo(Number.POSITIVE_INFINITY)
  }

  #doubtPatch({ gap, quality, rows }: Patch): void {
    const { backend, loss } = this.#options
    this.#doubtUpTo(0)
    for (const { value } of rows) {
      if (quality === 'partial') this.#suspects.add(readStoredKey(value))
      else loss.keys.set(readStoredKey(value), 'uncertain')
    }
    if (quality !== 'partial') return
    this.#hasUnknownRows = true
    // A compaction has already deleted the rows that those in the gap replaced.
    if (gap.before.main > backend.copy.compaction.finished) this.#doubtUpTo(gap.before.main)
    const likelyKey = tryDecode(() => readStoredKey(rowOfRecord(gap.bytes, 0).value))
    if (likelyKey && !gap.deleted[0]) this.#suspects.add(likelyKey)
    const end = Number.isFinite(gap.before.main) ? `to ${gap.before.main}` : 'on'
    loss.add(
      'unknown-keys',
      `rows from revision ${gap.after.main} ${end} are lost; keys that are not listed may be missing`,
    )
  }

  #doubtUpTo(revision: number): void {
    const known = Math.min(revision, this.#options.state.store.currentRevision)
    this.#doubtRevision = Math.max(this.#doubtRevision, known)
    this.#divergedIndex = Math.min(this.#divergedIndex, this.#lastIndex + 1)
  }

  /** Call this before each entry is applied. */
  beforeEntry(entry: Entry): void {
    const { backend, loss } = this.#options
    if (entry.index <= this.#lastIndex || backend.copy.kind === 'fragments') return
    if (entry.index > this.#lastIndex + 1) {
      const skipped = entriesText([{ from: this.#lastIndex + 1, to: entry.index - 1 }])
      loss.add('unknown-keys', `the WAL lacks ${skipped}; keys that are not listed may be missing`)
      loss.add('metadata', `any change to leases, users or roles in ${skipped} is lost`)
      this.#hasSkippedEntries = true
      this.#doubtUpTo(Number.POSITIVE_INFINITY)
    }
    const read = this.#lost.size === 0 ? [] : valuesReadBy(entry)
    if (read.some((range) => keysIn(this.#lostKeys, range).some((key) => this.#isLost(key))))
      this.#doubtUpTo(0)
    this.#lastIndex = entry.index
  }

  /** Removes the lost keys, lists the uncertain ones, and compacts incomplete history. */
  async finish(): Promise<void> {
    const { backend, loss, state } = this.#options
    for (const key of this.#lostKeys.filter((one) => this.#isLost(one))) {
      this.#write(key, undefined)
      loss.keys.set(key, 'lost')
    }
    for (const row of backend.lostRows.values()) this.#hideFromHistory(row)
    if (Number.isFinite(this.#divergedIndex)) await this.#auditKeys()
    if (this.#historyStart <= Math.max(1, state.store.compactedRevision)) return
    state.store.compact(this.#historyStart)
    loss.add(
      'history',
      `compacted at revision ${this.#historyStart}, because older revisions are incomplete`,
    )
  }

  /** Moves the start of the history to the first revision at which a lost row is not visible. */
  #hideFromHistory({ main, value }: Row): void {
    const { store } = this.#options.state
    const key = readStoredKey(value)
    let low = Math.max(main, store.compactedRevision, this.#historyStart)
    for (let high: number = store.currentRevision; low < high; ) {
      const middle = Math.floor((low + high) / 2)
      if (this.#get(key, middle)?.modRevision === main) low = middle + 1
      else high = middle
    }
    this.#historyStart = low
  }

  async #auditKeys(): Promise<void> {
    const { backend, log, loss, state } = this.#options
    const revisions = new Map<string, number>()
    for await (const rows of backend.rows()) {
      for (const { main, value } of rows) revisions.set(readStoredKey(value), main)
    }
    const writes = lastWrites(log.entries, revisions.keys())
    const { index } = backend.copy.position
    const lastGap = index > log.end ? index : (log.gapsAfter(0).at(-1)?.to ?? 0)
    const keys = new Set([...revisions.keys(), ...writes.keys(), ...this.#suspects])
    // The row with which a restore raises the revision has no key.
    keys.delete('')
    for (const key of keys) {
      const write = writes.get(key)
      const revision = revisions.get(key)
      const isInDoubt =
        this.#suspects.has(key) ||
        (write?.index ?? 0) >= this.#divergedIndex ||
        (revision === undefined
          ? this.#hasUnknownRows || this.#hasSkippedEntries
          : revision <= this.#doubtRevision)
      if (isInDoubt && !this.#settle(key, write, lastGap)) loss.keys.set(key, 'uncertain')
    }
    this.#replaceMissingLeases(keys)
    if (this.#hasUnknownRows || this.#hasSkippedEntries)
      this.#historyStart = state.store.currentRevision
  }

  /**
   * Gives a key its most likely state. Returns true if that state is certain, so that the report
   * need not list the key.
   */
  #settle(key: string, write: LastWrite | undefined, lastGap: number): boolean {
    const stored = this.#get(key)
    if (write === undefined) return stored === undefined && !this.#suspects.has(key)
    const { put } = write
    if (write.isConditional || write.index <= lastGap) {
      const isMissing = stored === undefined && this.#hasUnknownRows
      if (isMissing && put !== undefined && !put.ignoreValue) this.#write(key, put)
      return false
    }
    const isSame =
      put && stored
        ? put.lease === stored.lease && Buffer.compare(put.value, stored.value) === 0
        : !put && !stored
    // Write the logged value. That state is still uncertain, because the old cluster may have
    // rejected the request.
    if (!isSame) this.#write(key, put)
    // A skipped entry may have revoked the lease.
    return isSame && !(this.#hasSkippedEntries && put?.lease)
  }

  /** Without its lease, a key such as a lock would never expire. */
  #replaceMissingLeases(keys: Iterable<string>): void {
    const { loss, state } = this.#options
    const ids = new Set([...keys].map((key) => leaseId(this.#get(key)?.lease ?? 0n)))
    for (const id of ids) {
      if (id === 0n || state.lessor.has(id)) continue
      const row = leaseRowValue({ id, ttl: REPLACED_LEASE_TTL, remainingTtl: 0 })
      state.backend.put('lease', leaseRowKey(id), row)
      loss.add(
        'metadata',
        `lease ${id.toString(16)} is lost, and was recreated with a TTL of ${REPLACED_LEASE_TTL} s`,
      )
    }
  }

  #isLost(key: string): boolean {
    return this.#get(key)?.modRevision === this.#lost.get(key)
  }

  #get(key: string, revision = 0): KeyValue | undefined {
    const outcome = this.#options.state.store.range({ key, end: '', revision })
    const encoded = outcome.kind === 'range' ? outcome.kvs[0] : undefined
    return encoded && KeyValue.decode(encoded)
  }

  #write(key: string, put: PutRequest | undefined): void {
    const transaction = this.#options.state.store.begin()
    if (put === undefined) transaction.deleteRange(key, '')
    else transaction.put(bytesFromLatin1(key), put.value, leaseId(put.lease))
    transaction.end()
  }
}
