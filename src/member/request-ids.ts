import { type MemberId, type RequestId, requestId } from '../base/ids.js'
import type { Entropy } from '../ports/clock.js'

const LOW_BITS = 48n
const LOW_MASK = (1n << LOW_BITS) - 1n
const HALF = 2 ** 24

/**
 * Generates request ids that are unique across members and restarts: 2 bytes of the member id, then
 * a 48-bit counter with a random start. etcd starts the counter from the wall clock. If that clock
 * is set back, ids repeat, and an old entry that is still in flight is mistaken for a new proposal.
 * Nothing needs a timestamp in the id. The probability that two runs overlap is the number of their
 * proposals divided by 2^48.
 */
export class RequestIds {
  readonly #prefix: bigint
  #low: number

  constructor(member: MemberId, entropy: Entropy) {
    this.#prefix = (member & 0xffffn) << LOW_BITS
    this.#low = entropy.below(HALF) * HALF + entropy.below(HALF)
  }

  next(): RequestId {
    this.#low++
    return requestId(this.#prefix | (BigInt(this.#low) & LOW_MASK))
  }

  /** The next id as eight big-endian bytes, for the context of a ReadIndex request. */
  nextBytes(): Uint8Array {
    const bytes = new Uint8Array(8)
    new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).setBigUint64(0, this.next())
    return bytes
  }
}
