/** Commits conditional transactions, and finds out what happened if a response was lost. */
import { type ByteString, fromBase64, toBase64 } from '../../src/base/bytes/byte-string.js'
import { firstRevisionWhere } from '../../src/key-restore/bisect.js'
import { readInParts } from '../../src/key-restore/key-store.js'
import { isCompacted, KeyReader } from './key-reader.js'
import { isLeaseNotFound } from './lease-liveness.js'
import {
  type Calls,
  isLost,
  type RepeatingCalls,
  UnknownOutcome,
  untraceableOutcome,
} from './lost-response.js'
import type { KeyValue, RangeResponse, TxnResponse } from './messages.js'

/** How many later versions of a key are read in search of a lost write. */
const LATER_VERSIONS_MAX = 100
/** How many revisions are searched for a lost creation, and how many of them in one request. */
const SEARCHED_REVISIONS_MAX = 20_000
const REVISIONS_PER_REQUEST = 100
/** Other clients have deleted or rewritten every key that could tell the outcome. */
const UNTRACEABLE = Symbol('untraceable')

/** The revision of a transaction; undefined = it was not applied. */
type Outcome = string | undefined | typeof UNTRACEABLE

/** A put if there is a value, else a deletion. */
export interface GuardedChange {
  readonly key: ByteString
  /** The mod_revision that the key must still have; 0 = the key must not exist. */
  readonly seenRevision: string
  readonly value?: ByteString
  /** `0` = no lease; undefined = an existing key keeps its lease. */
  readonly lease?: string | undefined
}

export class GuardedWriter {
  readonly #calls: RepeatingCalls
  readonly #reader: KeyReader
  /** Whether an attempt has got no response. */
  #isInDoubt = false
  /** The revision before the first attempt to create a key. */
  #startRevision = 0

  constructor(calls: RepeatingCalls) {
    this.#calls = calls
    this.#reader = new KeyReader({ calls })
  }

  /**
   * Applies all changes or none. Returns their revision; undefined = none was applied,
   * because another client has changed a key. After `UnknownOutcome`, call it again with the same
   * changes.
   */
  async commit(changes: readonly GuardedChange[]): Promise<string | undefined> {
    const creation = changes.find(isCreation)
    if (creation !== undefined && !this.#isInDoubt) {
      this.#startRevision = await this.#currentRevision(creation.key)
    }
    let outcome: Outcome
    try {
      outcome = await this.#calls.repeat((once) => this.#attempt(changes, once))
    } catch (error) {
      // A lease is checked only if the conditions hold, so no earlier attempt was applied.
      if (this.#isInDoubt && !isLeaseNotFound(error)) throw new UnknownOutcome(error)
      this.#isInDoubt = false
      throw error
    }
    this.#isInDoubt = false
    if (outcome === UNTRACEABLE) throw untraceableOutcome()
    return outcome
  }

  async #attempt(changes: readonly GuardedChange[], once: Calls): Promise<Outcome> {
    // If another client has deleted the keys meanwhile, the conditions would hold a second time.
    if (this.#isInDoubt && changes.every(isCreation)) {
      const earlier = await this.#findCommit(changes)
      if (earlier !== undefined) return earlier
    }
    const compare = changes.map(({ key, seenRevision }) => ({
      target: 'MOD',
      result: 'EQUAL',
      mod_revision: seenRevision,
      key: toBase64(key),
    }))
    const { header, succeeded } = await once
      .call<TxnResponse>('kv/txn', { compare, success: changes.map(operationOf) })
      .catch((error: unknown) => {
        this.#isInDoubt ||= isLost(error)
        throw error
      })
    if (succeeded === true) return header.revision ?? '0'
    return this.#isInDoubt ? this.#findCommit(changes) : undefined
  }

