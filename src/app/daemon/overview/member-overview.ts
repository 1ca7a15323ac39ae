import type { Metrics } from '../../../api/ops/metrics.js'
import { MemberHistory, SAMPLE_INTERVAL_MS } from '../../../api/v3/overview/member-history.js'
import type {
  OverviewPart,
  OverviewSource,
  PeerOverview,
} from '../../../api/v3/overview/overview-service.js'
import { RevisionHistory, type RevisionSample } from '../../../api/v3/overview/revision-history.js'
import type { SlowestRequests } from '../../../api/v3/overview/slowest-requests.js'
import type { MemberId } from '../../../base/ids.js'
import type { Member } from '../../../member/member.js'
import type { CallOptions } from '../../../net/peer/cluster-discovery.js'
import { callPeer } from '../../../net/peer/peer-request.js'
import type { PeerTransport } from '../../../net/peer/peer-transport.js'
import type { Clock } from '../../../ports/clock.js'
import {
  HistoryResponse,
  type RevisionMark,
  RevisionsResponse,
  SlowRequestsResponse,
} from '../../../wire/overviewpb.js'
import type { OwnTimers } from '../own-timers.js'
import { HistorySampler } from './history-sampler.js'

/** On the peer port, with the name of the part behind it. This project's own. */
const PEER_PATH = '/members/overview/'
const ANSWER_BYTES_MAX = 1024 * 1024

export interface MemberOverviewOptions {
  readonly member: Member
  readonly transport: PeerTransport
  readonly metrics: Metrics
  readonly clock: Clock
  readonly timers: OwnTimers
  /** Those that the member reports. */
  readonly slowRequests: SlowestRequests
  /** How other members are called. */
  readonly calls: CallOptions
}

/** What this member shows operators of itself, and asks the others to show. */
export class MemberOverview implements OverviewSource {
  readonly #options: MemberOverviewOptions
  readonly #history = new MemberHistory()
  readonly #revisions = new RevisionHistory()

  constructor(options: MemberOverviewOptions) {
    const { metrics, clock, timers } = options
    this.#options = options
    const sampler = new HistorySampler(metrics, options, clock.monotonicMs())
    timers.every(SAMPLE_INTERVAL_MS, () => {
      options.slowRequests.look()
      const nowMs = clock.monotonicMs()
      this.#history.add(sampler.take(nowMs), nowMs)
      // Without a leader the member does not know what the others have applied.
      if (options.member.leaderId !== 0n) this.#revisions.add(this.#revisionNow())
    })
  }

  history(): ReturnType<MemberHistory['samples']> {
    return this.#history.samples(this.#options.clock.monotonicMs())
  }

  revisions(): RevisionMark[] {
    return this.#revisions.marks(this.#revisionNow())
  }

  slowRequests(): ReturnType<SlowestRequests['list']> {
    return this.#options.slowRequests.list()
  }

  /**
   * What another member gets for a path of the peer port; undefined = it is none of these. Keys are
   * for those who may read them, and only a certificate proves that a member asks for such a user.
   */
  answerPeer(path: string, isProven: boolean): Uint8Array | 'refused' | undefined {
    switch (path) {
      case `${PEER_PATH}history`:
        return HistoryResponse.encode(this.history())
      case `${PEER_PATH}revisions`:
        return RevisionsResponse.encode({ marks: this.revisions() })
      case `${PEER_PATH}slow-requests`:
        if (this.#options.member.auth.isEnabled && !isProven) return 'refused'
        return SlowRequestsResponse.encode({ requests: this.slowRequests() })
      default:
        return undefined
    }
  }

  ask(id: MemberId, part: OverviewPart, done: (answer: PeerOverview) => void): void {
    const found = this.#options.member.membership.members().find((one) => one.id === id)
    if (found === undefined) done('not-a-member')
    else void this.#ask(found.peerUrls, `${PEER_PATH}${part}`).then(done)
  }

  #revisionNow(): RevisionSample {
    const { member, clock } = this.#options
    const revision = member.currentRevision
    return { revision, monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() }
  }

  async #ask(urls: readonly string[], path: string): Promise<PeerOverview> {
    const { calls } = this.#options
    for (const url of urls) {
      try {
        const { status, body } = await callPeer({
          url: new URL(url),
          method: 'GET',
          path,
          agent: calls,
          timeoutMs: calls.timeoutMs,
          answerBytesMax: ANSWER_BYTES_MAX,
        })
        if (status === 200) return body
        // Until it has its state, a member answers 503.
        if (status === 404) return 'not-offered'
        if (status === 403) return 'not-shared'
      } catch {
        // The next URL may work; that a member is down is in the log already.
      }
    }
    return 'unreachable'
  }
}
