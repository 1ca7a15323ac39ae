import { exhaustive } from '../../base/invariant.js'

/** Why a proposal was dropped. The proposer may retry, on this or another member. */
export type DropReason =
  | 'no-leader'
  | 'forwarding-disabled'
  | 'not-a-member'
  | 'transfer-in-progress'
  | 'uncommitted-size-limit'

export type Dropped = Readonly<{ kind: 'dropped'; reason: DropReason }>
/** The message was ignored: it is a local-only message, or its sender is unknown. */
export type Refused = Readonly<{ kind: 'refused'; reason: 'local-message' | 'peer-not-found' }>

export type ProposeResult = 'ok' | Dropped
export type StepResult = 'ok' | Dropped | Refused

const dropped = (reason: DropReason): Dropped => Object.freeze({ kind: 'dropped', reason })

/** One shared object per reason, so that dropping a proposal allocates nothing. */
export const DROPPED: Readonly<Record<DropReason, Dropped>> = {
  'no-leader': dropped('no-leader'),
  'forwarding-disabled': dropped('forwarding-disabled'),
  'not-a-member': dropped('not-a-member'),
  'transfer-in-progress': dropped('transfer-in-progress'),
  'uncommitted-size-limit': dropped('uncommitted-size-limit'),
}
export const LOCAL_MESSAGE: Refused = Object.freeze({ kind: 'refused', reason: 'local-message' })
export const PEER_NOT_FOUND: Refused = Object.freeze({ kind: 'refused', reason: 'peer-not-found' })

/** etcd's error message for a result other than 'ok'. */
export function outcomeText(outcome: Dropped | Refused): string {
  switch (outcome.kind) {
    case 'dropped':
      return 'raft proposal dropped'
    case 'refused':
      return outcome.reason === 'local-message'
        ? 'raft: cannot step raft local message'
        : 'raft: cannot step as peer not found'
    default:
      return exhaustive(outcome)
  }
}
