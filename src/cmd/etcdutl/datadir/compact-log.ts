import { CommandFailure } from '../../../cli/command-failure.js'
import { applyClusterRequest, isClusterRequest } from '../../../core/apply/cluster-request.js'
import { parseAttributes } from '../../../core/membership/cluster-member.js'
import { parseVersion } from '../../../core/membership/cluster-version.js'
import { removesLastVoter } from '../../../core/membership/dry-run.js'
import { Membership } from '../../../core/membership/membership.js'
import { readMembershipTree } from '../../../core/membership/membership-tree.js'
import { applyV2Request } from '../../../core/v2store/apply-request.js'
import type { V2Store } from '../../../core/v2store/store.js'
import type { BackendPosition } from '../../../member/compose/backend-position.js'
import { WalMetadata } from '../../../wire/disk-messages.js'
import { isKeyChange, openEntry } from '../../../wire/raft-envelope.js'
import { ConfChange, ConfState } from '../../../wire/raftpb.js'
import { type ReadLog, v2StoreOf } from './member-files.js'

/**
 * Replaces the Raft log entries that the backend has applied with a snapshot. A member that joins
 * later then receives the backend, and does not replay entries that its etcd version might
 * interpret differently.
 */
export function compactLog(read: ReadLog, backend: BackendPosition): ReadLog {
  const applied = read.entries.filter(({ index }) => index <= backend.index)
  const last = applied.at(-1)
  if (last === undefined) return read
  const tree = v2StoreOf(read.snapshot)
  const found = readMembershipTree(tree)
  if (found.kind === 'unreadable') throw new CommandFailure(found.reason)
  const membership = new Membership({
    clusterId: WalMetadata.decode(read.metadata).ClusterID,
    stored: found.stored,
    rowIds: backend.membership.members.map(({ id }) => id),
    removedRowIds: backend.membership.removed,
  })
  const voters = new Set(read.snapshot?.metadata.confState.voters)
  const learners = new Set(read.snapshot?.metadata.confState.learners)
  for (const { type, data } of applied) {
    if (type === 'EntryNormal' && !isKeyChange(data)) replayRequest(data, membership, tree)
    if (type !== 'EntryConfChange') continue
    const change = ConfChange.decode(data)
    const verdict = membership.validate(change, { isReplayed: true })
    if (verdict.kind !== 'valid' || removesLastVoter(change, [...voters])) continue
    membership.apply(verdict.change, { tree })
    if (change.type === 'ConfChangeUpdateNode') continue
    for (const ids of [voters, learners]) ids.delete(change.nodeId)
    if (change.type === 'ConfChangeAddNode') voters.add(change.nodeId)
    if (change.type === 'ConfChangeAddLearnerNode') learners.add(change.nodeId)
  }
  const confState = ConfState.create({ voters: [...voters], learners: [...learners] })
  const metadata = { index: last.index, term: last.term, confState }
  const entries = read.entries.slice(applied.length)
  return { ...read, entries, snapshot: { data: tree.saveNoCopy(), metadata } }
}

/** The effect of a request outside the backend, as `EntryApplier` replays it after a restart. */
function replayRequest(data: Uint8Array, membership: Membership, tree: V2Store): void {
  const opened = openEntry(data)
  if (opened.kind === 'v3' && isClusterRequest(opened))
    applyClusterRequest(membership, opened, { tree })
  if (opened.kind !== 'v2') return
  const result = applyV2Request(tree, opened.request, Date.now())
  if (result.kind === 'member-attributes') {
    const attributes = parseAttributes(result.attributes)
    if (attributes !== undefined) membership.setAttributes(result.memberId, attributes, { tree })
  } else if (result.kind === 'cluster-version') {
    const version = parseVersion(result.version)
    if (version !== undefined) membership.setVersion(version, { tree })
  }
}
