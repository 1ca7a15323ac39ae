import { ZERO_INDEX, ZERO_TERM } from '../../../base/ids.js'
import { exhaustive, invariant } from '../../../base/invariant.js'
import { ConfChange, ConfChangeV2, type Entry } from '../../../wire/raftpb.js'

/** Whether a change uses joint consensus, and if so how the joint configuration is left. */
export type ChangePath = 'simple' | 'joint-auto-leave' | 'joint-explicit-leave' | 'leave-joint'

/** The general form of a change. */
export function asConfChangeV2(change: ConfChange | ConfChangeV2): ConfChangeV2 {
  if ('changes' in change) return change
  return {
    transition: 'ConfChangeTransitionAuto',
    changes: [{ type: change.type, nodeId: change.nodeId }],
    context: change.context,
  }
}

/** The entry that proposes a change. The leader assigns term and index. */
export function encodeConfChange(change: ConfChange | ConfChangeV2): Entry {
  const isV2 = 'changes' in change
  return {
    type: isV2 ? 'EntryConfChangeV2' : 'EntryConfChange',
    term: ZERO_TERM,
    index: ZERO_INDEX,
    data: isV2 ? ConfChangeV2.encode(change) : ConfChange.encode(change),
  }
}

/**
 * Decodes the change in an entry; undefined for a normal entry. Throws WireError on invalid bytes.
 */
export function decodeConfChange(entry: Entry): ConfChange | ConfChangeV2 | undefined {
  switch (entry.type) {
    case 'EntryConfChange':
      return ConfChange.decode(entry.data)
    case 'EntryConfChangeV2':
      return ConfChangeV2.decode(entry.data)
    case 'EntryNormal':
    case 'UNKNOWN':
      return undefined
    default:
      return exhaustive(entry.type)
  }
}

/** Whether the change only requests leaving the joint configuration. */
function wantsToLeaveJoint(change: ConfChangeV2): boolean {
  return change.changes.length === 0 && change.transition === 'ConfChangeTransitionAuto'
}

/** How to carry out a change. A single change with the automatic transition is a simple one. */
export function pathOf(change: ConfChangeV2): ChangePath {
  if (wantsToLeaveJoint(change)) return 'leave-joint'
  switch (change.transition) {
    case 'ConfChangeTransitionAuto':
      return change.changes.length > 1 ? 'joint-auto-leave' : 'simple'
    case 'ConfChangeTransitionJointImplicit':
      return 'joint-auto-leave'
    case 'ConfChangeTransitionJointExplicit':
      return 'joint-explicit-leave'
    case 'UNKNOWN':
      return invariant(false, 'a configuration change has a known transition') as never
    default:
      return exhaustive(change.transition)
  }
}

/** A change as etcd's log lines show it. */
export function describeConfChange(change: ConfChange | ConfChangeV2): string {
  if (!('changes' in change)) {
    const id = change.id === 0n ? '' : `id:${change.id} `
    return `${id}type:${change.type} node_id:${change.nodeId}`
  }
  const changes = change.changes.map(({ type, nodeId }) => {
    return ` changes:{type:${type} node_id:${nodeId}}`
  })
  return `transition:${change.transition}${changes.join('')}`
}
