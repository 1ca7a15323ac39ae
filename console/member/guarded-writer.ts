/** Commits conditional transactions, and finds out what happened if a response was lost. */
import { type ByteString, fromBase64, toBase64 } from '../data/byte-string.js'
import { isCompacted, KeyReader } from './key-reader.js'
import { isLeaseNotFound } from './lease-liveness.js'
import { type RepeatingCalls, UnknownOutcome } from './lost-response.js'
import type { KeyValue, TxnResponse } from './messages.js'

/** How many later versions of a key are read in search of a lost write. */
const LATER_VERSIONS_MAX = 100
/** Other clients have deleted or rewritten every key that could tell the outcome. */
const UNTRACEABLE = Symbol('untraceable')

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
  /** The number of lost responses when the last outcome was known. */
  #settledCount = 0

  constructor(calls: RepeatingCalls) {
    this.#calls = calls
    this.#reader = new KeyReader({ calls })
  }

  /**
   * Applies all changes or none. Returns a revision that has them; undefined = none was applied,
   * because another client has changed a key. After `UnknownOutcome`, call it again with the same
   * changes.
   */
  async commit(changes: readonly GuardedChange[]): Promise<string | undefined> {
    const compare = changes.map(({ key, seenRevision }) => ({
      target: 'MOD',
      result: 'EQUAL',
      mod_revision: seenRevision,
      key: toBase64(key),
    }))
    const body = { compare, success: changes.map(operationOf) }
    const isInDoubt = (): boolean => this.#calls.lostCount > this.#settledCount
    let revision: string | undefined | typeof UNTRACEABLE
    try {
      const { header, succeeded } = await this.#calls.call<TxnResponse>('kv/txn', body)
      const now = header.revision ?? '0'
      if (succeeded === true) revision = now
      else if (isInDoubt()) revision = await this.#findCommit(changes, now)
    } catch (error) {
      // A lease is checked only if the conditions hold, so no earlier attempt was applied.
      throw isInDoubt() && !isLeaseNotFound(error) ? new UnknownOutcome(error) : error
    }
    this.#settledCount = this.#calls.lostCount
    if (revision !== UNTRACEABLE) return revision
    throw new UnknownOutcome('A response was lost, and another client has written since then.')
  }

  /** The revision of an earlier attempt; undefined = none was applied. */
  async #findCommit(
    changes: readonly GuardedChange[],
    now: string,
  ): Promise<string | undefined | typeof UNTRACEABLE> {
    const puts = changes.filter(({ value }) => value !== undefined)
    if (puts.length === 0) return (await this.#areApplied(changes, now)) ? now : undefined
    // The transaction is atomic, so any one of its keys can tell.
    for (const put of puts) {
      const next = await this.#nextVersion(put).catch((error: unknown) => {
        if (!isCompacted(error)) throw error
      })
      if (next === undefined) continue
      if (next.mod_revision === put.seenRevision) return undefined
      return (await this.#areApplied(changes, next.mod_revision)) ? next.mod_revision : undefined
    }
    // A conflict can also be with a key to delete, while the keys to create are still missing.
    const deletions = changes.filter(({ value }) => value === undefined)
    return (await this.#areApplied(deletions, now)) ? UNTRACEABLE : undefined
  }

  /** The first version after the one that was seen, or that one; undefined = it cannot be read. */
  async #nextVersion({ key, seenRevision }: GuardedChange): Promise<KeyValue | undefined> {
    let version = await this.#reader.get(key)
    for (let count = 0; version !== undefined && count < LATER_VERSIONS_MAX; count++) {
      if (version.mod_revision === seenRevision) return version
      if (version.mod_revision === version.create_revision) {
        return seenRevision === '0' ? version : undefined
      }
      const before = await this.#reader.get(key, String(BigInt(version.mod_revision) - 1n))
      if (before?.mod_revision === seenRevision) return version
      version = before
    }
    return undefined
  }

  async #areApplied(changes: readonly GuardedChange[], revision: string): Promise<boolean> {
    const reader = new KeyReader({ calls: this.#calls, revision })
    const entries = await reader.getAll(changes.map(({ key }) => key))
    return changes.every(({ value, seenRevision }, at) => {
      const entry = entries[at]
      if (entry === undefined) return value === undefined
      if (value === undefined) return BigInt(entry.create_revision) > BigInt(seenRevision)
      return entry.mod_revision === revision && fromBase64(entry.value) === value
    })
  }
}

export function operationOf({ key, seenRevision, value, lease }: GuardedChange): unknown {
  if (value === undefined) return { request_delete_range: { key: toBase64(key) } }
  // A put without a lease would detach the key from its lease.
  const keepLease = seenRevision === '0' ? {} : { ignore_lease: true }
  const leaseFields = lease === undefined ? keepLease : { lease }
  return { request_put: { key: toBase64(key), value: toBase64(value), ...leaseFields } }
}
