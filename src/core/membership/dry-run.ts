/** Predicts the effect of the membership changes in a Raft log before they are applied. */
import type { LogIndex, MemberId } from '../../base/ids.js'
import { ConfChange, type Entry } from '../../wire/raftpb.js'
import type { Membership } from './membership.js'

interface DryRunInput {
  /** The membership before the first entry. It is not modified. */
  readonly membership: Membership
  /** The voters of the Raft configuration before the first entry. */
  readonly voters: readonly MemberId[]
  readonly entries: readonly Entry[]
  /** The last entry that the backend has applied. */
  readonly appliedIndex: LogIndex
}

interface DryRunResult {
  /** The membership after the last entry. */
  readonly membership: Membership
  /** The first entry by which `--force-new-cluster` removes the last voter; undefined = none. */
  readonly lastVoterRemovedAt: LogIndex | undefined
}

/**
 * Whether a client's request would remove the last voter. A member that runs etcd may propose such
 * an entry, and it is skipped. The entries of `--force-new-cluster` have no request id, and are
 * checked at startup instead.
 */
export function removesLastVoter(change: ConfChange, voters: readonly MemberId[]): boolean {
  const isRequestedRemoval = change.type === 'ConfChangeRemoveNode' && change.id !== 0n
  return isRequestedRemoval && voters.length === 1 && voters[0] === change.nodeId
}

/** Validates and applies each change to a copy, as a member would. Cost: O(entries). */
export function dryRunChanges(input: DryRunInput): DryRunResult {
  const membership = input.membership.clone()
  const voters = new Set(input.voters)
  let lastVoterRemovedAt: LogIndex | undefined
  for (const { type, index, data } of input.entries) {
    if (type !== 'EntryConfChange') continue
    const change = ConfChange.decode(data)
    const verdict = membership.validate(change, { isReplayed: index <= input.appliedIndex })
    if (verdict.kind !== 'valid') continue
    if (removesLastVoter(change, [...voters])) continue
    membership.apply(verdict.change, {})
    if (change.type === 'ConfChangeAddNode') voters.add(change.nodeId)
    if (change.type !== 'ConfChangeRemoveNode') continue
    voters.delete(change.nodeId)
    if (voters.size === 0) lastVoterRemovedAt ??= index
  }
  return { membership, lastVoterRemovedAt }
}
