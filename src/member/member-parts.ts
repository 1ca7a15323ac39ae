/**
 * What a member is composed of beside its own logic: narrow interfaces that its real and simulated
 * parts have.
 */
import type { MemberId } from '../base/ids.js'
import type { SilenceReport } from '../core/membership/dead-members.js'
import type { Entry, HardState, Snapshot } from '../wire/raftpb.js'

/** Ends an operation: undefined when it succeeded. */
export type Done = (failure: Error | undefined) => void

/** Reports a failure after which the member must not acknowledge anything more. */
export type OnFatal = (message: string, cause?: unknown) => void

/** The write-ahead log as the member uses it. Completions come in order. */
export interface MemberLog {
  /** Bytes that wait for the disk. */
  readonly queuedBytes: number
  /** Frees the memory that is kept for the next writes, where there is any. */
  forgetBuffers?(): void
  /** One durable write; without `mustSync` it may stay in the operating system's memory. */
  save(
    write: {
      readonly hardState: HardState | undefined
      readonly entries: readonly Entry[]
      readonly mustSync: boolean
    },
    done: Done,
  ): void
  /**
   * Makes a snapshot durable: its file first, then its record in the log; then frees what it
   * replaces.
   */
  saveSnapshot(snapshot: Snapshot, done: Done): void
  close(done: Done): void
}

/** Calls that only the leader can answer, carried to it. */
export interface LeaderCalls {
  keepAlive(urls: readonly string[], id: bigint, done: (outcome: LeaseAnswer) => void): void
  timeToLive(
    urls: readonly string[],
    request: { readonly id: bigint; readonly keys: boolean },
    done: (outcome: TimeToLiveAnswer) => void,
  ): void
  promote(
    urls: readonly string[],
    id: MemberId,
    done: (outcome: PromoteAnswer) => void,
    token?: string,
  ): void
  /** `/version` of every other member; undefined for those that did not answer. */
  versions(
    members: readonly { readonly id: MemberId; readonly peerUrls: readonly string[] }[],
    done: (versions: readonly (string | undefined)[]) => void,
  ): void
  /** Whom each of these members has not heard lately. */
  silences(
    members: readonly { readonly peerUrls: readonly string[] }[],
    done: (answers: readonly SilenceAnswer[]) => void,
  ): void
}

/** `silent`: no answer came. `unable`: members of etcd, and older ones of ours, do not know. */
export type SilenceAnswer = SilenceReport | 'silent' | 'unable'

type Unreachable = {
  readonly kind: 'failed'
  readonly code: 'LEASE_NOT_FOUND' | 'TIMEOUT' | 'NO_LEADER'
}

export type LeaseAnswer = { readonly kind: 'renewed'; readonly ttlSeconds: number } | Unreachable
export type TimeToLiveAnswer =
  | {
      readonly kind: 'found'
      /** Whole seconds left. */
      readonly ttlSeconds: number
      readonly grantedTtlSeconds: number
      /** As latin1 strings. */
      readonly keys: readonly string[]
    }
  | Unreachable
export type PromoteAnswer =
  | { readonly kind: 'changed' }
  | {
      readonly kind: 'failed'
      readonly code:
        | 'MEMBER_NOT_FOUND'
        | 'MEMBER_NOT_LEARNER'
        | 'LEARNER_NOT_READY'
        | 'NO_LEADER'
        | 'TIMEOUT'
    }
