import { mark } from '../../base/fault-injection/buggify.js'
import { humanSize } from '../../base/format/human-size.js'
import { idToHex, logIndex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import { payloadsSize } from '../../core/raft/entry-size.js'
import type { RaftMessage } from '../../core/raft/raw-node.js'
import type { DiskUsage } from '../../ports/disk.js'
import type { DiskSpace } from '../../store/space/disk-space.js'
import type { Message } from '../../wire/raftpb.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'

/** An entry is written twice: to the WAL and to the backend. */
const COPIES = 2
/** Below this multiple of the low-space threshold, every write measures the free space. */
const NEAR_FACTOR = 8
/**
 * Above that level, the free space is measured only at this interval, to save CPU time on an idle
 * member.
 */
const AMPLE_TICKS = 5
/** A follower with a full disk accepts entries for this long, so that its requests can finish. */
const GRACE_TICKS = 5
/** Share of the headroom that a follower leaves free even for entries that the cluster needs. */
const ENTRY_MARGIN_SHARE = 1 / 4
/** Election timeouts between a snapshot that did not fit and the next attempt. */
const SNAPSHOT_BACKOFF_TIMEOUTS = 10
/** Larger snapshot budgets are reported as this value, which also stands for an unknown budget. */
const BUDGET_BYTES_MAX = 2 ** 40

/** `unknown`: the member reports nothing, like etcd. */
type PeerSpace = 'ample' | 'low' | 'unknown'

/** What a follower's last heartbeat response said. */
interface Report {
  readonly tick: number
  readonly space: PeerSpace
  readonly snapshotBudgetBytes: number
}

interface SpaceMonitorOptions
  extends Pick<MemberOptions, 'id' | 'log' | 'node' | 'settings' | 'wal'> {
  readonly space: DiskSpace
  readonly current: Pick<CurrentState, 'confState' | 'state'>
  readonly leadership: Pick<Leadership, 'isLeader' | 'leaderId'>
  /** Payload of this member's proposals that are not applied yet. */
  readonly proposedBytes: () => number
  /** A snapshot that `holdsSnapshot` held back may be requested again. */
  readonly onSnapshotReleased: (follower: MemberId) => void
}

/**
 * Decides what a member does when disks run out of space:
 *
 * - A follower stops accepting entries before it has used its headroom, and catches up later.
 * - While the voters that are not low on space form no quorum, all members reject growth. The
 *   followers then use their last space too, for the deletions and compactions that free more.
 * - A leader sends no snapshot that the follower could not store.
 *
 * The members exchange this in heartbeats: see docs/internals/formats/peer-protocol.md.
 *
 * States of this member's disk, by the free space that accepted entries leave:
 *
 * | state | begins | ends |
 * |---|---|---|
 * | ample | | |
 * | low (`isLow`) | below `lowBytes` | one headroom above that, with a whole reserve |
 * | in its headroom (also low) | below `headroomBytes` | at twice that |
 * | waiting (also low) | a write does not fit | when the write succeeds |
 *
 * What follows from them:
 *
 * | state | holds while |
 * |---|---|
 * | this member is full (`isFull`) | it waits, or follows but has no space for entries |
 * | the cluster `rejectsGrowth` | a voter is low, and the leader finds no quorum among the others |
 *
 * A leader knows each follower as `ample`, `low` or `unknown` (`spaceOf`). One that has not
 * responded for an election timeout counts toward no quorum.
 */
export class SpaceMonitor {
  readonly #options: SpaceMonitorOptions
  #ticks = 0
  #isLow = false
  #wasRejecting = false
  /** Since when the headroom has been in use. */
  #fullSinceTick: number | undefined
  #droppedTick = Number.NEGATIVE_INFINITY
  #snapshotBudgetBytes = BUDGET_BYTES_MAX
  #snapshotBackoffEndTick = 0
  /** The leader's last heartbeat. */
  #heartbeat = { tick: 0, rejectsGrowth: false, heldBytes: 0 }
  /** As a leader: the first tick, the followers' reports, and the sizes of the held snapshots. */
  #leadingSinceTick = 0
  readonly #reports = new Map<MemberId, Report>()
  readonly #held = new Map<MemberId, number>()

  constructor(options: SpaceMonitorOptions) {
    this.#options = options
  }

  /** As last measured. */
  get usage(): DiskUsage {
    return this.#options.space.usage
  }

  /** Whether this member's disk is nearly full. */
  get isLow(): boolean {
    return this.#isLow || this.#options.space.isWaiting
  }

  /** Whether this member cannot keep up with the cluster for lack of space. */
  get isFull(): boolean {
    const { leadership, space } = this.#options
    if (space.isWaiting) return true
    if (leadership.isLeader || leadership.leaderId === NO_MEMBER) return false
    return this.isMissingEntries || (this.#fullSinceTick !== undefined && !this.rejectsGrowth)
  }

  /** Whether the leader has entries or a snapshot that do not fit on this follower's disk. */
  get isMissingEntries(): boolean {
    if (this.#heartbeat.heldBytes > 0 && this.#isRecent(this.#heartbeat.tick)) return true
    return this.#isRecent(this.#droppedTick)
  }

  /** Whether writes that add data must fail. */
  get rejectsGrowth(): boolean {
    const { current, id: self, leadership } = this.#options
    const { voters } = current.confState
    if (!leadership.isLeader && voters.length > 1)
      return this.#heartbeat.rejectsGrowth && this.#isRecent(this.#heartbeat.tick)
    const ownSpace = this.isLow ? 'low' : 'ample'
    // Voters whose space is unknown may well form a quorum, and a leader that is low on space hands
    // over to one of them. If it still leads when it reaches its headroom, it accepts more writes
    // only if a quorum has reported free space.
    const reliesOnUnknown = this.#fullSinceTick === undefined && !this.#options.space.isWaiting
    let lowCount = 0
    let usableCount = 0
    for (const id of voters) {
      const space = id === self ? ownSpace : this.spaceOf(id)
      const heardTick = this.#reports.get(id)?.tick ?? this.#leadingSinceTick
      if (space === 'low') lowCount++
      else if (space === 'unknown' && !reliesOnUnknown) continue
      else if (id === self || this.#isRecent(heardTick)) usableCount++
    }
    return lowCount > 0 && usableCount <= voters.length / 2
  }

  /** Like `rejectsGrowth`, for a write that arrives now. Writes can be faster than ticks. */
  checkRejectsGrowth(): boolean {
    if (this.#isNear) this.#update()
    return this.rejectsGrowth
  }

  /** What this leader has last heard from the follower. */
  spaceOf(follower: MemberId): PeerSpace {
    return this.#reports.get(follower)?.space ?? 'unknown'
  }

  start(): void {
    this.#options.space.start()
    this.#update()
  }

  /** See `DiskSpace.stop`. */
  stop(): void {
    this.#options.space.stop()
  }

  /** Called each `tickMs`. */
  tick(): void {
    const { leadership, log, space } = this.#options
    if (++this.#ticks % AMPLE_TICKS === 0 || this.#isNear || space.isWaiting) this.#update()
    space.tick()
    if (leadership.isLeader) this.#releaseSnapshots()
    else this.#stopLeading()
    if (this.rejectsGrowth === this.#wasRejecting) return
    this.#wasRejecting = !this.#wasRejecting
    if (!this.#wasRejecting) log.info('accepting all writes again')
    else {
      mark('member/growth-rejected')
      log.warn('rejecting writes that add data: no quorum has free disk space')
    }
  }

  /** Adds this member's part to an outgoing heartbeat or heartbeat response. */
  annotate(message: RaftMessage): RaftMessage {
    if (message.type === 'MsgHeartbeatResp')
      return { ...message, reject: this.isLow, rejectHint: logIndex(1 + this.#snapshotBudgetBytes) }
    if (message.type !== 'MsgHeartbeat') return message
    const [reject, heldBytes] = [this.rejectsGrowth, this.#held.get(message.to) ?? 0]
    if (!reject && heldBytes === 0) return message
    return { ...message, reject, rejectHint: logIndex(heldBytes) }
  }

  /** Called for each message that Raft has handled. */
  onMessage({ type, from, term, reject, rejectHint }: Message): void {
    const tick = this.#ticks
    if (type === 'MsgHeartbeatResp') {
      const snapshotBudgetBytes = rejectHint === 0 ? BUDGET_BYTES_MAX : rejectHint - 1
      const space = rejectHint === 0 ? 'unknown' : 'ample'
      this.#reports.set(from, { tick, space: reject ? 'low' : space, snapshotBudgetBytes })
    } else if (type === 'MsgHeartbeat' && term === this.#options.node.term) {
      if (rejectHint > 0 && this.#heartbeat.heldBytes === 0) {
        this.#options.log.warn('not enough disk space for a snapshot from the leader; waiting', {
          'snapshot-size': humanSize(rejectHint),
        })
      }
      this.#heartbeat = { tick, rejectsGrowth: reject, heldBytes: rejectHint }
    }
  }

  /** Whether the entries of an append message must be dropped. Raft sends them again. */
  dropsEntries({ entries }: Message): boolean {
    const { space } = this.#options
    if (entries.length === 0 || !(this.#isNear || space.isWaiting)) return false
    this.#update()
    const since = this.#fullSinceTick
    const isNeeded = since === undefined || this.#ticks - since < GRACE_TICKS || this.rejectsGrowth
    const marginBytes = space.headroomBytes * ENTRY_MARGIN_SHARE
    const bytes = this.#owedBytes + COPIES * payloadsSize(entries) + marginBytes
    if (isNeeded && !space.isWaiting && space.makeAvailable(bytes)) return false
    mark('member/no-space-for-entries')
    this.#droppedTick = this.#ticks
    return true
  }

  /** Whether a snapshot for this follower has to wait for space on its disk. */
  holdsSnapshot(follower: MemberId): boolean {
    if (this.#fitsSnapshot(follower)) return false
    const { current, log } = this.#options
    const { sizeBytes } = current.state.backend
    mark('member/snapshot-held')
    this.#held.set(follower, sizeBytes)
    log.warn('holding back a snapshot until the follower has disk space for it', {
      'remote-peer-id': idToHex(follower),
      'snapshot-size': humanSize(sizeBytes),
    })
    return true
  }

  /** A snapshot was larger than the leader's estimate, or the disk filled up meanwhile. */
  onSnapshotRejected(): void {
    const { electionTicks } = this.#options.settings
    this.#snapshotBackoffEndTick = this.#ticks + SNAPSHOT_BACKOFF_TIMEOUTS * electionTicks
    this.#update()
  }

  #fitsSnapshot(follower: MemberId): boolean {
    const budgetBytes = this.#reports.get(follower)?.snapshotBudgetBytes ?? BUDGET_BYTES_MAX
    return this.#options.current.state.backend.sizeBytes <= budgetBytes
  }

  #releaseSnapshots(): void {
    for (const follower of this.#held.keys()) {
      if (!this.#fitsSnapshot(follower)) continue
      this.#held.delete(follower)
      this.#options.onSnapshotReleased(follower)
    }
  }

  #stopLeading(): void {
    this.#leadingSinceTick = this.#ticks
    if (this.#reports.size > 0) this.#reports.clear()
    if (this.#held.size > 0) this.#held.clear()
  }

  #isRecent(tick: number): boolean {
    return this.#ticks - tick <= this.#options.settings.electionTicks
  }

  get #isNear(): boolean {
    const { space } = this.#options
    return space.usage.freeBytes < NEAR_FACTOR * space.lowBytes
  }

  /** Space for the entries that this member has accepted, and not written yet. */
  get #owedBytes(): number {
    const { current, proposedBytes, wal } = this.#options
    return current.state.backend.pendingBytes + COPIES * Math.max(wal.queuedBytes, proposedBytes())
  }

  /** Each state ends one headroom above the level at which it begins, so that it does not flap. */
  #update(): void {
    const { log, space } = this.#options
    const { freeBytes, isOutOfInodes } = space.measure()
    const { headroomBytes, lowBytes } = space
    const availableBytes = freeBytes - this.#owedBytes
    // The space that a merge holds counts as free, because the merge stops if writes need that
    // space.
    const claimableBytes = availableBytes + space.borrowedBytes
    if (availableBytes >= 2 * headroomBytes) this.#fullSinceTick = undefined
    else if (claimableBytes < headroomBytes) this.#fullSinceTick ??= this.#ticks
    // Round the budget so that heartbeats stay equal: the peer transport encodes equal heartbeats
    // only once.
    const stepBytes = Math.ceil(headroomBytes / 4) || 1
    const budgetBytes = Math.min(space.snapshotBudgetBytes(), BUDGET_BYTES_MAX)
    const isBackingOff = this.#ticks < this.#snapshotBackoffEndTick
    this.#snapshotBudgetBytes = isBackingOff ? 0 : budgetBytes - (budgetBytes % stepBytes)
    const isLow = this.#isLow
      ? availableBytes - space.reserveDeficitBytes < lowBytes + headroomBytes
      : claimableBytes < lowBytes
    if (isLow === this.#isLow) return
    this.#isLow = isLow
    const fields = { free: isOutOfInodes ? 'no inodes' : humanSize(freeBytes) }
    if (isLow) log.warn('the disk is nearly full; free some space', fields)
    else log.info('the disk has enough free space again', fields)
  }
}
