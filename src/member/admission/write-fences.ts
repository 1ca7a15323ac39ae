import type { RequestId, Term } from '../../base/ids.js'
import { openEntry } from '../../wire/raft-envelope.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { PendingProposals, Proposal } from '../raft/pending-proposals.js'
import { COMPARISONS_MAX, conflicts, type Footprint, footprintOf } from './write-footprint.js'

/** A cancelled write that may still be on its way to the leader. */
interface ForwardedWrite {
  readonly id: RequestId
  /** The term in which it was forwarded. */
  readonly term: Term
  readonly forwardedMs: number
  readonly footprint: Footprint
}

interface WriteFencesOptions extends Pick<MemberOptions, 'clock' | 'node' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly proposals: Pick<PendingProposals, 'get'>
}

/**
 * Keeps the later writes of a connection from overtaking a cancelled write that a follower has
 * already forwarded. Forwarded proposals can be reordered: they take parallel requests while a peer
 * stream reconnects, and a former leader passes them on to its successor. A leader needs no fence,
 * because its Raft log fixes the order. Only writes that conflict with the cancelled one wait,
 * because a proxy sends the writes of all its clients over one connection.
 *
 * A fence lasts until the cancelled write is applied or times out. Once the term has changed, it
 * lasts only until one election timeout after the write was forwarded: a write that was lost with
 * its leader must not delay failover. There is at most one entry per pending proposal.
 */
export class WriteFences {
  readonly #options: WriteFencesOptions
  /** By the remote address of the connection. */
  readonly #writes = new Map<string, ForwardedWrite[]>()

  constructor(options: WriteFencesOptions) {
    this.#options = options
  }

  get isEmpty(): boolean {
    return this.#writes.size === 0
  }

  /** The id of the newest cancelled write that this proposal must wait for, if any. */
  fenceOf(proposal: Proposal): RequestId | undefined {
    const connection = this.isEmpty ? undefined : proposal.client?.remoteAddress
    const writes = connection === undefined ? undefined : this.#writes.get(connection)
    if (writes === undefined) return undefined
    const own = this.#footprintOf(proposal)
    let comparisons = 0
    return writes.findLast(({ footprint }) => {
      comparisons += own.length * footprint.length
      return comparisons > COMPARISONS_MAX || conflicts(own, footprint)
    })?.id
  }

  /** These proposals were forwarded to the leader: cancelling one now creates a fence. */
  onForwarded(proposals: readonly Proposal[]): void {
    const { term } = this.#options.node
    const forwardedMs = this.#options.clock.monotonicMs()
    for (const { id, client } of proposals) {
      client?.onCancel?.(() => {
        const connection = client.remoteAddress
        const proposal = this.#options.proposals.get(id)
        if (connection === undefined || proposal === undefined) return
        this.#add(connection, { id, term, forwardedMs, footprint: this.#footprintOf(proposal) })
      })
    }
  }

  /** Removes the fences that have ended and returns their ids. */
  lift(): readonly RequestId[] {
    const { clock, node, proposals, settings } = this.#options
    const oldMs = clock.monotonicMs() - settings.electionTimeoutMs
    const hasEnded = ({ id, term, forwardedMs }: ForwardedWrite): boolean =>
      proposals.get(id) === undefined || (term !== node.term && forwardedMs <= oldMs)
    const lifted: RequestId[] = []
    for (const [connection, writes] of this.#writes) {
      if (!writes.some(hasEnded)) continue
      for (const write of writes.splice(0)) {
        if (hasEnded(write)) lifted.push(write.id)
        else writes.push(write)
      }
      if (writes.length === 0) this.#writes.delete(connection)
    }
    return lifted
  }

  #footprintOf({ data, v3 }: Proposal): Footprint {
    const { lessor } = this.#options.current.state
    return footprintOf(v3 ?? openEntry(data), (id) => lessor.keysOf(id))
  }

  #add(connection: string, write: ForwardedWrite): void {
    const writes = this.#writes.get(connection)
    if (writes === undefined) this.#writes.set(connection, [write])
    else writes.push(write)
  }
}
