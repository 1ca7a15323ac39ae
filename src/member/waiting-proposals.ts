import { buggify, mark } from '../base/buggify.js'
import { isCallerGone } from '../base/caller-gone.js'
import { ClientTurns, NO_CLIENT } from '../base/client-turns.js'
import { type Proposal, SMALL_PROPOSAL_BYTES_MAX } from './proposals.js'

/** Bytes of proposals put into one message to the leader. */
const SUBMIT_BYTES_MAX = 1 << 20
/**
 * While so many bytes of this member's proposals are under way (in raft, the log and the store, and
 * not applied here yet), large ones wait. It keeps a heartbeat's place behind them short, and fits
 * a peer's stream.
 */
const LARGE_UNDER_WAY_BYTES_MAX = 32 * 1024 * 1024
/**
 * The same of large ones alone while small ones come too, and what is given to raft in one step
 * then. A small one waits for what is under way before it: this much takes some milliseconds.
 */
const LARGE_BESIDE_SMALL_BYTES_MAX = 512 * 1024
const SUBMIT_BESIDE_SMALL_BYTES_MAX = 256 * 1024
/** Small ones come when one did within this time before the newest large one. */
const SMALL_COME_MS = 1000
/** One client's turn, where more waits than goes to raft in one step: one proposal at least. */
const TURN_BYTES_MAX = 64 * 1024
/** The same for small ones: half as much again is theirs alone. */
const SMALL_UNDER_WAY_BYTES_MAX = 48 * 1024 * 1024
/**
 * Small ones that may pass the oldest waiting large one, bytes. Then they wait for it: a steady
 * stream of small ones would otherwise keep large ones out until their clients give up.
 */
const PASSED_BY_BYTES_MAX = 64 * 1024 * 1024
/** Large proposals that wait, bytes; one more is refused. */
const LARGE_WAITING_BYTES_MAX = 1024 * 1024 * 1024
/** Small proposals that wait, bytes; one more is refused. */
const SMALL_WAITING_BYTES_MAX = 256 * 1024 * 1024

/** Where the log in memory has a limit: no more than these shares of it. */
const UNDER_WAY_SHARE = 0.5
const WAITING_SHARE = 2

interface Lane {
  readonly waitingBytesMax: number
  readonly underWayBytesMax: number
  /** Those that go next, in this order. */
  proposals: Proposal[]
  /** Those behind them, by client; undefined = there are none. */
  behind: ClientTurns<Proposal> | undefined
  bytes: number
  /** When the newest one came. */
  newestMs: number
}

const bytesOf = ({ data }: Proposal): number => data.length

/** Users take turns, and where there are none connections. */
export const clientOf = ({ username, place }: Pick<Proposal, 'username' | 'place'>): string =>
  username || (place?.remoteAddress ?? NO_CLIENT)

/** What is given to raft in one step. */
export interface Submission {
  /** Empty if the callers of all its proposals have left. */
  readonly datas: readonly Uint8Array[]
  /** The proposals that `datas` belong to. */
  readonly proposals: readonly Proposal[]
  /** Proposals that were skipped because their callers have left. */
  readonly cancelled: readonly Proposal[]
  /** Raft took it: removes `proposals` and `cancelled` from the queue. */
  readonly taken: () => void
}

/**
 * Proposals that raft has not taken yet: small ones apart from large ones, so that the large ones
 * of some clients delay or refuse nothing but each other. Oldest first, as long as all of a kind go
 * in one step; when more wait, their clients take turns.
 */
export class WaitingProposals {
  readonly #small: Lane
  readonly #large: Lane
  /** Proposals that wait for a fence (`WriteFences`), by connection. They count in their lanes. */
  readonly #fenced = new Map<string, Proposal[]>()
  /** Proposals that wait. Written here alone. */
  count = 0
  /** Bytes of small ones that went while the oldest large one waited. */
  #passedByBytes = 0

