import { isCallerGone } from '../../base/caller-gone.js'
import { buggify, mark } from '../../base/fault-injection/buggify.js'
import { FairQueue, NO_CLIENT } from '../../base/scheduling/fair-queue.js'
import { type Proposal, SMALL_PROPOSAL_BYTES_MAX } from '../raft/pending-proposals.js'

/** Maximum payload of one submission, which is one message to the leader. */
const SUBMIT_BYTES_MAX = 1 << 20
/**
 * Large proposals wait while this many bytes of this member's proposals are in flight (submitted
 * but not applied here). That limits the delay of a heartbeat behind them, and fits a peer stream's
 * buffer.
 */
const LARGE_IN_FLIGHT_BYTES_MAX = 32 * 1024 * 1024
/**
 * While small proposals are arriving too: the in-flight limit for large proposals alone, and their
 * limit per submission. A small proposal waits for the bytes ahead of it; this many take a few
 * milliseconds.
 */
const MIXED_LARGE_IN_FLIGHT_BYTES_MAX = 512 * 1024
const MIXED_SUBMIT_BYTES_MAX = 256 * 1024
/**
 * Small proposals count as arriving if one came within this time before the newest large one, ms.
 */
const MIXED_WINDOW_MS = 1000
/** A client's quantum in fair queuing. A client always gets at least one proposal. */
const QUANTUM_BYTES = 64 * 1024
/** The in-flight limit for small proposals: the 50% above the large limit is reserved for them. */
const SMALL_IN_FLIGHT_BYTES_MAX = 48 * 1024 * 1024
/**
 * Bytes of small proposals that may overtake the oldest queued large one before they wait for it.
 * Otherwise a steady stream of small proposals would starve the large ones.
 */
const OVERTAKING_BYTES_MAX = 64 * 1024 * 1024
/** Maximum queued bytes of large proposals; more are rejected. */
const LARGE_WAITING_BYTES_MAX = 1024 * 1024 * 1024
/** Maximum queued bytes of small proposals; more are rejected. */
const SMALL_WAITING_BYTES_MAX = 256 * 1024 * 1024

/** If `logBytesMax` is set, the in-flight and queue limits are capped at these multiples of it. */
const IN_FLIGHT_SHARE = 0.5
const WAITING_SHARE = 2

interface Lane {
  readonly waitingBytesMax: number
  readonly inFlightBytesMax: number
  /** The proposals to submit next, in order. */
  proposals: Proposal[]
  /** The proposals after those, by client; undefined while fair queuing is not needed. */
  backlog: FairQueue<Proposal> | undefined
  bytes: number
  /** When the newest proposal arrived, monotonic ms. */
  newestMs: number
}

const bytesOf = ({ data }: Proposal): number => data.length

/** The key for fair queuing: the user name, or else the connection's address. */
export const clientOf = ({ username, place }: Pick<Proposal, 'username' | 'place'>): string =>
  username || (place?.remoteAddress ?? NO_CLIENT)

/** A batch of proposals for one call to Raft. */
export interface Submission {
  /** Empty if the callers of all its proposals have left. */
  readonly datas: readonly Uint8Array[]
  /** The proposals that `datas` belong to. */
  readonly proposals: readonly Proposal[]
  /** Proposals that were skipped because their callers have left. */
  readonly cancelled: readonly Proposal[]
  /**
   * Call this once Raft has accepted the batch: removes `proposals` and `cancelled` from the queue.
   */
  readonly taken: () => void
}

/**
 * Proposals that Raft has not accepted yet. Small and large ones have separate lanes, so that a
 * backlog of large proposals delays or rejects only other large ones. A lane is FIFO while it fits
 * in one submission, and uses fair queuing among clients beyond that.
 */
export class ProposalQueue {
  readonly #small: Lane
  readonly #large: Lane
  /** Proposals that wait for a fence (`WriteFences`), by connection. They count in their lanes. */
  readonly #fenced = new Map<string, Proposal[]>()
  /** Number of queued proposals. Read-only for other classes. */
  count = 0
  /** Bytes of small proposals that have overtaken the oldest queued large one. */
  #overtakingBytes = 0

  /** `logBytesMax` is the payload limit of the in-memory Raft log. */
  constructor(logBytesMax = Number.POSITIVE_INFINITY) {
    const lane = (waitingBytes: number, inFlightBytes: number): Lane => ({
      waitingBytesMax: Math.min(waitingBytes, logBytesMax * WAITING_SHARE),
      inFlightBytesMax: Math.min(inFlightBytes, logBytesMax * IN_FLIGHT_SHARE),
      proposals: [],
      backlog: undefined,
      bytes: 0,
      newestMs: Number.NEGATIVE_INFINITY,
    })
    this.#small = lane(SMALL_WAITING_BYTES_MAX, SMALL_IN_FLIGHT_BYTES_MAX)
    this.#large = lane(LARGE_WAITING_BYTES_MAX, LARGE_IN_FLIGHT_BYTES_MAX)
  }

  /** Total queued payload. */
  get bytes(): number {
    return this.#small.bytes + this.#large.bytes
  }

  /**
   * Whether a proposal of `bytes` fits in its lane, counting `heldBytes` that the throttle holds.
   */
  hasCapacityFor(bytes: number, heldBytes = 0): boolean {
    const lane = this.#laneOf(bytes)
    return lane.bytes + heldBytes + bytes <= lane.waitingBytesMax
  }

