import type { Pin, StoreState } from '../store-state.js'

/** Keeps a revision readable for a read that spans several event-loop iterations. */
export class CompactionHold {
  readonly #state: StoreState
  readonly #revision: number
  readonly #pin: Pin | undefined

  /** The revision must not be compacted, or must be protected by another hold. */
  constructor(state: StoreState, revision: number, keepsEvents = false) {
    this.#state = state
    this.#revision = revision
    const isIntact = revision >= state.compactedRevision || state.isPinnedBelow(revision + 1)
    this.#pin = isIntact ? state.pin(revision, keepsEvents) : undefined
  }

  /** Whether the revision can be read: it is still held, or it has not been compacted. */
  get isReadable(): boolean {
    if (this.#revision >= this.#state.compactedRevision) return true
    return this.#pin !== undefined && this.#state.hasPin(this.#pin)
  }

  /**
   * Records that the read has advanced, and that its client sets the pace. From the first call on,
   * a waiting compaction may revoke the hold; see `MvccStore.revokeHolds`. A client that is
   * `waiting` for the member never counts as idle.
   */
  onClientProgress(client: 'active' | 'waiting' = 'active'): void {
    if (this.#pin !== undefined) this.#pin.client = client
  }

  /**
   * Like `onClientProgress`, for a response. Socket buffers and flow-control windows hide the
   * progress of a slow client for many seconds, so a response that seems idle may not be.
   */
  onResponseProgress(): void {
    this.onClientProgress()
    if (this.#pin !== undefined) this.#pin.isResponse = true
  }

  /** Calls `tryFinish` while a compaction waits. The hold is not revoked if it returns true. */
  onBlocking(tryFinish: () => boolean): void {
    if (this.#pin !== undefined) this.#pin.tryFinish = tryFinish
  }

  /** Unblocks compaction. Reads can continue until the revision is compacted. Idempotent. */
  release(): void {
    if (this.#pin !== undefined) this.#state.unpin(this.#pin)
  }
}
