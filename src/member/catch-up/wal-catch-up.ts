import { failureText } from '../../base/failure-text.js'
import { mark } from '../../base/fault-injection/buggify.js'
import { idToHex, type LogIndex, logIndex, type MemberId, type Term } from '../../base/ids.js'
import type { Version } from '../../core/membership/cluster-version.js'
import type { CompactedLog } from '../../core/raft/compacted-log.js'
import { BOOTSTRAP_TERM } from '../../core/raft/empty-member.js'
import { NO_ENTRIES } from '../../core/raft/message.js'
import type { Entry } from '../../wire/raftpb.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { RaftLoop } from '../raft/raft-loop.js'
import type { RunState } from '../run-state.js'
import { MissedEntries, NOT_IN_WAL } from './missed-entries.js'

/** Payload in flight to one follower. The Raft log does not hold it, so it takes extra memory. */
const INFLIGHT_BYTES_MAX = 8 * 1024 * 1024
/** Under a memory limit, that payload is at most this fraction of `logBytesMax`. */
const INFLIGHT_LOG_SHARE = 1 / 4
/** A disk is too slow once its reads have taken this much longer than `READ_MS` each, ms. */
const READ_DELAY_MS_MAX = 5000
const READ_MS = 250
/** A catch-up ends once Raft has not asked for it for this long, because the follower is down. */
const UNUSED_MS_MAX = 10_000
/** A follower that responds, but accepts no entry for this long, gets a snapshot. */
const STALLED_MS_MAX = 30_000
/** How long after its start a catch-up keeps WAL segments from being purged, ms. */
const RETAINED_MS_MAX = 60_000

/** One follower's catch-up. Its durations are counted in ticks, in ms. */
interface CatchUp {
  readonly entries: MissedEntries
  /** The last entry that the follower has, or at first is believed to have. */
  index: LogIndex
  ageMs: number
  unusedMs: number
  stalledMs: number
  readDelayMs: number
}

interface WalCatchUpOptions
  extends Pick<MemberOptions, 'log' | 'node' | 'settings' | 'storage' | 'walReader'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly loop: Pick<RaftLoop, 'poke'>
}

/**
 * Gives a leader's Raft core the entries that the in-memory Raft log has dropped, so that a lagging
 * follower needs no snapshot. Whenever that fails, Raft sends the snapshot.
 *
 * The followers share one read at a time. That bounds the work per event-loop iteration, and the
 * threads that a hung disk can block.
 */
export class WalCatchUp implements CompactedLog {
  readonly inflightBytesMax: number
  readonly #options: WalCatchUpOptions
  /** In the order in which they get the next read. */
  readonly #catchUps = new Map<MemberId, CatchUp>()
  /** After a failure: the index that a follower must reach before the WAL is tried again. */
  readonly #retryIndexes = new Map<MemberId, LogIndex>()
  /** The term and the cluster version for which both maps are valid. */
  #term: Term | undefined
  #version: Version | undefined
  #isReading = false

  constructor(options: WalCatchUpOptions) {
    this.#options = options
    const { logBytesMax = Number.POSITIVE_INFINITY } = options.settings
    this.inflightBytesMax = Math.min(INFLIGHT_BYTES_MAX, logBytesMax * INFLIGHT_LOG_SHARE)
  }

