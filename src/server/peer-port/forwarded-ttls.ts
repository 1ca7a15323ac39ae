import type { ErrorCode } from '../../base/errors.js'
import { Semaphore } from '../../base/scheduling/semaphore.js'
import { runAtOnce } from '../../base/scheduling/sliced-work.js'
import type { TimeToLiveDone } from '../../member/lease/lease-ttl-reader.js'
import type { Member } from '../../member/member.js'
import { nextIteration } from '../../platform/timers.js'
import { encodeForwardedTimeToLive } from '../../wire/lease-lists.js'
import { type LeaseTimeToLiveRequest, ResponseHeader } from '../../wire/rpc.js'

type Leader = Pick<Member, 'leaseTimeToLive'>

/** Serves the LeaseTimeToLive requests that followers forward one by one, as etcd's do. */
export class ForwardedTtls {
  readonly #member: Leader
  /** A list of keys takes memory that is not reserved, so one is encoded at a time. */
  readonly #listing = new Semaphore(1)

  constructor(member: Leader) {
    this.#member = member
  }

  /** Resolves to the body of the response, or to the reason why there is none. */
  async read({ ID, keys }: LeaseTimeToLiveRequest): Promise<Uint8Array | ErrorCode> {
    const outcome = await new Promise<Parameters<TimeToLiveDone>[0]>((done) =>
      this.#member.leaseTimeToLive(ID, keys, done),
    )
    if (outcome.kind === 'failed') return outcome.code
    // etcd fills in this header, and panics if it is missing.
    const header = ResponseHeader.create({})
    const fields = { header, ID, TTL: outcome.ttlSeconds, grantedTTL: outcome.grantedTtlSeconds }
    const encoding = encodeForwardedTimeToLive(fields, outcome.keys)
    if (outcome.keys.length === 0) return runAtOnce(encoding)
    await new Promise<void>((start) => this.#listing.acquire('', start))
    try {
      for (;;) {
        await nextIteration()
        const slice = encoding.next()
        if (slice.done === true) return slice.value
      }
    } finally {
      this.#listing.release()
    }
  }
}