  /** `logBytesMax`: what the log may keep in memory, bytes. */
  constructor(logBytesMax = Number.POSITIVE_INFINITY) {
    const lane = (waitingBytes: number, underWayBytes: number): Lane => ({
      waitingBytesMax: Math.min(waitingBytes, logBytesMax * WAITING_SHARE),
      underWayBytesMax: Math.min(underWayBytes, logBytesMax * UNDER_WAY_SHARE),
      proposals: [],
      behind: undefined,
      bytes: 0,
      newestMs: Number.NEGATIVE_INFINITY,
    })
    this.#small = lane(SMALL_WAITING_BYTES_MAX, SMALL_UNDER_WAY_BYTES_MAX)
    this.#large = lane(LARGE_WAITING_BYTES_MAX, LARGE_UNDER_WAY_BYTES_MAX)
  }

  /** Bytes of payload that wait. */
  get bytes(): number {
    return this.#small.bytes + this.#large.bytes
  }

  /** Whether one more of `bytes` may wait, beside `heldBytes` of its kind that will come. */
  hasRoomFor(bytes: number, heldBytes = 0): boolean {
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
   * What may go to raft now, while so many bytes are under way; undefined = nothing.
   * `largeBytes`: of large proposals under way, and of those that wait here.
   */
  next(underWayBytes: number, largeBytes = 0): Submission | undefined {
    const isLargeWaiting = this.#large.proposals.length > 0
    const isLargeOverdue = isLargeWaiting && this.#passedByBytes >= PASSED_BY_BYTES_MAX
    for (const lane of isLargeOverdue ? [this.#large] : [this.#small, this.#large]) {
      if (lane.proposals.length === 0) continue
      const bytesMax = buggify('member/small-backlog') ? 1 : lane.underWayBytesMax
      if (underWayBytes >= bytesMax) continue
      const isShared = lane === this.#large && this.#isSharedWithSmall
      if (!isShared) return this.#submissionOf(lane, SUBMIT_BYTES_MAX)
      if (largeBytes - lane.bytes >= LARGE_BESIDE_SMALL_BYTES_MAX) continue
      return this.#submissionOf(lane, SUBMIT_BESIDE_SMALL_BYTES_MAX)
    }
    return undefined
  }

  /** Lets go of those that `isKept` is false for, and returns them. */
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
      lane.behind?.drop(keeps)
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

  /** Large ones keep small ones waiting: those that are under way are done first. */
  get #isSharedWithSmall(): boolean {
    return this.#large.newestMs - this.#small.newestMs < SMALL_COME_MS
  }

  #submissionOf(lane: Lane, bytesMax: number): Submission {
    const isMuch = lane.bytes > SUBMIT_BYTES_MAX || buggify('member/early-turns')
    if (isMuch && lane.behind === undefined) takeTurns(lane)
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
      if (lane.behind !== undefined) refill(lane)
      this.count -= count
      const hasPassed = lane === this.#small && this.#large.proposals.length > 0
      this.#passedByBytes = hasPassed ? this.#passedByBytes + bytes : 0
    }
    return { datas, proposals, cancelled, taken }
  }
}

function append(lane: Lane, proposal: Proposal): void {
  if (lane.behind === undefined) lane.proposals.push(proposal)
  else lane.behind.add(clientOf(proposal), proposal)
}

/** More waits than goes in one step: from now on clients take turns, until all are through. */
function takeTurns(lane: Lane): void {
  mark('member/clients-take-turns')
  lane.behind = new ClientTurns()
  for (const proposal of lane.proposals) lane.behind.add(clientOf(proposal), proposal)
  lane.proposals = []
  refill(lane)
}

/** Lets the next clients have their turns, when those before them are through. */
function refill(lane: Lane): void {
  const { behind } = lane
  if (behind === undefined || lane.proposals.length > 0) return
  let bytes = 0
  while (bytes < SUBMIT_BESIDE_SMALL_BYTES_MAX && behind.count > 0) {
    for (const proposal of behind.take(bytesOf, TURN_BYTES_MAX)) {
      lane.proposals.push(proposal)
      bytes += bytesOf(proposal)
    }
  }
  if (behind.count === 0) lane.behind = undefined
}