  term(follower: MemberId, index: LogIndex): Term | 'pending' | 'unavailable' {
    this.#dropOutdated()
    // A new member needs a snapshot: the log of a restored cluster does not hold its data.
    if (index < (this.#retryIndexes.get(follower) ?? 1)) return 'unavailable'
    const catchUp = this.#catchUps.get(follower)
    if (catchUp === undefined) return this.#start(follower, index)
    catchUp.unusedMs = 0
    const { terms } = catchUp.entries
    if (terms === undefined) return 'pending'
    const term = terms.termAt(index)
    // The follower's log ends earlier than the leader believed.
    if (term === undefined) return this.#start(follower, index)
    if (term <= BOOTSTRAP_TERM) return this.#fail(follower, 'the follower has no data yet')
    if (index < catchUp.index) catchUp.index = index
    return term
  }

  entriesAfter(follower: MemberId, index: LogIndex, bytesMax: number): readonly Entry[] {
    const entries = this.#catchUps.get(follower)?.entries.take(index, bytesMax) ?? NO_ENTRIES
    if (entries.length > 0) mark('member/sent-from-wal')
    this.#maybeRead()
    return entries
  }

  findConflictByTerm(follower: MemberId, index: LogIndex, term: Term): LogIndex {
    this.#dropOutdated()
    return this.#catchUps.get(follower)?.entries.terms?.findConflictByTerm(index, term) ?? index
  }

  /** Called each `tickMs`. */
  tick(): void {
    const { log, node, settings, storage } = this.#options
    if (this.#catchUps.size > 0) {
      const { progress } = node.status()
      for (const [id, catchUp] of this.#catchUps) {
        const match = progress.get(id)?.match
        catchUp.unusedMs += settings.tickMs
        if (match === undefined || catchUp.unusedMs > UNUSED_MS_MAX) this.#catchUps.delete(id)
        else if (match + 1 < storage.firstIndex()) this.#supervise(id, catchUp, match)
        else {
          this.#catchUps.delete(id)
          log.info('a follower has caught up from the WAL', { 'remote-peer-id': idToHex(id) })
        }
      }
    }
    this.#retainSegments()
  }

  #supervise(follower: MemberId, catchUp: CatchUp, match: LogIndex): void {
    const { tickMs } = this.#options.settings
    const { entries } = catchUp
    catchUp.ageMs += tickMs
    if (entries.needsRead) catchUp.readDelayMs += tickMs
    if (entries.terms !== undefined) catchUp.stalledMs += tickMs
    if (match > catchUp.index) {
      catchUp.index = match
      catchUp.stalledMs = 0
    }
    // The follower's next heartbeat response makes Raft ask again.
    if (catchUp.readDelayMs > READ_DELAY_MS_MAX) this.#fail(follower, 'reading the WAL is too slow')
    else if (catchUp.stalledMs > STALLED_MS_MAX)
      this.#fail(follower, 'the follower accepts no entries')
  }

  #retainSegments(): void {
    let needed: LogIndex | undefined
    for (const { ageMs, index } of this.#catchUps.values())
      if (ageMs <= RETAINED_MS_MAX && (needed === undefined || index < needed)) needed = index
    this.#options.walReader.neededIndex = needed
  }

  /** Another leader may have overwritten entries, and a new cluster version hides them. */
  #dropOutdated(): void {
    const { term } = this.#options.node
    const { version } = this.#options.current.state.membership
    if (term === this.#term && version === this.#version) return
    this.#term = term
    this.#version = version
    this.#catchUps.clear()
    this.#retryIndexes.clear()
  }

  #start(follower: MemberId, after: LogIndex): 'pending' | 'unavailable' {
    const { current, log, node, storage, walReader: reader } = this.#options
    const { term } = node
    // Until an entry of this term is durable, a write in flight may overwrite entries.
    if (storage.term(storage.lastIndex()) !== term) return 'pending'
    let start: ReturnType<typeof reader.startFor>
    try {
      start = reader.startFor(after)
    } catch (error) {
      return this.#fail(follower, failureText(error))
    }
    if (start === undefined) return this.#fail(follower, NOT_IN_WAL)
    const snapshotBytes = (): number => current.state.backend.sizeBytes + current.state.v2.bytes
    const entries = new MissedEntries({ reader, start, after, term, snapshotBytes })
    const durations = { ageMs: 0, unusedMs: 0, stalledMs: 0, readDelayMs: 0 }
    this.#catchUps.set(follower, { entries, index: after, ...durations })
    log.info('reading the WAL for a lagging follower', {
      'remote-peer-id': idToHex(follower),
      'remote-peer-index': after,
    })
    this.#retainSegments()
    this.#maybeRead()
    return 'pending'
  }

  #fail(follower: MemberId, reason: string): 'unavailable' {
    const { log, storage } = this.#options
    mark('member/wal-catch-up-failed')
    this.#catchUps.delete(follower)
    // A snapshot takes the follower at least this far.
    this.#retryIndexes.set(follower, logIndex(storage.firstIndex() - 1))
    log.info('a follower cannot catch up from the WAL, and needs a snapshot', {
      'remote-peer-id': idToHex(follower),
      reason,
    })
    return 'unavailable'
  }

  #maybeRead(): void {
    if (this.#isReading) return
    const [follower, catchUp] = [...this.#catchUps].find(([, one]) => one.entries.needsRead) ?? []
    if (follower === undefined || catchUp === undefined) return
    this.#catchUps.delete(follower)
    this.#catchUps.set(follower, catchUp)
    this.#isReading = true
    catchUp.entries.read((problem) => {
      const { loop, node, runState } = this.#options
      this.#isReading = false
      if (runState.isStopped) return
      if (this.#catchUps.get(follower) === catchUp) {
        catchUp.readDelayMs = Math.max(0, catchUp.readDelayMs - READ_MS)
        if (problem !== undefined) this.#fail(follower, problem)
        node.resumeAppends(follower)
        loop.poke()
      }
      this.#maybeRead()
    })
  }
}
