import { mark } from '../../base/fault-injection/buggify.js'
import type { RequestId } from '../../base/ids.js'
import type { PendingProposals, Proposal } from '../raft/pending-proposals.js'

/**
 * Keeps only one range deletion in flight while memory is short, so that the garbage of each
 * deletion can be collected before the next is applied. The other deletions wait in the
 * `ProposalQueue`, with the deletion in flight as their fence.
 */
export class SerialDeletions {
  readonly #proposals: Pick<PendingProposals, 'has'>
  #currentId: RequestId | undefined

  constructor(proposals: Pick<PendingProposals, 'has'>) {
    this.#proposals = proposals
  }

  /**
   * The id of the deletion that `proposal` must wait for. If no deletion is in flight, `proposal`
   * becomes the one that later deletions wait for, and the result is undefined.
   */
  fenceOf({ id, isSerialized }: Proposal): RequestId | undefined {
    if (isSerialized !== true) return undefined
    this.#currentId ??= id
    if (this.#currentId === id) return undefined
    mark('member/deletion-waits')
    return this.#currentId
  }

  /**
   * Removes the fence if the deletion in flight has finished, or if it `mayBeLost`. Returns the id
   * of the removed fence.
   */
  lift(mayBeLost: boolean): RequestId | undefined {
    const id = this.#currentId
    if (id === undefined || (!mayBeLost && this.#proposals.has(id))) return undefined
    this.#currentId = undefined
    return id
  }
}
