/**
 * What a restore needs from a cluster. `etcdctl` implements it with gRPC, and the console with the
 * JSON gateway. Keys and values are latin1 strings, with one character per byte.
 */
import { invariant } from '../base/invariant.js'

/** The keys from `key` up to, but excluding, `end`. As in etcd, `\0` as the end is unbounded. */
export interface KeyRange {
  readonly key: string
  readonly end: string
}

/** The range that has only this key, which must not be empty. */
export function rangeOfKey(key: string): KeyRange {
  invariant(key !== '', 'a single key is not empty: its range would be unbounded')
  return { key, end: `${key}\0` }
}

/** Whether the range has the key. */
export const isInRange = (key: string, range: KeyRange): boolean =>
  key >= range.key && (range.end === '\0' || key < range.end)

export const NO_LEASE = 0n

/** One version of a key. */
export interface Entry {
  readonly key: string
  readonly value: string
  readonly lease: bigint
  readonly modRevision: number
}

export interface RangeQuery {
  /** Its first key is not empty. */
  readonly range: KeyRange
  readonly limit: number
  /** Undefined = the current revision. */
  readonly revision: number | undefined
}

export interface Page {
  /** In ascending key order. */
  readonly entries: readonly Entry[]
  /** The number of keys in this page and in all later pages. */
  readonly remaining: number
}

/** A put or a deletion that applies only if the key has not changed. */
export interface ConditionalWrite {
  readonly key: string
  /** The mod revision that the key must still have; 0 = the key must not exist. */
  readonly seenRevision: number
  /** Undefined = delete the key. */
  readonly wanted: Pick<Entry, 'value' | 'lease'> | undefined
}

/**
 * `too-large`: the request or its response exceeds a limit on bytes or operations. `unknown`: there
 * was no response, so a write may have been applied. Every other kind means that it was not.
 */
export type FailureKind =
  | 'compacted'
  | 'lease-not-found'
  | 'denied'
  | 'too-large'
  | 'rejected'
  | 'unknown'

export interface KeyStore {
  /** The most transactions in flight, and the most lease lookups. */
  readonly concurrency: number
  /** A linearizable read, with the cluster's current revision. */
  range(query: RangeQuery, signal?: AbortSignal): Promise<Page & { readonly revision: number }>
  /** Reads the current versions in one transaction; undefined = that key does not exist. */
  get(keys: readonly string[]): Promise<readonly (Entry | undefined)[]>
  /**
   * Applies all writes in one transaction; false = a condition failed, and none was applied. An
   * implementation may send the transaction again after a lost response.
   */
  commit(writes: readonly ConditionalWrite[]): Promise<boolean>
  isLeaseAlive(lease: bigint, signal?: AbortSignal): Promise<boolean>
  /** The backoff after a throttled write. */
  readonly sleep: (delayMs: number) => Promise<void>
  /** Classifies an error of the other methods. */
  kindOf(error: unknown): FailureKind
}

const KINDS_BY_MESSAGE: readonly (readonly [RegExp, FailureKind])[] = [
  [/required revision has been compacted/, 'compacted'],
  [/requested lease not found/, 'lease-not-found'],
  [/permission denied/, 'denied'],
  [/request is too large|too many operations in txn|message larger than max/, 'too-large'],
  // The JSON gateway's limit on the request body, and a reverse proxy's with gRPC and with JSON.
  [/body is larger than|received from server: 413|HTTP 413|Request Entity Too Large/, 'too-large'],
]

/** Classifies the message with which a member or a proxy rejected a request. */
export const kindOfRejection = (message: string): FailureKind =>
  KINDS_BY_MESSAGE.find(([pattern]) => pattern.test(message))?.[1] ?? 'rejected'
