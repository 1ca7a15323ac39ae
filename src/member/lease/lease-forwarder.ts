import type { LeaseId } from '../../base/ids.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { KeepAliveResult, TimeToLiveResult } from '../ports.js'
import type { Leadership } from '../raft/leadership.js'

export interface LeaseForwarderOptions extends Pick<MemberOptions, 'leaderCalls'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly leadership: Pick<Leadership, 'leaderId'>
}

/** Forwards lease requests to the leader, the only member that tracks when leases expire. */
export class LeaseForwarder {
  readonly #options: LeaseForwarderOptions

  constructor(options: LeaseForwarderOptions) {
    this.#options = options
  }

  keepAlive(id: LeaseId, done: (answer: KeepAliveResult) => void): void {
    const urls = this.#leaderUrls()
    if (urls === undefined) done({ kind: 'failed', code: 'NO_LEADER' })
    else this.#options.leaderCalls.keepAlive(urls, id, done)
  }

  timeToLive(id: LeaseId, withKeys: boolean, done: (answer: TimeToLiveResult) => void): void {
    const urls = this.#leaderUrls()
    if (urls === undefined) done({ kind: 'failed', code: 'NO_LEADER' })
    else this.#options.leaderCalls.timeToLive(urls, { id, keys: withKeys }, done)
  }

  /** The leader's peer URLs; undefined if there is no leader. */
  #leaderUrls(): readonly string[] | undefined {
    const { current, leadership } = this.#options
    return current.state.membership.member(leadership.leaderId)?.peerUrls
  }
}
