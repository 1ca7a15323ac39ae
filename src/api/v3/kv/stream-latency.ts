import { queryOf } from '../../../core/mvcc/range/range-request.js'
import type { RangeRequest } from '../../../wire/rpc.js'
import type { ServedMember } from '../served-member.js'

type Recorder = Pick<ServedMember, 'nowMs' | 'rangeServed' | 'readEnded'>

/**
 * Reports a RangeStream to the range metrics and the slow requests. As in etcd, the time in which
 * the stream waits for its client does not count: a slow reader is no sign of a slow member.
 */
export class StreamLatency {
  readonly #member: Recorder
  /** Moves forward by the length of each pause. */
  #startedMs: number
  #pausedMs: number | undefined

  constructor(member: Recorder) {
    this.#member = member
    this.#startedMs = member.nowMs()
  }

  /** The stream waits for its client. */
  pause(): void {
    this.#pausedMs ??= this.#member.nowMs()
  }

  resume(): void {
    if (this.#pausedMs !== undefined) this.#startedMs += this.#member.nowMs() - this.#pausedMs
    this.#pausedMs = undefined
  }

  /** `bytes` is the size of the `returned` key-values. */
  served(
    request: RangeRequest,
    sent: Readonly<Record<'revision' | 'count' | 'returned' | 'bytes', number> & { more: boolean }>,
  ): void {
    const { revision, count, more, returned, bytes } = sent
    this.#member.rangeServed(request, queryOf(request), this.#startedMs, {
      reply: { header: undefined, kvs: [], more, count },
      revision,
      sent: { count: returned, framedBytes: bytes },
    })
  }

  failed(request: RangeRequest): void {
    this.#member.readEnded('range', false, this.#startedMs, queryOf(request))
  }
}