  /** With `fencedConnection`, the proposal is not submitted until `unfence` is called for it. */
  add(proposal: Proposal, fencedConnection?: string): void {
    const { length } = proposal.data
    const lane = this.#laneOf(length)
    if (fencedConnection === undefined) append(lane, proposal)
    else if (this.#fenced.get(fencedConnection)?.push(proposal) === undefined)
      this.#fenced.set(fencedConnection, [proposal])
    lane.newestMs = proposal.startedMs
    this.count++
    lane.bytes += length
  }

  /** Queues the fenced proposals of a connection, in their order. */
  unfence(connection: string): void {
    for (const proposal of this.#fenced.get(connection) ?? [])
      append(this.#laneOf(proposal.data.length), proposal)
    this.#fenced.delete(connection)
  }

  /**
   * The next batch that fits the in-flight limits, if any. `largeBytes` is the payload of the large
   * proposals that are in flight or queued here.
   */
  next(inFlightBytes: number, largeBytes = 0): Submission | undefined {
    const isLargeWaiting = this.#large.proposals.length > 0
    const isLargeOverdue = isLargeWaiting && this.#overtakingBytes >= OVERTAKING_BYTES_MAX
    for (const lane of isLargeOverdue ? [this.#large] : [this.#small, this.#large]) {
      if (lane.proposals.length === 0) continue
      const bytesMax = buggify('member/small-backlog') ? 1 : lane.inFlightBytesMax
      if (inFlightBytes >= bytesMax) continue
      const isShared = lane === this.#large && this.#isSharedWithSmall
      if (!isShared) return this.#submissionOf(lane, SUBMIT_BYTES_MAX)
      if (largeBytes - lane.bytes >= MIXED_LARGE_IN_FLIGHT_BYTES_MAX) continue
      return this.#submissionOf(lane, MIXED_SUBMIT_BYTES_MAX)
    }
    return undefined
  }

  /** Removes and returns the proposals for which `isKept` is false. */
  drop(isKept: (proposal: Proposal) => boolean): readonly Proposal[] {
    const dropped: Proposal[] = []
    const keeps = (proposal: Proposal): boolean => {
      if (isKept(proposal)) return true
      dropped.push(proposal)
      this.#laneOf(proposal.data.length).bytes -= proposal.data.length
      return false
    }
    for (const lane of [this.#small, this.#large]) {
      lane.proposals = lane.proposals.filter(keeps)
      lane.backlog?.drop(keeps)
      refill(lane)
    }
    for (const [connection, fenced] of this.#fenced)
      this.#fenced.set(connection, fenced.filter(keeps))
    this.count -= dropped.length
    return dropped
  }

  #laneOf(bytes: number): Lane {
    return bytes <= SMALL_PROPOSAL_BYTES_MAX ? this.#small : this.#large
  }

  /** Whether small proposals are arriving too, which large ones in flight would delay. */
  get #isSharedWithSmall(): boolean {
    return this.#large.newestMs - this.#small.newestMs < MIXED_WINDOW_MS
  }

  #submissionOf(lane: Lane, bytesMax: number): Submission {
    const isBacklogged = lane.bytes > SUBMIT_BYTES_MAX || buggify('member/early-turns')
    if (isBacklogged && lane.backlog === undefined) startFairQueuing(lane)
    const datas: Uint8Array[] = []
    const proposals: Proposal[] = []
    const cancelled: Proposal[] = []
    let bytes = 0
    for (const proposal of lane.proposals) {
      if (isCallerGone(proposal.client)) {
        cancelled.push(proposal)
        continue
      }
      const { data } = proposal
      const isFull = bytes + data.length > bytesMax || buggify('member/propose-one')
      if (datas.length > 0 && isFull) break
      datas.push(data)
      proposals.push(proposal)
      bytes += data.length
    }
    const taken = (): void => {
      const count = proposals.length + cancelled.length
      lane.proposals = count === lane.proposals.length ? [] : lane.proposals.slice(count)
      lane.bytes -= bytes
      for (const proposal of cancelled) lane.bytes -= bytesOf(proposal)
      if (lane.backlog !== undefined) refill(lane)
      this.count -= count
      const hasOvertaken = lane === this.#small && this.#large.proposals.length > 0
      this.#overtakingBytes = hasOvertaken ? this.#overtakingBytes + bytes : 0
    }
    return { datas, proposals, cancelled, taken }
  }
}

function append(lane: Lane, proposal: Proposal): void {
  if (lane.backlog === undefined) lane.proposals.push(proposal)
  else lane.backlog.add(clientOf(proposal), proposal)
}

/** Switches a lane to fair queuing until its backlog is gone. */
function startFairQueuing(lane: Lane): void {
  mark('member/clients-take-turns')
  lane.backlog = new FairQueue()
  for (const proposal of lane.proposals) lane.backlog.add(clientOf(proposal), proposal)
  lane.proposals = []
  refill(lane)
}

/** Once `lane.proposals` is empty, refills it from the clients' queues in round-robin order. */
function refill(lane: Lane): void {
  const { backlog } = lane
  if (backlog === undefined || lane.proposals.length > 0) return
  let bytes = 0
  while (bytes < MIXED_SUBMIT_BYTES_MAX && backlog.count > 0) {
    for (const proposal of backlog.take(bytesOf, QUANTUM_BYTES)) {
      lane.proposals.push(proposal)
      bytes += bytesOf(proposal)
    }
  }
  if (backlog.count === 0) lane.backlog = undefined
}
