/** Interfaces to the WAL and to other members, with a real and a simulated implementation. */

import type { MemberId } from '../base/ids.js'
import type { SilenceReport } from '../core/membership/dead-members.js'
import type { DataLoss } from '../core/raft/rollback.js'
import type { LargeSnapshot } from '../store/snapshot/snapshot-file.js'
import type { Entry, HardState } from '../wire/raftpb.js'

/** Completion callback; `failure` is undefined on success. */
export type Done = (failure: Error | undefined) => void

/** Reports a failure after which the member must not acknowledge anything more. */
export type OnFatal = (message: string, cause?: unknown) => void

/** The WAL as the member uses it. Operations complete in order. */
export interface MemberWal {
  /** Bytes that are queued for the disk. */
  readonly queuedBytes: number
  /** Releases the buffers that are kept for future writes, if any. */
  releaseBuffers?(): void
  /** Appends to the WAL. Without `mustSync` the data may stay in the page cache. */
  save(
    write: {
      readonly hardState: HardState | undefined
      readonly entries: readonly Entry[]
      readonly mustSync: boolean
    },
    done: Done,
  ): void
  /**
   * Makes a snapshot durable: first its file, then its WAL record. The WAL segments that it covers
   * are released once a commit index at or above it is durable too.
   */
  saveSnapshot(snapshot: LargeSnapshot, done: Done): void
  close(done: Done): void
}

/** HTTP requests to other members, mostly those that only the leader can serve. */
export interface LeaderCalls {
  keepAlive(urls: readonly string[], id: bigint, done: (outcome: KeepAliveResult) => void): void
  /**
   * Renews several leases with one call. An outcome is undefined if the leader did not wait for it.
   * `unsupported`: the leader runs etcd.
   */
  keepAliveBatch(
    urls: readonly string[],
    ids: readonly bigint[],
    done: (outcomes: readonly (KeepAliveResult | undefined)[] | 'unsupported') => void,
  ): void
  timeToLive(urls: readonly string[], id: bigint, done: (outcome: TimeToLiveResult) => void): void
  /** Like `keepAliveBatch`. `unsupported`: the leader runs etcd or an earlier release. */
  timeToLiveBatch(
    urls: readonly string[],
    ids: readonly bigint[],
    done: (outcomes: readonly (TimeToLiveResult | undefined)[] | 'unsupported') => void,
  ): void
  promote(
    urls: readonly string[],
    id: MemberId,
    done: (outcome: PromoteResult) => void,
    token?: string,
  ): void
  /** Fetches `/version` of each member; undefined for a member that did not respond. */
  versions(
    members: readonly { readonly id: MemberId; readonly peerUrls: readonly string[] }[],
    done: (versions: readonly (string | undefined)[]) => void,
  ): void
  /** Asks each member how long it has not heard from the others. */
  silences(
    members: readonly { readonly peerUrls: readonly string[] }[],
    done: (answers: readonly SilenceResult[]) => void,
  ): void
}

export type DataLossFinding =
  | { readonly kind: 'none' }
  | { readonly kind: 'lost'; readonly loss: DataLoss }
  | { readonly kind: 'unknown'; readonly reason: string }

/**
 * Asks the first of these peer URLs that responds whether this member ran before. A loss is durably
 * recorded before `done` is called.
 */
export type FindDataLoss = (urls: readonly string[], done: (found: DataLossFinding) => void) => void

/** `silent`: no response. `unable`: the member runs etcd. */
type SilenceResult = SilenceReport | 'silent' | 'unable'

type Unreachable = {
  readonly kind: 'failed'
  readonly code: 'LEASE_NOT_FOUND' | 'TIMEOUT' | 'NO_LEADER'
}

export type KeepAliveResult =
  | { readonly kind: 'renewed'; readonly ttlSeconds: number }
  | Unreachable
export type TimeToLiveResult =
  | {
      readonly kind: 'found'
      /** Remaining TTL in whole seconds. */
      readonly ttlSeconds: number
      readonly grantedTtlSeconds: number
    }
  | Unreachable
type PromoteResult =
  | { readonly kind: 'changed' }
  | {
      readonly kind: 'failed'
      readonly code:
        | 'MEMBER_NOT_FOUND'
        | 'MEMBER_NOT_LEARNER'
        | 'LEARNER_NOT_READY'
        | 'PERMISSION_DENIED'
        | 'NO_LEADER'
        | 'TIMEOUT'
    }
