import { addIndex, idToHex, NO_MEMBER, nextIndex, ZERO_INDEX, ZERO_TERM } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { Entry } from '../../wire/raftpb.js'
import { asConfChangeV2, decodeConfChange, describeConfChange } from './confchange/conf-change.js'
import { describeConfig } from './describe.js'
import { NO_BYTES } from './message.js'
import type { Raft } from './raft.js'
import { DROPPED, type ProposeResult } from './raft-outcome.js'
import { broadcastAppend } from './replication.js'

/** Appends proposed entries to the leader's log and replicates them, or drops them all. */
export function proposeAsLeader(raft: Raft, proposed: readonly Entry[]): ProposeResult {
  invariant(proposed.length > 0, 'a MsgProp has at least one entry')
  if (!raft.tracker.progress.has(raft.id)) return DROPPED['not-a-member']
  if (raft.leadTransferee !== NO_MEMBER) {
    raft.logger.debug(
      () =>
        `${raft.name} [term ${raft.term}] transfer leadership to ` +
        `${idToHex(raft.leadTransferee)} is in progress; dropping proposal`,
    )
    return DROPPED['transfer-in-progress']
  }
  if (!raft.appendAsLeader(checkedConfChanges(raft, proposed))) {
    return DROPPED['uncommitted-size-limit']
  }
  broadcastAppend(raft)
  return 'ok'
}

/** Replaces each configuration change that is not allowed now with an empty entry. */
function checkedConfChanges(raft: Raft, proposed: readonly Entry[]): readonly Entry[] {
  let checked: Entry[] | undefined
  for (let i = 0; i < proposed.length; i++) {
    const entry = proposed[i] as Entry
    if (entry.type === 'EntryNormal') continue
    const rejection = rejectionOf(raft, entry)
    if (rejection === undefined) {
      raft.pendingConfIndex = addIndex(nextIndex(raft.log.lastIndex()), i)
      continue
    }
    checked ??= proposed.slice()
    checked[i] = { type: 'EntryNormal', term: ZERO_TERM, index: ZERO_INDEX, data: NO_BYTES }
  }
  return checked ?? proposed
}

/** Why a configuration change may not be appended; undefined if it may. */
function rejectionOf(raft: Raft, entry: Entry): string | undefined {
  const change = decodeConfChange(entry)
  if (change === undefined) return undefined
  const applied = raft.log.applied
  const isJoint = raft.tracker.config.outgoing.size > 0
  const isLeaving = asConfChangeV2(change).changes.length === 0
  let rejection: string | undefined
  if (raft.pendingConfIndex > applied) {
    rejection =
      `possible unapplied conf change at index ${raft.pendingConfIndex} ` +
      `(applied to ${applied})`
  } else if (isJoint && !isLeaving) {
    rejection = 'must transition out of joint config first'
  } else if (!isJoint && isLeaving) {
    rejection = 'not in joint state; refusing empty conf change'
  }
  if (rejection === undefined || raft.config.disableConfChangeValidation) return undefined
  const reason = rejection
  raft.logger.info(
    () =>
      `${raft.name} ignoring conf change ${describeConfChange(change)} at config ` +
      `${describeConfig(raft.tracker.config)}: ${reason}`,
  )
  return rejection
}
