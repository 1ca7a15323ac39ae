import { buggify, mark, threshold } from '../../base/fault-injection/buggify.js'
import type { RequestId } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { DeficitRoundRobin } from '../../base/scheduling/deficit-round-robin.js'
import { FifoQueue } from '../../base/scheduling/fifo-queue.js'
import type { Proposal } from '../raft/pending-proposals.js'

/** Maximum payload of a batch, which is one message to the leader, in quanta: 1 MiB by default. */
const BATCH_QUANTA_MAX = 16
/** The sizes of the proposals in one flow differ by at most this factor, except for small ones. */
const FLOW_SIZE_FACTOR = 4

const bytesOf = ({ data }: Proposal): number => data.length

const createFifo = (): FifoQueue<Proposal> => new FifoQueue(bytesOf)

/** The user name, or else the connection's address. */
const clientOf = ({ username, origin }: Proposal): string =>
  username || (origin?.remoteAddress ?? '')

/** The order of magnitude of a proposal's size. All sizes up to `firstBytesMax` have the first. */
function magnitudeOf({ data }: Proposal, firstBytesMax: number): number {
  let magnitude = 0
  for (let bytes = firstBytesMax; bytes < data.length; bytes *= FLOW_SIZE_FACTOR) magnitude++
  return magnitude
}

/**
 * Proposals that Raft has not accepted yet. They leave in arrival order as long as all of them fit
 * in the next batch. A backlog is served by fair queuing, by bytes, on two levels:
 *
 * - Clients get equal shares, after the member's own proposals.
 * - A client's share is divided among its flows, one per order of magnitude of size. Kubernetes
 *   sends everything over one connection, and its lease updates must not wait for its Secrets.
 *
 * The proposals of one flow stay in order. The owner bounds the size.
 */
export class ProposalQueue {
  readonly #batchBytesMax: number
  /** A batch that Raft did not accept. It stays first. */
  readonly #returned = createFifo()
  /** Proposals in arrival order. Empty while there is a backlog. */
  readonly #arrivals = createFifo()
  /** The backlog of the member's own proposals. */
  readonly #own = createFifo()
  /** The backlog of the clients. */
  readonly #clients: DeficitRoundRobin<Proposal, string>
  /** Proposals that wait for a fence (`WriteFences`, `SerialDeletions`), by the fence's id. */
  readonly #fenced = new Map<RequestId, FifoQueue<Proposal>>()
  /** Number of queued proposals. Read-only for other classes. */
  count = 0
  /** Total queued payload. Read-only for other classes. */
  bytes = 0

  /** `quantumBytes` is what a client or a flow may send per round. */
  constructor(quantumBytes: number) {
    this.#batchBytesMax = quantumBytes * threshold('admission/batch-quanta', BATCH_QUANTA_MAX)
    const keyOf = (proposal: Proposal): number =>
      magnitudeOf(proposal, quantumBytes / FLOW_SIZE_FACTOR)
    this.#clients = new DeficitRoundRobin({
      quantumBytes,
      bytesOf,
      keyOf: clientOf,
      createQueue: () =>
        new DeficitRoundRobin({ quantumBytes, bytesOf, keyOf, createQueue: createFifo }),
    })
  }

  /** The backlog of the flow or the fence that `proposal` would join, bytes. */
  backlogBytesOf(proposal: Proposal, fence?: RequestId): number {
    if (fence !== undefined) return this.#fenced.get(fence)?.bytes ?? 0
    if (!this.#hasBacklog) return 0
    return proposal.origin === undefined ? this.#own.bytes : this.#clients.bytesBefore(proposal)
  }

  /** With `fence`, the proposal is not dequeued until `unfence` is called for it. */
  add(proposal: Proposal, fence?: RequestId): void {
    this.count++
    this.bytes += bytesOf(proposal)
    this.#place(proposal, fence)
  }

  #place(proposal: Proposal, fence: RequestId | undefined): void {
    if (fence === undefined) {
      this.#append(proposal)
      return
    }
    const fenced = this.#fenced.get(fence) ?? createFifo()
    this.#fenced.set(fence, fenced)
    fenced.add(proposal)
  }

  /** Releases the proposals of a fence, in their order, unless `fenceOf` names another fence. */
  unfence(fence: RequestId, fenceOf: (proposal: Proposal) => RequestId | undefined): void {
    const released = this.#fenced.get(fence)?.takeAll() ?? []
    this.#fenced.delete(fence)
    for (const proposal of released) this.#place(proposal, fenceOf(proposal))
  }

  /**
   * Dequeues the next batch, which is empty if only fenced proposals are left. Its last proposal
   * may exceed `capacityBytes`, so that a proposal of any size can pass.
   */
  take(capacityBytes: number): readonly Proposal[] {
    const batch = this.#nextBatch(capacityBytes)
    this.count -= batch.length
    for (const proposal of batch) this.bytes -= bytesOf(proposal)
    invariant(this.count > 0 || this.bytes === 0, 'an empty proposal queue counts no bytes')
    return batch
  }

  /** Returns the proposals of the last batch, because Raft did not accept them. */
  putBack(batch: readonly Proposal[]): void {
    invariant(this.#returned.count === 0, 'only the last batch is returned')
    for (const proposal of batch) this.#returned.add(proposal)
    this.count += batch.length
    this.bytes += this.#returned.bytes
  }

  /** Removes and returns the proposals for which `isKept` is false. Takes linear time. */
  drop(isKept: (proposal: Proposal) => boolean): readonly Proposal[] {
    const dropped: Proposal[] = []
    const keeps = (proposal: Proposal): boolean => {
      if (isKept(proposal)) return true
      dropped.push(proposal)
      this.bytes -= bytesOf(proposal)
      return false
    }
    for (const queue of [this.#returned, this.#arrivals, this.#own, this.#clients])
      queue.retain(keeps)
    for (const fenced of this.#fenced.values()) fenced.retain(keeps)
    this.count -= dropped.length
    return dropped
  }

  get #hasBacklog(): boolean {
    return this.#clients.count > 0 || this.#own.count > 0
  }

  #append(proposal: Proposal): void {
    if (this.#hasBacklog) this.#addToBacklog(proposal)
    else this.#arrivals.add(proposal)
    if (this.#arrivals.bytes > this.#batchBytesMax) this.#startBacklog()
  }

  #addToBacklog(proposal: Proposal): void {
    if (proposal.origin === undefined) this.#own.add(proposal)
    else this.#clients.add(proposal)
  }

  #startBacklog(): void {
    mark('member/clients-take-turns')
    for (const proposal of this.#arrivals.takeAll()) this.#addToBacklog(proposal)
  }

  #nextBatch(capacityBytes: number): readonly Proposal[] {
    if (this.#returned.count > 0) return this.#returned.takeAll()
    if (this.#arrivals.count > 0) {
      const fits = this.#arrivals.bytes <= capacityBytes && !buggify('member/early-turns')
      if (fits) return this.#arrivals.takeAll()
      this.#startBacklog()
    }
    const batch: Proposal[] = []
    for (let bytes = 0; bytes < capacityBytes; ) {
      const queue = this.#own.count > 0 ? this.#own : this.#clients
      const proposal = queue.peek()
      if (proposal === undefined) break
      bytes += bytesOf(proposal)
      if (batch.length > 0 && (bytes > this.#batchBytesMax || buggify('member/propose-one'))) break
      queue.shift()
      batch.push(proposal)
    }
    return batch
  }
}
