import type { Alarms } from '../core/apply/alarms.js'
import type { StateMachine } from '../core/apply/state-machine.js'
import type { V3AuthState } from '../core/auth/v3-auth-state.js'
import type { Lessor } from '../core/lease/lessor.js'
import type { Membership } from '../core/membership/membership.js'
import type { MembershipRows } from '../core/membership/sinks.js'
import type { MvccStore } from '../core/mvcc/mvcc-store.js'
import type { V2Store } from '../core/v2store/store.js'
import type { Backend } from '../store/backend/backend.js'

/** The state that is derived from the Raft log. Installing a snapshot replaces it as a whole. */
export interface ReplicatedState {
  /** The durable storage that the other fields read from and write to. */
  readonly backend: Backend
  readonly membershipRows: MembershipRows
  readonly store: MvccStore
  readonly lessor: Lessor
  readonly alarms: Alarms
  readonly auth: V3AuthState
  readonly membership: Membership
  readonly v2: V2Store
  readonly machine: StateMachine
}
