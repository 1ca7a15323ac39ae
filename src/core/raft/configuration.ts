/** Activates configurations: at startup, from a snapshot, and when changes are applied. */

import { NO_MEMBER } from '../../base/ids.js'
import { exhaustive, invariant } from '../../base/invariant.js'
import type { ConfChangeV2, ConfState } from '../../wire/raftpb.js'
import { type ChangeResult, ConfChanger, type Membership } from './confchange/changer.js'
import { pathOf } from './confchange/conf-change.js'
import { restoreMembership } from './confchange/restore.js'
import { describeConfig, describeConfState } from './describe.js'
import type { Raft } from './raft.js'
import { broadcastAppend, maybeCommit, maybeSendAppend } from './replication.js'
import { sortedIds } from './tracker/progress-tracker.js'

/** Applies a committed change. One that is invalid for the current configuration is a bug. */
export function applyConfChange(raft: Raft, change: ConfChangeV2): ConfState {
  const result = computeChange(raft, change)
  invariant(typeof result !== 'string', 'a committed configuration change is valid', () =>
    String(result),
  )
  return switchTo(raft, result)
}

function computeChange(raft: Raft, change: ConfChangeV2): ChangeResult {
  const changer = new ConfChanger(raft.tracker, raft.log.lastIndex())
  const path = pathOf(change)
  switch (path) {
    case 'simple':
      return changer.simple(change.changes)
    case 'joint-auto-leave':
      return changer.enterJoint(true, change.changes)
    case 'joint-explicit-leave':
      return changer.enterJoint(false, change.changes)
    case 'leave-joint':
      return changer.leaveJoint()
    default:
      return exhaustive(path)
  }
}

/** Activates the configuration that `state` describes, with fresh progress. */
export function restoreConfiguration(raft: Raft, state: ConfState): void {
  const result = restoreMembership(raft.tracker, raft.log.lastIndex(), state)
  invariant(typeof result !== 'string', 'a stored configuration is valid', () => {
    return `${describeConfState(state)}: ${String(result)}`
  })
  const restored = describeConfState(switchTo(raft, result))
  const wanted = describeConfState(sorted(state))
  invariant(restored === wanted, 'a restored configuration equals the stored one', () => {
    return `${restored} ${wanted}`
  })
}

function sorted(state: ConfState): ConfState {
  return {
    voters: sortedIds(state.voters),
    learners: sortedIds(state.learners),
    votersOutgoing: sortedIds(state.votersOutgoing),
    learnersNext: sortedIds(state.learnersNext),
    autoLeave: state.autoLeave,
  }
}

function switchTo(raft: Raft, membership: Membership): ConfState {
  const { tracker } = raft
  tracker.replace(membership.config, membership.progress)
  raft.logger.info(() => `${raft.name} switched to configuration ${describeConfig(tracker.config)}`)
  const state = tracker.confState()
  if (raft.role !== 'leader') return state
  const own = tracker.progress.get(raft.id)
  if (own === undefined || own.isLearner) {
    // Without stepDownOnRemoval it keeps leading until another member campaigns, so that the change
    // that removes it still propagates (Raft §6). It no longer counts itself in the quorum.
    if (raft.config.stepDownOnRemoval) raft.becomeFollower(raft.term, NO_MEMBER)
    return state
  }
  if (maybeCommit(raft)) {
    // The quorum may be smaller now. If that commits more entries, notify all followers.
    broadcastAppend(raft)
  } else {
    // Probe new members now instead of at the next heartbeat.
    for (const member of tracker.members) {
      if (member.id !== raft.id) maybeSendAppend(raft, member, false)
    }
  }
  if (raft.leadTransferee !== NO_MEMBER && !tracker.isVoter(raft.leadTransferee)) {
    raft.abortLeaderTransfer()
  }
  return state
}
