import { bytesFromLatin1 } from '../../base/bytes/latin1.js'
import type { ApplyOutcome } from '../../core/apply/outcome.js'
import type { RangeOptions } from '../../core/mvcc/range/range-order.js'
import { openEntry, type V3Request } from '../../wire/raft-envelope.js'
import type { TxnRequest } from '../../wire/rpc.js'
import type { MemberOptions } from '../member-options.js'
import type { Proposal, ProposalOutcome } from '../raft/pending-proposals.js'
import type { LogMessages } from './log-messages.js'
import type { LongWork } from './metrics-observer.js'
import { rangeResponseText, type ServedRange } from './response-text.js'

interface LatencyRecorderOptions extends Pick<MemberOptions, 'clock' | 'observer' | 'settings'> {
  readonly events: Pick<LogMessages, 'failedApply' | 'slowApply' | 'slowRange'>
}

type RangeKeys = Readonly<{ key: string; end?: string }>

const observedRange = ({ key, end = '' }: RangeKeys) =>
  ({
    operation: 'range',
    request: { key: bytesFromLatin1(key), rangeEnd: bytesFromLatin1(end) },
  }) as const

/** Records latencies for metrics, and logs slow and failed requests. */
export class LatencyRecorder {
  readonly #options: LatencyRecorderOptions
  /** Number of requests that exceeded `warningApplyMs`. */
  slowCount = 0

  constructor(options: LatencyRecorderOptions) {
    this.#options = options
  }

  /** Starts timing an operation. Call the returned function when it has succeeded. */
  begin(work: LongWork): () => void {
    const { clock, observer } = this.#options
    const startedMs = clock.monotonicMs()
    return () => observer?.worked(work, clock.monotonicMs() - startedMs)
  }

  /** Records a successful range request that arrived at `startedMs`. */
  rangeServed(
    request: RangeOptions,
    query: RangeKeys,
    startedMs: number,
    answer: ServedRange,
  ): void {
    const { clock, events, observer, settings } = this.#options
    const tookMs = clock.monotonicMs() - startedMs
    observer?.rangeServed(tookMs)
    const slowest = observer?.slowest
    if (slowest !== undefined && tookMs > slowest.aboveMs)
      slowest.add({ asked: observedRange(query), isSuccess: true, tookMs })
    if (tookMs <= settings.warningApplyMs) return
    this.slowCount++
    events.slowRange(request, query, tookMs, rangeResponseText(answer))
  }

  /** Records a failed range request or a read-only transaction that arrived at `startedMs`. */
  readEnded(
    read: 'range' | 'readonlyTxn',
    isSuccess: boolean,
    startedMs: number,
    request: TxnRequest | RangeKeys,
  ): void {
    const { clock, observer } = this.#options
    if (observer === undefined) return
    const tookMs = clock.monotonicMs() - startedMs
    observer.readEnded(read, isSuccess, tookMs)
    const { slowest } = observer
    if (slowest === undefined || tookMs <= slowest.aboveMs) return
    const asked =
      'key' in request ? observedRange(request) : ({ operation: 'readonlyTxn', request } as const)
    slowest.add({ asked, isSuccess, tookMs })
  }

  ended(proposal: Proposal, { kind }: ProposalOutcome, nowMs?: number): void {
    const { clock, observer } = this.#options
    const { operation, startedMs } = proposal
    if (operation === undefined || observer === undefined) return
    const tookMs = (nowMs ?? clock.monotonicMs()) - startedMs
    const isSuccess = kind !== 'failed'
    observer.proposalEnded(operation, isSuccess, tookMs)
    const { slowest } = observer
    // The leader's own proposals are not client requests.
    if (slowest === undefined || tookMs <= slowest.aboveMs || proposal.isLeaderDecision) return
    const asked = proposal.v3 ?? openEntry(proposal.data)
    if (asked.kind === 'v3') slowest.add({ asked, isSuccess, tookMs })
  }

  /**
   * Records an applied v3 request. As in etcd, a failure due to a compacted revision is a success.
   */
  applied(entry: V3Request, outcome: ApplyOutcome, tookMs: number): void {
    const { events, observer, settings } = this.#options
    const isSuccess = outcome.kind === 'applied' || outcome.code === 'COMPACTED'
    observer?.appliedV3(entry.operation, isSuccess, tookMs)
    if (entry.operation === 'leaseGrant' && outcome.kind === 'applied') {
      observer?.leaseGranted(Number(entry.request.TTL))
    }
    if (tookMs > settings.warningApplyMs) {
      this.slowCount++
      events.slowApply(entry, outcome, tookMs)
    }
    if (!isSuccess) events.failedApply(entry, outcome, tookMs)
  }

  /** Records a v2 request whose application began at `startedMs`; `method` is its HTTP method. */
  appliedV2(method: string, isSuccess: boolean, startedMs: number): void {
    const { clock, observer } = this.#options
    observer?.appliedV2(method, isSuccess, clock.monotonicMs() - startedMs)
  }
}
