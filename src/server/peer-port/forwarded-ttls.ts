import type { ErrorCode } from '../../base/errors.js'
import { Semaphore } from '../../base/scheduling/semaphore.js'
import type { TimeToLiveDone } from '../../member/lease/lease-ttl-reader.js'
import type { Member } from '../../member/member.js'
import { nextIteration } from '../../platform/timers.js'
import { encodeForwardedTimeToLive } from '../../wire/lease-lists.js'
import { type LeaseTimeToLiveRequest, ResponseHeader } from '../../wire/rpc.js'

/** Shorter lists are built concurrently, so that their requests share a quorum round trip. */
const MANY_KEYS = 10_000

type Leader = Pick<Member, 'leaseTimeToLive' | 'state'>

/** Serves the LeaseTimeToLive requests that followers forward one by one, as etcd's do. */
export class ForwardedTtls {
  readonly #member: Leader
  /** A long list of keys takes memory that is not reserved, so one is built at a time. */
  readonly #listing = new Semaphore(1)

  constructor(member: Leader) {
    this.#member = member
  }

  /** Resolves to the body of the response, or to the reason why there is none. */
  async read(request: LeaseTimeToLiveRequest): Promise<Uint8Array | ErrorCode> {
    const isLong = request.keys && this.#member.state.lessor.keyCountOf(request.ID) >= MANY_KEYS
    if (!isLong) return this.#readNow(request)
    await new Promise<void>((start) => this.#listing.acquire('', start))
    return this.#readNow(request).finally(() => this.#listing.release())
  }

  async #readNow({ ID, keys }: LeaseTimeToLiveRequest): Promise<Uint8Array | ErrorCode> {
    const outcome = await new Promise<Parameters<TimeToLiveDone>[0]>((done) =>
      this.#member.leaseTimeToLive(ID, keys, done),
    )
    if (outcome.kind === 'failed') return outcome.code
    // etcd fills in this header, and panics if it is missing.
    const header = ResponseHeader.create({})
    const fields = { header, ID, TTL: outcome.ttlSeconds, grantedTTL: outcome.grantedTtlSeconds }
    const encoding = encodeForwardedTimeToLive(fields, outcome.keys)
    for (let slice = encoding.next(); ; slice = encoding.next()) {
      if (slice.done === true) return slice.value
      await nextIteration()
    }
  }
}
