import type { RequestId, Term } from '../../base/ids.js'
import type { MemberOptions } from '../member-options.js'
import type { PendingProposals, Proposal } from '../raft/pending-proposals.js'

/** A cancelled write that may still be on its way to the leader. */
interface ForwardedWrite {
  readonly id: RequestId
  /** The term in which it was forwarded. */
  readonly term: Term
  readonly forwardedMs: number
}

export interface WriteFencesOptions extends Pick<MemberOptions, 'clock' | 'node' | 'settings'> {
  readonly proposals: Pick<PendingProposals, 'get'>
}

/**
 * Keeps the later writes of a connection from overtaking a cancelled write that a follower has
 * already forwarded. Forwarded proposals can be reordered: they take parallel requests while a peer
 * stream reconnects, and a former leader passes them on to its successor. A leader needs no fence,
 * because its Raft log fixes the order.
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

  /** Whether new writes of this connection must wait. */
  has(connection: string): boolean {
    return this.#writes.has(connection)
  }

  /** These proposals were forwarded to the leader: cancelling one now fences its connection. */
  onForwarded(proposals: readonly Proposal[]): void {
    const { term } = this.#options.node
    const forwardedMs = this.#options.clock.monotonicMs()
    for (const { id, client } of proposals) {
      client?.onCancel?.(() => {
        const connection = client.remoteAddress
        if (connection !== undefined) this.#add(connection, { id, term, forwardedMs })
      })
    }
  }

  /** Removes the fences that have ended and returns their connections. */
  lift(): readonly string[] {
    const { clock, node, proposals, settings } = this.#options
    const oldMs = clock.monotonicMs() - settings.electionTimeoutMs
    const hasEnded = ({ id, term, forwardedMs }: ForwardedWrite): boolean =>
      proposals.get(id) === undefined || (term !== node.term && forwardedMs <= oldMs)
    const lifted: string[] = []
    for (const [connection, writes] of this.#writes) {
      // One pending write keeps the fence, so the others need not be checked.
      for (let last = writes.at(-1); last !== undefined && hasEnded(last); last = writes.at(-1))
        writes.pop()
      if (writes.length > 0) continue
      this.#writes.delete(connection)
      lifted.push(connection)
    }
    return lifted
  }

  #add(connection: string, write: ForwardedWrite): void {
    const writes = this.#writes.get(connection)
    if (writes === undefined) this.#writes.set(connection, [write])
    else writes.push(write)
  }
}
