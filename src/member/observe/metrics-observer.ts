import type { Operation, OperationRequest, V3Request } from '../../wire/raft-envelope.js'
import type { TxnRequest } from '../../wire/rpc.js'
import type { WatchObserver } from '../watch/watch-observer.js'

/**
 * Long-running operations that are timed. `hash` covers the whole backend, `hash-kv` the keys at a
 * revision. `store-snapshot` lasts while a backend snapshot is held open for a client or a peer.
 * `received-snapshot` lasts from the first byte received until the snapshot is durable,
 * `received-snapshot-sync` from the last byte.
 */
export type LongWork =
  | 'defragmentation'
  | 'hash'
  | 'hash-kv'
  | 'store-snapshot'
  | 'received-snapshot'
  | 'received-snapshot-sync'

/** A client request and its latency. */
export interface TimedRequest {
  /** The decoded request. The observer must copy any bytes that it keeps. */
  readonly asked: OperationRequest | ReadRequest
  readonly isSuccess: boolean
  readonly tookMs: number
}

/** A read, with the keys of the original request. */
type ReadRequest =
  | Readonly<{ operation: 'range'; request: { key: Uint8Array; rangeEnd: Uint8Array } }>
  | Readonly<{ operation: 'readonlyTxn'; request: TxnRequest }>

/** Collects the slowest requests. */
interface SlowestObserver {
  /** Only slower requests are reported, ms. Read after every request, so it is a plain field. */
  readonly aboveMs: number
  add(request: TimedRequest): void
}

/** Receives a member's events and latencies, for metrics. These methods are called on hot paths. */
export interface MemberObserver extends WatchObserver {
  readonly slowest?: SlowestObserver | undefined
  /**
   * A v3 request was applied. As in etcd, a failure due to a compacted revision counts as a
   * success.
   */
  appliedV3(operation: V3Request['operation'], isSuccess: boolean, tookMs: number): void
  /** A v2 request was applied; `method` is its HTTP method. */
  appliedV2(method: string, isSuccess: boolean, tookMs: number): void
  /** A range request was served; `tookMs` counts from its arrival. */
  rangeServed(tookMs: number): void
  /** A read failed, or a read-only transaction was served. */
  readEnded(read: 'range' | 'readonlyTxn', isSuccess: boolean, tookMs: number): void
  /** A proposal completed; `tookMs` counts from its admission. */
  proposalEnded(operation: Operation, isSuccess: boolean, tookMs: number): void
  leaseGranted(ttlSeconds: number): void
  /** One compaction batch has run, blocking the main thread for `tookMs`. */
  compactionPaused(tookMs: number, freedRows: number): void
  /** A compaction finished; `tookMs` counts from its first batch and includes the pauses. */
  compactionFinished(tookMs: number): void
  /** A long-running operation succeeded. */
  worked(work: LongWork, tookMs: number): void
}
