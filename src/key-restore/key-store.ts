/**
 * What bulk reads and writes need from a cluster. `etcdctl` implements it with gRPC, and the
 * console with the JSON gateway. Keys and values are latin1 strings: one character per byte.
 */
import { failureText } from '../base/failure-text.js'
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

/** A version as a member returns it. */
export interface StoredEntry extends Entry {
  readonly createRevision: number
  readonly version: number
}

export interface ReadOptions {
  /** Undefined = the current revision. */
  readonly revision?: number | undefined
  /** Leaves the values empty. */
  readonly isKeysOnly?: boolean | undefined
  /** Reads the member's local data, which may be stale but needs no quorum. */
  readonly isSerializable?: boolean | undefined
}

export interface RangeQuery extends ReadOptions {
  /** Its first key is not empty. */
  readonly range: KeyRange
  readonly limit: number
}

export interface Page {
  /** In ascending key order. */
  readonly entries: readonly Entry[]
  /** The number of keys in this page and in all later pages. */
  readonly remaining: number
}

export interface StoredPage extends Page {
  readonly entries: readonly StoredEntry[]
  readonly revision: number
}

/** A put or a deletion. */
export interface Write {
  readonly key: string
  /** The mod revision that the key must still have; 0 = it must not exist; undefined = any. */
  readonly seenRevision?: number
  /** Undefined = delete the key. */
  readonly wanted: Pick<Entry, 'value' | 'lease'> | undefined
}

/** A write that applies only if the key has not changed. */
export interface ConditionalWrite extends Write {
  readonly seenRevision: number
}

/** The key is sent twice: in the comparison, and in the operation. */
export const bytesOfWrite = ({ key, wanted }: Write): number =>
  2 * key.length + (wanted?.value.length ?? 0)

/** Whether a key has the wanted value and lease, or is missing as wanted. */
export const isAsWanted = (entry: Entry | undefined, wanted: Write['wanted']): boolean =>
  entry?.value === wanted?.value && entry?.lease === wanted?.lease

/**
 * `too-large`: the request or its response has too many bytes. `too-many`: the transaction has too
 * many operations. `unknown`: a write may have been applied. With any other kind, it was not.
 */
export type FailureKind =
  | 'compacted'
  | 'lease-not-found'
  | 'denied'
  | 'too-large'
  | 'too-many'
  | 'rejected'
  | 'unknown'

export interface RangeReader {
  /** Returns a page with the cluster's current revision. */
  range(query: RangeQuery, signal?: AbortSignal): Promise<StoredPage>
  /** Classifies an error of the other methods. */
  kindOf(error: unknown): FailureKind
}

export interface KeyStore<Item extends Write = ConditionalWrite> extends RangeReader {
  /** The most transactions in flight, and the most lease lookups. */
  readonly concurrency: number
  /** Reads the current versions; undefined = that key does not exist. */
  get(keys: readonly string[]): Promise<readonly (StoredEntry | undefined)[]>
  /**
   * Applies all writes in one transaction, and returns its revision; undefined = a condition
   * failed, and none was applied. After a lost response, it finds that out or fails as `unknown`.
   */
  commit(writes: readonly Item[]): Promise<number | undefined>
  bytesOf(write: Item): number
  isLeaseAlive(lease: bigint, signal?: AbortSignal): Promise<boolean>
  /** The backoff after a throttled write. */
  readonly sleep: (delayMs: number) => Promise<void>
}

const KINDS_BY_MESSAGE: readonly (readonly [RegExp, FailureKind])[] = [
  [/required revision has been compacted/, 'compacted'],
  [/requested lease not found/, 'lease-not-found'],
  [/permission denied/, 'denied'],
  // A transaction that crosses the quota while it is in the Raft log is applied, and then fails.
  [/database space exceeded/, 'unknown'],
  [/too many operations in txn/, 'too-many'],
  [/request is too large|message larger than max/, 'too-large'],
  // The JSON gateway's limit on the request body, and a reverse proxy's with gRPC and with JSON.
  [/body is larger than|received from server: 413|HTTP 413|Request Entity Too Large/, 'too-large'],
]

/** Classifies the message with which a member or a proxy rejected a request. */
export const kindOfRejection = (message: string): FailureKind =>
  KINDS_BY_MESSAGE.find(([pattern]) => pattern.test(message))?.[1] ?? 'rejected'

/** Whether a request failed because of its size, so that smaller requests may succeed. */
export const exceedsLimit = (error: unknown): boolean =>
  ['too-large', 'too-many'].includes(kindOfRejection(failureText(error)))

export function halvesOf<Item>(items: readonly Item[]): [readonly Item[], readonly Item[]] {
  const middle = Math.ceil(items.length / 2)
  return [items.slice(0, middle), items.slice(middle)]
}

/** Reads one result per item in one transaction, or in several if that exceeds a limit. */
export async function readInParts<Item, Result>(
  items: readonly Item[],
  read: (part: readonly Item[]) => Promise<readonly Result[]>,
): Promise<readonly Result[]> {
  try {
    return await read(items)
  } catch (error) {
    if (items.length < 2 || !exceedsLimit(error)) throw error
    const [first, second] = halvesOf(items)
    return [...(await readInParts(first, read)), ...(await readInParts(second, read))]
  }
}
