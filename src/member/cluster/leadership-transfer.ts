import { errors } from '../../base/errors.js'
import { mark } from '../../base/fault-injection/buggify.js'
import { goDuration } from '../../base/format/go-duration.js'
import { idToHex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import { createMessage } from '../../core/raft/message.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import { type LeaderPriorities, TRANSFER_CAUSE } from '../raft/leader-priorities.js'
import type { Leadership, LeadershipDone } from '../raft/leadership.js'
import type { RaftLoop } from '../raft/raft-loop.js'
import type { RunState } from '../run-state.js'

export interface LeadershipTransferOptions
  extends Pick<MemberOptions, 'clock' | 'id' | 'log' | 'network' | 'node'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly leadership: Pick<Leadership, 'isLeader' | 'leaderId' | 'waitFor'>
  readonly loop: Pick<RaftLoop, 'poke'>
  readonly priorities: Pick<LeaderPriorities, 'compare'>
}

/** Transfers leadership to another voter, on an operator's request or during shutdown. */
export class LeadershipTransfer {
  readonly #options: LeadershipTransferOptions

  constructor(options: LeadershipTransferOptions) {
    this.#options = options
  }

  /**
   * Calls `done` once `target` is the leader. Fails after `withinMs`, or when `isFutile` returns
   * true.
   */
  start(target: MemberId, withinMs: number, done: LeadershipDone, isFutile?: () => boolean): void {
    const { id, node, leadership, clock, log, loop } = this.#options
    const { state } = this.#options.current
    if (!leadership.isLeader) {
      done('NOT_LEADER')
      return
    }
    const member = state.membership.member(target)
    if (member === undefined || member.isLearner) {
      done('BAD_LEADER_TRANSFEREE')
      return
    }
    if (target === id) {
      done(undefined)
      return
    }
    const own = { 'local-member-id': idToHex(id) }
    log.info('leadership transfer starting', {
      ...own,
      'current-leader-member-id': idToHex(id),
      'transferee-member-id': idToHex(target),
    })
    const startedMs = clock.monotonicMs()
    const end: LeadershipDone = (failure) => {
      if (failure === undefined) {
        log.info('leadership transfer finished', {
          ...own,
          'old-leader-member-id': idToHex(id),
          'new-leader-member-id': idToHex(target),
          took: goDuration(clock.monotonicMs() - startedMs),
        })
      }
      done(failure)
    }
    leadership.waitFor(target, startedMs + withinMs, end, isFutile)
    node.transferLeader(target)
    loop.poke()
  }

  /**
   * Tries to transfer leadership within `withinMs` before a shutdown. If a voter is itself stopping
   * or does not respond, the next one is tried. `done` is always called.
   */
  beforeStop(withinMs: number, done: () => void): void {
    const { id, leadership, log } = this.#options
    const { state } = this.#options.current
    const own = { 'local-member-id': idToHex(id) }
    const fields = { ...own, 'current-leader-member-id': idToHex(leadership.leaderId) }
    if (!leadership.isLeader) {
      log.info('skipped leadership transfer; local server is not leader', fields)
      done()
      return
    }
    if (state.membership.votingMembers().length < 2) {
      log.info('skipped leadership transfer for single voting member cluster', fields)
      done()
      return
    }
    this.#transferToAny(withinMs, (failure) => {
      if (failure !== undefined) {
        log.warn('leadership transfer failed', { ...own, error: errors[failure].message })
      }
      done()
    })
  }

  /**
   * For a leader that must stop at once: tells the most up-to-date follower to campaign, without
   * waiting for it to catch up. If that election fails, the followers time out as usual.
   */
  abdicate(): void {
    const { id: from, leadership, network, node, priorities, runState } = this.#options
    if (!leadership.isLeader || runState.isStopped) return
    const [best] = [...node.status().progress]
      .filter(([id, { isLearner }]) => !isLearner && network.activeSinceMs(id) !== undefined)
      .sort(([idA, a], [idB, b]) => b.match - a.match || priorities.compare(idA, idB))
    if (best === undefined) return
    const fields = { from, to: best[0], term: node.term, index: TRANSFER_CAUSE.fault }
    network.send([createMessage({ type: 'MsgTimeoutNow', ...fields })])
    network.flush()
  }

  /** Tries the voters one at a time, each for at most half of `withinMs`. */
  #transferToAny(withinMs: number, done: LeadershipDone): void {
    const { clock, leadership, network } = this.#options
    const untilMs = clock.monotonicMs() + withinMs
    const tried: MemberId[] = []
    const isOtherLeading = (): boolean => !leadership.isLeader && leadership.leaderId !== NO_MEMBER
    const next: LeadershipDone = (failure) => {
      if (failure === undefined || isOtherLeading()) {
        done(undefined)
        return
      }
      const leftMs = untilMs - clock.monotonicMs()
      const mayTry = leadership.isLeader && leftMs > 0 && !this.#options.runState.isStopped
      const target = mayTry ? this.#bestTarget(tried) : undefined
      if (target === undefined) {
        done(failure)
        return
      }
      mark('member/transfer-at-stop')
      tried.push(target)
      const isFutile = (): boolean =>
        isOtherLeading() || network.activeSinceMs(target) === undefined
      this.start(target, Math.min(leftMs, withinMs / 2), next, isFutile)
    }
    next('UNHEALTHY_CLUSTER')
  }

  /**
   * The best voter that has not been tried; among equally good voters, the one that has been
   * connected longest. Undefined if no such voter is connected.
   */
  #bestTarget(tried: readonly MemberId[]): MemberId | undefined {
    const { id: ownId, network, priorities } = this.#options
    const { state } = this.#options.current
    let best: { id: MemberId; sinceMs: number } | undefined
    for (const { id } of state.membership.votingMembers()) {
      if (id === ownId || tried.includes(id)) continue
      const sinceMs = network.activeSinceMs(id)
      if (sinceMs === undefined) continue
      if (best === undefined || (priorities.compare(id, best.id) || sinceMs - best.sinceMs) < 0)
        best = { id, sinceMs }
    }
    return best?.id
  }
}
