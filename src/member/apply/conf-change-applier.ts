import { NO_MEMBER, requestId } from '../../base/ids.js'
import { exhaustive, invariant } from '../../base/invariant.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import { removesLastVoter } from '../../core/membership/dry-run.js'
import { membershipErrors } from '../../core/membership/membership.js'
import type { RawNode } from '../../core/raft/raw-node.js'
import type { PeerNetwork } from '../../ports/peer-network.js'
import type { ConfChange, ConfChangeV2, ConfState } from '../../wire/raftpb.js'
import type { DeadMembers } from '../cluster/dead-member-removal.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { PeerInbox } from '../raft/peer-inbox.js'
import type { PendingProposals } from '../raft/pending-proposals.js'
import { encodeConfState } from './conf-state-row.js'

const LAST_VOTER = { kind: 'refused', error: 'LAST_VOTER' } as const

export interface ConfChangeApplierOptions
  extends Pick<MemberOptions, 'clusterId' | 'id' | 'log' | 'removedAtStart'> {
  readonly current: Pick<CurrentState, 'confState' | 'setConfState' | 'state'>
  readonly proposals: Pick<PendingProposals, 'settle'>
  readonly node: Pick<RawNode, 'applyConfChange'>
  readonly network: Pick<PeerNetwork, 'addPeer' | 'updatePeer' | 'removePeer'>
  readonly inbox: Pick<PeerInbox, 'removedFromCluster'>
  readonly deadMembers?: Pick<DeadMembers, 'onJoinRejected'> | undefined
}

/** The fields that identify the local member in etcd's log lines about the cluster. */
export const idFields = ({
  clusterId,
  id,
}: Pick<MemberOptions, 'clusterId' | 'id'>): Readonly<Record<string, string>> => ({
  'cluster-id': clusterId.toString(16),
  'local-member-id': id.toString(16),
})

/** Applies committed membership changes to the membership, to Raft and to the peer network. */
export class ConfChangeApplier {
  readonly #options: ConfChangeApplierOptions

  constructor(options: ConfChangeApplierOptions) {
    this.#options = options
  }

  /** `isNew` is false for a replayed entry, whose rows the backend already has. */
  apply(change: ConfChange, isNew: boolean): void {
    const { log, node, proposals } = this.#options
    const { state } = this.#options.current
    const { membership, membershipRows, store, v2 } = state
    const id = requestId(change.id)
    // An offline replay does not update the Raft configuration, so the voters of the membership
    // must show the same result.
    const voterLists = [this.#options.current.confState.voters, membership.votingMemberIds()]
    const verdict = voterLists.every((voters) => removesLastVoter(change, voters))
      ? LAST_VOTER
      : membership.validate(change, { isReplayed: !isNew })
    if (verdict.kind !== 'valid') {
      // Raft waits for every change to be applied, so a rejected one is applied without a member
      // id.
      this.#setConfState(node.applyConfChange({ ...change, nodeId: NO_MEMBER }), isNew)
      const error = verdict.kind === 'refused' ? membershipErrors[verdict.error] : undefined
      if (isNew && error !== undefined) {
        log.error('Validation on configuration change failed', { error: error.text })
      }
      const code = error?.code ?? 'INTERNAL'
      if (isNew && code === 'TOO_MANY_LEARNERS') this.#options.deadMembers?.onJoinRejected()
      proposals.settle(id, { kind: 'failed', code })
      return
    }
    this.#setConfState(node.applyConfChange(change), isNew)
    const applied = verdict.change
    const changed = applied.kind === 'add' ? applied.member.id : applied.id
    const before = membership.member(changed)
    membership.apply(applied, { tree: v2, rows: isNew ? membershipRows : undefined })
    const member = membership.member(changed) ?? before
    const isMember = membership.member(changed) !== undefined
    invariant(isMember !== membership.isRemoved(changed), 'an id is either a member or removed')
    invariant(member !== undefined, 'a membership change refers to a member')
    // Respond first: the next line stops a member that removes itself.
    proposals.settle(id, { kind: 'applied', response: {}, revision: store.currentRevision })
    this.#updatePeers(member, applied.kind)
  }

  /** Changes only the Raft configuration, because such an entry describes no member. */
  applyJoint(change: ConfChangeV2, isNew: boolean): void {
    this.#setConfState(this.#options.node.applyConfChange(change), isNew)
  }

  /** Logs a membership change and updates the network's peers. */
  #updatePeers(member: ClusterMember, kind: 'add' | 'promote' | 'remove' | 'update'): void {
    const { id: self, inbox, log, network, removedAtStart } = this.#options
    const fields = idFields(this.#options)
    const { id, isLearner, peerUrls: urls } = member
    const isSelf = id === self
    const isPeer = !isSelf && !removedAtStart.has(id)
    const shown = id.toString(16)
    switch (kind) {
      case 'add':
        log.info('added member', {
          ...fields,
          'added-peer-id': shown,
          'added-peer-peer-urls': urls,
          'added-peer-is-learner': isLearner,
        })
        if (isPeer) network.addPeer(id, urls)
        return
      case 'update':
        log.info('updated member', {
          ...fields,
          'updated-remote-peer-id': shown,
          'updated-remote-peer-urls': urls,
        })
        if (isPeer) network.updatePeer(id, urls)
        return
      case 'promote':
        log.info('promote member', { ...fields, 'promoted-member-id': shown })
        return
      case 'remove':
        log.info('removed member', {
          ...fields,
          'removed-remote-peer-id': shown,
          'removed-remote-peer-urls': urls,
          'removed-remote-peer-is-learner': isLearner,
        })
        if (isSelf) inbox.removedFromCluster()
        if (isPeer) network.removePeer(id)
        return
      default:
        exhaustive(kind)
    }
  }

  #setConfState(confState: ConfState, isNew: boolean): void {
    this.#options.current.setConfState(confState)
    if (isNew)
      this.#options.current.state.backend.rows.putMeta('confState', encodeConfState(confState))
  }
}
