import { AuthEvents } from './auth-events.js'
import { ClusterSupervisor } from './cluster-supervisor.js'
import { Compactor } from './compactor.js'
import { DeadMembers } from './dead-member-removal.js'
import { DowngradeService } from './downgrade-service.js'
import { EntryApplier } from './entry-applier.js'
import { Floods } from './floods.js'
import { Intake } from './intake.js'
import { LastRequests } from './last-requests.js'
import { LateHeartbeats } from './late-heartbeats.js'
import { Leadership } from './leadership.js'
import { LeadershipTransfer } from './leadership-transfer.js'
import { LeaseKeeper } from './lease-keeper.js'
import { LeaseQuestions } from './lease-questions.js'
import { LogWriter } from './log-writer.js'
import { MemberEvents } from './member-events.js'
import { MemberLife } from './member-life.js'
import type { MemberOptions } from './member-options.js'
import { MembershipService } from './membership-service.js'
import { PeerInbox } from './peer-inbox.js'
import { PlainPasswords } from './plain-passwords.js'
import { Proposals } from './proposals.js'
import { NoSpaceAlarm } from './quota.js'
import { RaftLoop } from './raft-loop.js'
import { Reactions } from './reactions.js'
import { Reads } from './reads.js'
import { SnapshotExchange } from './snapshot-exchange.js'
import { SnapshotKeeper } from './snapshot-keeper.js'
import { StoreUpkeep } from './store-upkeep.js'
import type { Tenants } from './tenants/tenants.js'
import { WorkTimes } from './work-times.js'

/** An object that has all options as its own fields. */
const WithOptions = class {
  constructor(options: MemberOptions) {
    Object.assign(this, options)
  }
} as new (
  options: MemberOptions,
) => MemberOptions

/**
 * What the parts of a member share: the options, the state as it is at present, and each other.
 * Every part holds this one object and calls the others by their names here, as in
 * `this.#member.intake.propose(...)`. A part whose constructor looks at another stands below it.
 */
export class MemberAssembly extends WithOptions {
  /** Who may vote, as of the entry that was applied last. */
  confState = this.storage.initialState().confState
  /** Who is held to limits; undefined = there is no tenant. */
  tenants: Tenants | undefined = undefined
  /** No new proposal is taken; those under way go on. */
  isEnding = false
  /** Nothing is taken any more. */
  isStopped = false
  /** A proposal or a read waits to be given to raft: the part that has it says so. */
  hasInput = false

  readonly events = new MemberEvents(this.log, this.id, this.settings)
  readonly authEvents = new AuthEvents(this.log, this.authObserver)
  readonly times = new WorkTimes(this)
  readonly proposals = new Proposals((proposal, outcome, nowMs) =>
    this.times.ended(proposal, outcome, nowMs),
  )
  readonly leadership = new Leadership(this.node.basicStatus().softState)
  readonly lateHeartbeats = new LateHeartbeats({ tickMs: this.settings.tickMs, log: this.log })
  readonly plainPasswords = new PlainPasswords(this)
  readonly logWriter = new LogWriter(this)
  readonly loop = new RaftLoop(this)
  readonly inbox = new PeerInbox(this)
  readonly floods = new Floods(this)
  readonly intake = new Intake(this)
  readonly reads = new Reads(this)
  readonly applier = new EntryApplier(this)
  readonly reactions = new Reactions(this)
  readonly transfer = new LeadershipTransfer(this)
  readonly lastRequests = new LastRequests(this)
  readonly members = new MembershipService(this)
  readonly downgrades = new DowngradeService(this)
  /** Undefined = dead members are not replaced. */
  readonly deadMembers = this.settings.replaceDeadAfterMs
    ? new DeadMembers(this, this.settings.replaceDeadAfterMs)
    : undefined
  readonly supervisor = new ClusterSupervisor(this)
  readonly leaseQuestions = new LeaseQuestions(this)
  readonly leases = new LeaseKeeper(this)
  readonly compactor = new Compactor(this)
  readonly snapshots = new SnapshotKeeper(this)
  readonly exchange = new SnapshotExchange(this)
  readonly upkeep = new StoreUpkeep(this)
  readonly noSpace = new NoSpaceAlarm(this)
  readonly life = new MemberLife(this)
}