  /** Finds an earlier attempt. A transaction is atomic, so any one of its keys can tell. */
  async #findCommit(changes: readonly GuardedChange[]): Promise<Outcome> {
    const ignoreCompaction = (error: unknown): typeof UNTRACEABLE => {
      if (!isCompacted(error)) throw error
      return UNTRACEABLE
    }
    const creation = changes.find(isCreation)
    if (creation !== undefined) {
      return this.#findCreation(creation.key, changes).catch(ignoreCompaction)
    }
    const puts = changes.filter(({ value }) => value !== undefined)
    for (const put of puts) {
      const next = await this.#nextVersion(put).catch(ignoreCompaction)
      if (next === undefined || next === UNTRACEABLE) continue
      if (next.mod_revision === put.seenRevision) return undefined
      return (await this.#areApplied(changes, next.mod_revision)) ? next.mod_revision : undefined
    }
    const deletions = changes.filter(({ value }) => value === undefined)
    const now = String(await this.#currentRevision(changes[0]?.key ?? ''))
    if (!(await this.#areApplied(deletions, now))) return undefined
    if (puts.length > 0) return UNTRACEABLE
    // An undo needs the transaction's own revision.
    const before = Math.max(...deletions.map(({ seenRevision }) => Number(seenRevision)))
    const areGone = (revision: number): Promise<boolean> =>
      this.#areApplied(deletions, String(revision)).catch((error: unknown) => {
        if (!isCompacted(error)) throw error
        return false
      })
    return String(await firstRevisionWhere(areGone, { before, last: Number(now) }))
  }

  /** Reads a key at each revision since the first attempt, because it may have been deleted. */
  async #findCreation(key: ByteString, changes: readonly GuardedChange[]): Promise<Outcome> {
    const now = await this.#currentRevision(key)
    for (let first = this.#startRevision + 1; first <= now; first += REVISIONS_PER_REQUEST) {
      if (first > this.#startRevision + SEARCHED_REVISIONS_MAX) return UNTRACEABLE
      const length = Math.min(REVISIONS_PER_REQUEST, now + 1 - first)
      const revisions = Array.from({ length }, (_, at) => String(first + at))
      const responses = await readInParts(revisions, async (part) => {
        const success = part.map((revision) => ({
          request_range: { key: toBase64(key), revision, keys_only: true },
        }))
        return (await this.#calls.call<TxnResponse>('kv/txn', { success })).responses ?? []
      })
      for (const [at, revision] of revisions.entries()) {
        const isCreated = responses[at]?.response_range?.kvs?.[0]?.create_revision === revision
        if (isCreated && (await this.#areApplied(changes, revision))) return revision
      }
    }
    return undefined
  }

  /** The user may have no permission for any other key than this one. */
  async #currentRevision(key: ByteString): Promise<number> {
    const request = { key: toBase64(key), count_only: true }
    return Number((await this.#calls.call<RangeResponse>('kv/range', request)).header.revision)
  }

  /** The first version after the one that was seen, or that one; undefined = it cannot be read. */
  async #nextVersion({ key, seenRevision }: GuardedChange): Promise<KeyValue | undefined> {
    let version = await this.#reader.get(key)
    for (let count = 0; version !== undefined && count < LATER_VERSIONS_MAX; count++) {
      if (version.mod_revision === seenRevision) return version
      if (version.mod_revision === version.create_revision) return undefined
      const before = await this.#reader.get(key, String(BigInt(version.mod_revision) - 1n))
      if (before?.mod_revision === seenRevision) return version
      version = before
    }
    return undefined
  }

  async #areApplied(changes: readonly GuardedChange[], revision: string): Promise<boolean> {
    const reader = new KeyReader({ calls: this.#calls, revision })
    const entries = await reader.getAll(changes.map(({ key }) => key))
    return changes.every(({ value, seenRevision, lease }, at) => {
      const entry = entries[at]
      if (entry === undefined) return value === undefined
      if (value === undefined) return BigInt(entry.create_revision) > BigInt(seenRevision)
      const wantedLease = lease ?? (seenRevision === '0' ? '0' : undefined)
      if (wantedLease !== undefined && wantedLease !== (entry.lease ?? '0')) return false
      return entry.mod_revision === revision && fromBase64(entry.value) === value
    })
  }
}

const isCreation = ({ seenRevision }: GuardedChange): boolean => seenRevision === '0'

export function operationOf({ key, seenRevision, value, lease }: GuardedChange): unknown {
  if (value === undefined) return { request_delete_range: { key: toBase64(key) } }
  // A put without a lease would detach the key from its lease.
  const keepLease = seenRevision === '0' ? {} : { ignore_lease: true }
  const leaseFields = lease === undefined ? keepLease : { lease }
  return { request_put: { key: toBase64(key), value: toBase64(value), ...leaseFields } }
}
