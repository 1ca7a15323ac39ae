import { type Revision, revision } from '../../base/ids.js'
import type { Encodable } from '../../wire/codec.js'
import type { Event } from '../../wire/mvccpb.js'
import { WatchCreateRequest, WatchResponse } from '../../wire/rpc.js'
import type { CallOptions } from '../calls.js'
import { ClientError } from '../client-error.js'
import { CANCELLED, onDeadline } from '../deadline.js'
import { CLIENT_FAILURES } from '../error-codes.js'
import { StoreTracker } from './store-tracker.js'
import type { WatchGroup } from './watch-group.js'
import type { Watcher } from './watch-stream.js'

/**
 * Unread event bytes above which a watch is paused. It is cancelled on the server, and resumes once
 * the reader has caught up, so that it does not block other watches on the stream.
 */
const UNREAD_BYTES_MAX = 4 << 20
/** Estimated memory of an event, apart from its keys and values. */
const EVENT_BYTES = 200

export interface WatchOptions extends Omit<CallOptions, 'timeoutMs'> {
  /**
   * With `requireLeader`: instead of failing on a member without a leader, try the endpoints until
   * one has a leader, and resume there. Default: false.
   */
  readonly failover?: boolean
}

/** The options of a watch that leaves a member which is cut off from its cluster. */
export const FAILOVER = { requireLeader: true, failover: true } as const

export interface WatchHost {
  readonly group: WatchGroup
  /** Aborted when the client closes. */
  readonly closing: AbortSignal
  /**
   * Keep the position of a quiet watch current, and end with a `canceled` response after a reset of
   * the store. Progress notifications are then not delivered. Default: false, as in Go.
   */
  readonly tracksStore?: boolean
}

const bytesOf = ({ kv, prevKv }: Event): number =>
  [kv, prevKv].reduce((sum, one) => sum + (one?.key.length ?? 0) + (one?.value.length ?? 0), 0)

const sizeOf = ({ events }: WatchResponse): number =>
  events.reduce((sum, event) => sum + EVENT_BYTES + bytesOf(event), EVENT_BYTES)

/**
 * The events of a key range, in order. After a lost connection the watch resumes, without gaps or
 * duplicates. It starts immediately, and only one loop may iterate over it.
 */
export class Watch implements AsyncIterable<WatchResponse>, Watcher {
  readonly failsOver: boolean
  readonly tracksStore: boolean
  wasEstablished = false
  readonly #tracker: StoreTracker | undefined
  readonly #group: WatchGroup
  readonly #request: WatchCreateRequest
  readonly #releases: (() => void)[] = []
  readonly #created: Promise<WatchResponse>
  #onCreated: (response: WatchResponse | ClientError) => void = () => undefined
  /** The lowest revision of the next event; 0 until the first response arrives. */
  #next: Revision
  #fragments: readonly Event[] = []
  #unread: WatchResponse[] = []
  #unreadBytes = 0
  #state: 'starting' | 'watching' | 'paused' | 'finished' = 'starting'
  #wantsProgress = false
  #resumes = true
  #resetTracker: StoreTracker | undefined
  /** The error that ended the watch. Earlier responses are delivered first. */
  #failure: ClientError | undefined
  #isCancelled = false
  #wake: (() => void) | undefined

