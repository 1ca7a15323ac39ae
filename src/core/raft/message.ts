import type { Term } from '../../base/ids.js'
import {
  type LogIndex,
  type MemberId,
  memberId,
  NO_MEMBER,
  ZERO_INDEX,
  ZERO_TERM,
} from '../../base/ids.js'
import type { Entry, HardState, Message, Snapshot } from '../../wire/raftpb.js'

/** Target of MsgStorageAppend: the storage that makes entries, hard state and snapshots durable. */
export const LOCAL_APPEND_THREAD: MemberId = memberId(0xffff_ffff_ffff_ffffn)
/** Target of MsgStorageApply: the state machine that applies committed entries. */
export const LOCAL_APPLY_THREAD: MemberId = memberId(0xffff_ffff_ffff_fffen)

/**
 * A Raft message: the wire message plus `responses`, which is never sent.
 *
 * MsgStorageAppend carries the hard state in `term`, `vote` and `commit` (all zero: unchanged), the
 * `entries` to append and the `snapshot` to install. MsgStorageApply carries the `entries` to
 * apply.
 */
export interface RaftMessage extends Message {
  /**
   * On MsgStorageAppend and MsgStorageApply: to be delivered, in order, once the work is durable or
   * done. Those addressed to this member go back into `step`, the others to the network.
   */
  readonly responses?: readonly RaftMessage[] | undefined
}

export type MessageType = Message['type']

/**
 * Shared empty values: messages made here all have the same shape and allocate nothing for unused
 * fields.
 */
export const NO_BYTES: Uint8Array = new Uint8Array(0)
export const NO_ENTRIES: readonly Entry[] = Object.freeze([])

/** The fields for `createMessage`. Omitted ones are zero. */
export interface MessageFields {
  readonly type: MessageType
  readonly to?: MemberId
  readonly from?: MemberId
  readonly term?: Term
  readonly logTerm?: Term
  readonly index?: LogIndex
  readonly entries?: readonly Entry[]
  readonly commit?: LogIndex
  readonly snapshot?: Snapshot | undefined
  readonly reject?: boolean
  readonly rejectHint?: LogIndex
  readonly context?: Uint8Array
  readonly vote?: MemberId | undefined
  readonly responses?: readonly RaftMessage[] | undefined
}

/** Creates a complete message. The parameters `from` and `term` override those in `fields`. */
export function createMessage(
  fields: MessageFields,
  from: MemberId = fields.from ?? NO_MEMBER,
  term: Term = fields.term ?? ZERO_TERM,
): RaftMessage {
  return {
    type: fields.type,
    to: fields.to ?? NO_MEMBER,
    from,
    term,
    logTerm: fields.logTerm ?? ZERO_TERM,
    index: fields.index ?? ZERO_INDEX,
    entries: fields.entries ?? NO_ENTRIES,
    commit: fields.commit ?? ZERO_INDEX,
    snapshot: fields.snapshot,
    reject: fields.reject ?? false,
    rejectHint: fields.rejectHint ?? ZERO_INDEX,
    context: fields.context ?? NO_BYTES,
    vote: fields.vote,
    responses: fields.responses,
  }
}

/** The hard state that a MsgStorageAppend asks to persist; `undefined` when it is unchanged. */
export function hardStateOf(message: RaftMessage): HardState | undefined {
  const { term, vote = NO_MEMBER, commit } = message
  if (term === 0 && vote === NO_MEMBER && commit === 0) return undefined
  return { term, vote, commit }
}

/** Whether a snapshot is absent or empty. etcd <= 3.5 sends an empty one with every message. */
export function isEmptySnapshot(snapshot: Snapshot | undefined): boolean {
  return snapshot === undefined || snapshot.metadata.index === 0
}

/** Whether `id` names a local storage thread rather than a member. */
export function isLocalThread(id: MemberId): boolean {
  return id === LOCAL_APPEND_THREAD || id === LOCAL_APPLY_THREAD
}

/**
 * Messages that are valid only within a member. They are rejected if they come from the network.
 */
export const LOCAL_MESSAGES: ReadonlySet<MessageType> = new Set([
  'MsgHup',
  'MsgBeat',
  'MsgUnreachable',
  'MsgSnapStatus',
  'MsgCheckQuorum',
  'MsgStorageAppend',
  'MsgStorageAppendResp',
  'MsgStorageApply',
  'MsgStorageApplyResp',
] as const)

/** Responses to another member's message. They are rejected if they come from an unknown member. */
export const RESPONSE_MESSAGES: ReadonlySet<MessageType> = new Set([
  'MsgAppResp',
  'MsgVoteResp',
  'MsgHeartbeatResp',
  'MsgReadIndexResp',
  'MsgPreVoteResp',
] as const)
