import { mark } from '../../base/fault-injection/buggify.js'
import type { RequestId } from '../../base/ids.js'
import type { PendingProposals, Proposal } from '../raft/pending-proposals.js'

/**
 * Keeps one range deletion in flight while memory is short, so that the garbage of each can be
 * collected before the next is applied. It is the fence of the others in the `ProposalQueue`.
 */
export class SerialDeletions {
  readonly #proposals: Pick<PendingProposals, 'has'>
  #currentId: RequestId | undefined

  constructor(proposals: Pick<PendingProposals, 'has'>) {
    this.#proposals = proposals
  }

  /** The deletion that `proposal` must wait for. If there is none, later ones wait for it. */
  fenceOf({ id, isSerialized }: Proposal): RequestId | undefined {
    if (isSerialized !== true) return undefined
    this.#currentId ??= id
    if (this.#currentId === id) return undefined
    mark('member/deletion-waits')
    return this.#currentId
  }

  /** Removes the fence if its deletion has ended or `mayBeLost`, and returns its id. */
  lift(mayBeLost: boolean): RequestId | undefined {
    const id = this.#currentId
    if (id === undefined || (!mayBeLost && this.#proposals.has(id))) return undefined
    this.#currentId = undefined
    return id
  }
}
