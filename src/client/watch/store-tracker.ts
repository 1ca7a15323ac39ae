import { type Revision, revision } from '../../base/ids.js'
import { sleep } from '../../platform/timers.js'
import type { WatchResponse } from '../../wire/rpc.js'

/** Delay before a failed check for a reset is retried. */
const RETRY_DELAY_MS = 500

export interface StoreTrackerOptions {
  /** Whether a quorum has reached the revision. Undefined if the read failed. */
  readonly hasReached: (revision: Revision) => Promise<boolean | undefined>
  readonly onReset: () => void
}

/** What a watch knows about the store apart from its events: identity, revision and progress. */
export class StoreTracker {
  readonly #options: StoreTrackerOptions
  readonly #stopping = new AbortController()
  #clusterId = 0n
  /** The highest revision that any member has reported. */
  #highest = revision(0)
  #isChecking = false
  /**
   * A progress response up to this revision may belong to a request from before the watch was
   * created, and then says nothing about this watch.
   */
  #staleUntil = 0
  #quietUntil = 0

  constructor(options: StoreTrackerOptions) {
    this.#options = options
  }

  /** The revision up to which the progress responses show that the watch has missed no event. */
  get quietUntil(): number {
    return this.#quietUntil
  }

  /** Checks the header of any response. May call `onReset` synchronously. */
  observe({ header, events }: WatchResponse): void {
    // A gRPC proxy creates some headers itself, and these have no cluster id.
    if (header === undefined || header.clusterId === 0n) return
    this.#clusterId ||= header.clusterId
    if (header.clusterId !== this.#clusterId) this.#options.onReset()
    else if (header.revision >= this.#highest) this.#highest = header.revision
    else if (events.length === 0) void this.#check()
  }

  /**
   * Handles the create response. In etcd, it can overtake the responses to earlier progress
   * requests.
   */
  onCreated({ header }: WatchResponse, followsProgressRequest: boolean): void {
    this.#staleUntil = followsProgressRequest ? (header?.revision ?? 0) : 0
  }

  /** Takes the response to a progress request, after `observe`. */
  onProgress({ header }: WatchResponse): void {
    const at = header?.revision ?? 0
    if (at > this.#staleUntil) this.#quietUntil = Math.max(this.#quietUntil, at)
  }

  stop(): void {
    this.#stopping.abort()
  }

  /**
   * Finds out whether a lower revision means that the store was reset, or only that a member lags.
   */
  async #check(): Promise<void> {
    if (this.#isChecking) return
    this.#isChecking = true
    const { signal } = this.#stopping
    while (!signal.aborted) {
      const hasReached = await this.#options.hasReached(this.#highest)
      if (hasReached === false && !signal.aborted) this.#options.onReset()
      if (hasReached !== undefined) break
      await sleep(RETRY_DELAY_MS, signal)
    }
    this.#isChecking = false
  }
}