  constructor(
    { group, closing, tracksStore = false }: WatchHost,
    request: Encodable<typeof WatchCreateRequest>,
    { signal, failover = false }: WatchOptions,
  ) {
    this.failsOver = failover
    this.#group = group
    this.#request = WatchCreateRequest.create(
      tracksStore ? { ...request, progressNotify: true } : request,
    )
    this.tracksStore = tracksStore
    if (tracksStore)
      this.#tracker = new StoreTracker({
        hasReached: (at) => group.hasReached(at, this.#request.key),
        onReset: () => this.#onReset(),
      })
    this.#next = this.#request.startRevision
    this.#created = new Promise((resolve, reject) => {
      this.#onCreated = (response) =>
        response instanceof ClientError ? reject(response) : resolve(response)
    })
    // The reader of the events receives the error.
    this.#created.catch(() => undefined)
    const untilMs = Number.POSITIVE_INFINITY
    this.#releases.push(
      onDeadline({ untilMs, signal: closing }, () => this.cancel()),
      onDeadline({ untilMs, signal }, () => this.onFailed(new ClientError(CANCELLED))),
    )
    if (this.#state === 'finished') this.#finish()
    else group.add(this)
  }

  /**
   * Resolves once the server has created the watch: every later change is delivered. If the
   * response says `canceled` instead, it is the last one.
   */
  created(): Promise<WatchResponse> {
    return this.#created
  }

  /**
   * Whether `requestProgress` is known to be safe. Old versions of etcd respond before they have
   * sent all events, and etcd's proxies may crash.
   */
  static hasReliableProgress(watch: Watch): Promise<boolean> {
    return watch.#group.hasReliableProgress(watch)
  }

  /** Requests a progress notification: the revision up to which all events were sent. */
  async requestProgress(): Promise<void> {
    await this.#created
    this.#wantsProgress = true
    if (this.#state === 'watching') this.#group.requestProgress(this)
  }

  /** Cancels the watch and ends the loop that reads it. Closing the client does the same. */
  cancel(): void {
    this.#isCancelled = true
    this.#onCreated(new ClientError(CANCELLED))
    this.#finish()
  }

  /**
   * The server's responses, with fragments reassembled. The last one may say `canceled` with a
   * reason, such as a compacted revision. Rejects with a ClientError.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<WatchResponse, void, void> {
    try {
      while (!this.#isCancelled) {
        const received = this.#unread
        this.#unread = []
        for (const response of received) {
          this.#unreadBytes -= sizeOf(response)
          yield response
          if (response.canceled || this.#isCancelled) return
        }
        if (this.#unread.length > 0) continue
        if (this.#failure !== undefined) throw this.#failure
        if (this.#state === 'paused') {
          this.#state = 'starting'
          this.#group.add(this)
        }
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
      }
    } finally {
      this.cancel()
    }
  }

  /** For the gRPC proxy: reports a reset of the store, without the effects of `tracksStore`. */
  onStoreReset(onReset: () => void): void {
    const hasReached = (at: Revision) => this.#group.hasReached(at, this.#request.key)
    this.#resetTracker = new StoreTracker({ hasReached, onReset })
    this.#releases.push(() => this.#resetTracker?.stop())
  }

  /** Makes the loop end when the established watch is interrupted. */
  disableResume(): void {
    this.#resumes = false
  }

  /** Whether the server has created the watch, and it is neither paused nor finished. */
  get isEstablished(): boolean {
    return this.#state === 'watching'
  }

  onInterrupted(): void {
    if (!this.#resumes && this.isEstablished) this.cancel()
  }

  get wanted(): WatchCreateRequest {
    return { ...this.#request, startRevision: this.#next }
  }

  onCreated(response: WatchResponse, followsProgressRequest = false): void {
    if (!this.#accepts(response)) return
    if (response.canceled) {
      this.#finish()
      this.#push(response)
    } else {
      this.#state = 'watching'
      this.wasEstablished = true
      this.#tracker?.onCreated(response, followsProgressRequest)
      this.#group.onWatching(this)
      this.#fragments = []
      // From here on no event is missed, even if the stream breaks before the first one.
      if (this.#next === 0) this.#next = revision((response.header?.revision ?? 0) + 1)
      if (this.#wantsProgress) this.#group.requestProgress(this)
    }
    this.#onCreated(response)
    this.#resetTracker?.observe(response)
  }

  onResponse(response: WatchResponse): void {
    if (!this.#accepts(response)) return
    const events = this.#fragments.concat(response.events)
    this.#fragments = response.fragment ? events : []
    if (response.fragment) return
    const last = events.at(-1)?.kv?.modRevision
    // A response without events means that everything up to its revision was sent.
    const seen = last ?? response.header?.revision ?? 0
    if (seen >= this.#next) this.#next = revision(seen + 1)
    if (response.canceled) this.#finish()
    else if (this.tracksStore && events.length === 0) return
    this.#push({ ...response, events })
    if (this.#unreadBytes <= UNREAD_BYTES_MAX || this.#state !== 'watching') return
    this.#state = 'paused'
    this.#group.remove(this)
  }

  // The watch does not advance to this revision: older servers respond before all events are sent.
  onProgress(response: WatchResponse): void {
    this.#wantsProgress = false
    if (this.#tracker === undefined) this.#push(response)
    else if (this.#accepts(response)) this.#tracker.onProgress(response)
  }

  /**
   * Whether to deliver the response. False if it shows that the store was reset, or reports a
   * compaction that has removed none of this watch's events. In the latter case the watch restarts.
   */
  #accepts(response: WatchResponse): boolean {
    if (this.#tracker === undefined) return true
    this.#tracker.observe(response)
    if (this.#state === 'finished') return false
    const { compactRevision } = response
    if (compactRevision <= this.#next || compactRevision > this.#tracker.quietUntil + 1) return true
    this.#next = revision(this.#tracker.quietUntil + 1)
    this.#state = 'starting'
    this.#group.remove(this)
    this.#group.add(this)
    return false
  }

  #onReset(): void {
    this.#finish()
    const cancelReason = CLIENT_FAILURES.STORE_RESET.message
    this.#push(WatchResponse.create({ canceled: true, cancelReason }))
  }

  onFailed(error: ClientError): void {
    this.#failure ??= error
    this.#onCreated(error)
    this.#finish()
  }

  #push(response: WatchResponse): void {
    this.#resetTracker?.observe(response)
    this.#unread.push(response)
    this.#unreadBytes += sizeOf(response)
    this.#wake?.()
  }

  #finish(): void {
    this.#state = 'finished'
    this.#tracker?.stop()
    for (const release of this.#releases.splice(0)) release()
    this.#group.remove(this)
    this.#wake?.()
  }
}
