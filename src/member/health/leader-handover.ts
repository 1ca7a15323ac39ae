import { errors } from '../../base/errors.js'
import { type MemberId, NO_MEMBER } from '../../base/ids.js'
import { quorumOf } from '../../core/membership/reconfiguration.js'
import type { LeadershipTransfer } from '../cluster/leadership-transfer.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { LeaderPriorities } from '../raft/leader-priorities.js'
import type { Leadership } from '../raft/leadership.js'
import type { MemberHealth } from './member-health.js'
import type { SlowDiskDetector } from './slow-disk-detector.js'
import type { SpaceMonitor } from './space-monitor.js'

/**
 * The cooldown after a handover, ms. During it, a member that leads again hands over only for a
 * severe fault.
 */
const HANDOVER_COOLDOWN_MS = 5 * 60_000
/** During the cooldown, a disk stall must last this many further election timeouts. */
const COOLDOWN_STALL_TIMEOUTS = 4
/**
 * Election timeouts between two attempts to hand over. Raft accepts no proposals during the first
 * election timeout of an attempt.
 */
const RETRY_TIMEOUTS = 3

type Reason = 'disk_full' | 'disk_stalled' | 'disk_slow' | 'apply_lag'

interface LeaderHandoverOptions
  extends Pick<
    MemberOptions,
    'clock' | 'id' | 'log' | 'network' | 'node' | 'settings' | 'storage'
  > {
  readonly current: Pick<CurrentState, 'confState'>
  readonly priorities: Pick<LeaderPriorities, 'compare'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  readonly health: Pick<MemberHealth, 'isDiskBehindQuorum' | 'isDiskHung' | 'state'>
  readonly slowDisk: Pick<SlowDiskDetector, 'tick'>
  readonly space?: Pick<SpaceMonitor, 'isLow' | 'spaceOf'> | undefined
  readonly transfer: Pick<LeadershipTransfer, 'start'>
}

/**
 * Transfers leadership away from a member whose disk hangs, is nearly full, or is much slower than
 * its followers' disks. Such a leader still sends heartbeats, so no follower would replace it. The
 * cooldown keeps leadership from flapping if the fault follows the leader, or hits each member in
 * turn. A nearly full disk needs no cooldown, because leadership never goes to a follower that is
 * low on space.
 */
export class LeaderHandover {
  readonly #options: LeaderHandoverOptions
  #attemptedMs = Number.NEGATIVE_INFINITY
  #stalledTicks = 0
  /** The target of the last attempt, if that attempt failed. */
  #failedTarget: MemberId = NO_MEMBER

  constructor(options: LeaderHandoverOptions) {
    this.#options = options
  }

  /** Whether this follower could win an election, and would have no reason to hand over again. */
  get isFitToLead(): boolean {
    const { clock, current, health, id: self, network, space } = this.#options
    if (health.state !== 'healthy' || space?.isLow) return false
    if (clock.monotonicMs() - this.#attemptedMs < HANDOVER_COOLDOWN_MS) return false
    const { voters } = current.confState
    const reached = voters.filter((id) => id === self || network.activeSinceMs(id) !== undefined)
    return reached.length >= quorumOf(voters.length)
  }

  /** Called each `tickMs`. */
  tick(nowMs: number): void {
    const { health, leadership, settings, slowDisk } = this.#options
    const isSlow = slowDisk.tick()
    this.#stalledTicks = health.isDiskBehindQuorum ? this.#stalledTicks + 1 : 0
    const sinceMs = nowMs - this.#attemptedMs
    if (!leadership.isLeader || sinceMs < RETRY_TIMEOUTS * settings.electionTimeoutMs) return
    const isCoolingDown = sinceMs < HANDOVER_COOLDOWN_MS
    const stalledTicksMax = isCoolingDown ? COOLDOWN_STALL_TIMEOUTS * settings.electionTicks : 0
    if (this.#options.space?.isLow && this.#handOver('disk_full', nowMs)) return
    // While a follower needs a snapshot from this hung disk, the followers cannot commit on their
    // own, so the stall is not detected by comparing with them.
    const blocksQuorum = health.isDiskHung && this.#hasQuorumWithoutSelf()
    if (this.#stalledTicks > stalledTicksMax || blocksQuorum) this.#handOver('disk_stalled', nowMs)
    else if (isSlow && !isCoolingDown) this.#handOver('disk_slow', nowMs)
    else if (health.state === 'apply_lag' && (!isCoolingDown || this.#failedTarget !== NO_MEMBER))
      this.#handOver('apply_lag', nowMs)
  }

  /** Whether the other voters that are connected are a quorum. */
  #hasQuorumWithoutSelf(): boolean {
    const { id: self, network, node } = this.#options
    const voters = [...node.status().progress].filter(([, { isLearner }]) => !isLearner)
    const others = voters.filter(([id]) => id !== self && network.activeSinceMs(id) !== undefined)
    return others.length >= quorumOf(voters.length)
  }

  /** Returns false if no follower can take over. */
  #handOver(reason: Reason, nowMs: number): boolean {
    const { leadership, log, settings, transfer } = this.#options
    const target = this.#target(reason)
    if (target === undefined) return false
    this.#attemptedMs = nowMs
    log.warn('handing over leadership; check the disk of this member', { reason })
    transfer.start(target, settings.electionTimeoutMs, (failure) => {
      this.#failedTarget = leadership.isLeader ? target : NO_MEMBER
      if (failure !== undefined)
        log.warn('leadership transfer failed', { error: errors[failure].message })
    })
    return true
  }

  /** A connected voter that has every committed entry; undefined during another transfer. */
  #target(reason: Reason): MemberId | undefined {
    const { id: self, network, node, priorities, space, storage } = this.#options
    const { leadTransferee, progress } = node.status()
    if (leadTransferee !== NO_MEMBER) return undefined
    // A follower that has stored no more than a stalled leader may be stalled too.
    const firstUnstored = reason === 'disk_stalled' ? storage.lastIndex() + 1 : 0
    const matchMin = Math.max(node.committed, firstUnstored)
    const ready = [...progress]
      .filter(([id, { isLearner, match }]) => id !== self && !isLearner && match >= matchMin)
      .map(([id]) => id)
      .filter((id) => network.activeSinceMs(id) !== undefined)
    const ample = ready.filter((id) => space?.spaceOf(id) === 'ample')
    const unknown = ready.filter((id) => space?.spaceOf(id) !== 'low')
    const preferred = [ample, unknown, reason === 'disk_full' ? [] : ready]
    const candidates = preferred.find((ids) => ids.length > 0) ?? []
    const order = (a: MemberId, b: MemberId): number => priorities.compare(a, b) || Number(a - b)
    candidates.sort(order)
    // Start after the voter that failed, so that each one is tried in turn.
    const failed = this.#failedTarget
    return candidates.find((id) => failed === NO_MEMBER || order(id, failed) > 0) ?? candidates[0]
  }
}
