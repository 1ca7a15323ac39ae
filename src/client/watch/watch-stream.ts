import type { ClientStream } from '../../net/grpc/client-channel.js'
import { monotonicMs, setInterval } from '../../platform/timers.js'
import type { Encodable } from '../../wire/codec.js'
import type { WatchCreateRequest, WatchRequest, WatchResponse } from '../../wire/rpc.js'
import { ClientError } from '../client-error.js'

/** Maximum create requests in flight, if the server accepts client-chosen watch ids. */
const CREATES_IN_FLIGHT_MAX = 1000
/** The watch id of a response that is meant for all watches. */
const ALL_WATCHES = -1
/** Interval of the progress requests that keep the position of quiet watches current. */
const PROGRESS_INTERVAL_MS = 4000

/** What a stream needs of a watch. */
export interface Watcher {
  /** The create request that resumes the watch at its next revision. */
  readonly wanted: WatchCreateRequest
  /** Whether the watch moves to the next endpoint when its member has no leader. */
  readonly failsOver: boolean
  /** Whether the watch wants periodic `onProgress` calls. */
  readonly tracksStore: boolean
  /** Whether a server has ever created the watch. */
  readonly wasEstablished: boolean
  /** The stream broke, or its server stopped responding. */
  onInterrupted(): void
  /** The server created the watch, or rejected it. */
  onCreated(response: WatchResponse, followsProgressRequest: boolean): void
  onResponse(response: WatchResponse): void
  /** Reports the revision up to which all events of all watches were sent. */
  onProgress(response: WatchResponse): void
  /** The watch failed permanently. No further call follows. */
  onFailed(error: ClientError): void
}

export interface WatchStreamOptions {
  readonly stream: ClientStream<Encodable<typeof WatchRequest>, WatchResponse>
  /** Called when the server rejects or cancels a watch. True if the owner retries it. */
  readonly maybeRetry: (watcher: Watcher, response: WatchResponse) => boolean
  /** Whether the member's progress responses are reliable. Undefined if that is still unknown. */
  readonly checkProgressSupport: (memberId: bigint) => Promise<boolean | undefined>
  readonly checkProxyProgressSupport: () => Promise<boolean | undefined>
  /**
   * Called after the last call to a watcher. `remaining` are the watchers that were on the stream.
   */
  readonly onEnd: (remaining: readonly Watcher[], error: ClientError | undefined) => void
}

/** One gRPC stream that carries many watches. */
export class WatchStream {
  readonly openedMs = monotonicMs()
  readonly #options: WatchStreamOptions
  /** Watchers whose create request has not been sent. */
  readonly #waiting = new Set<Watcher>()
  /** Create requests in flight, in order. Undefined marks a watcher that was removed since. */
  readonly #creating = new Map<number, Watcher | undefined>()
  readonly #watching = new Map<number, Watcher>()
  readonly #watchIds = new Map<Watcher, number>()
  readonly #wantProgress = new Set<Watcher>()
  /**
   * Whether the server uses the watch ids that we choose. Proxies assign their own: then a response
   * does not identify its watch, and only one create request may be in flight.
   */
  #acceptsClientIds: boolean | undefined
  #lastWatchId = 0
  #sent: Promise<unknown> = Promise.resolve()
  #isEnded = false
  #progressTimer: NodeJS.Timeout | undefined
  #memberId = 0n
  #supportsProgress: boolean | undefined
  #pollCount = 0
  #hasRequestedProgress = false
  #isProgressQueued = false

  constructor(options: WatchStreamOptions) {
    this.#options = options
    void this.#read()
  }

  /** The number of active and waiting watches. */
  get size(): number {
    return this.#waiting.size + this.#watchIds.size
  }

  add(watcher: Watcher): void {
    if (watcher.tracksStore)
      this.#progressTimer ??= setInterval(() => void this.#pollProgress(), PROGRESS_INTERVAL_MS)
    this.#waiting.add(watcher)
    this.#sendCreates()
  }

  /** The watcher receives no further events, not even those in flight. */
  remove(watcher: Watcher): void {
    this.#waiting.delete(watcher)
    this.#wantProgress.delete(watcher)
    const number = this.#watchIds.get(watcher)
    if (number === undefined) return
    this.#watchIds.delete(watcher)
    if (this.#creating.has(number)) this.#creating.set(number, undefined)
    else if (this.#watching.delete(number)) this.#cancel(number)
  }

  /** Requests an `onProgress` call for an active watcher. */
  requestProgress(watcher: Watcher): void {
    this.#wantProgress.add(watcher)
    this.#hasRequestedProgress = true
    // One request serves all watches, and makes the server check each of them.
    if (this.#isProgressQueued) return
    this.#isProgressQueued = true
    void this.#sent.then(() => {
      this.#isProgressQueued = false
    })
    this.#send({ progressRequest: {} }).catch(() => undefined)
  }

  /** Tells the active watchers that no events arrive for now. */
  interrupt(): void {
    for (const watcher of [...this.#watching.values()]) watcher.onInterrupted()
  }

  /** Whether the member responds to a progress request only after all earlier events. */
  async hasReliableProgress(): Promise<boolean> {
    if (this.#watching.size === 0) return false
    this.#pollCount += 1
    // A check of progress support that has no result is repeated with an exponential backoff.
    if (Number.isInteger(Math.log2(this.#pollCount)))
      this.#supportsProgress ??= this.#acceptsClientIds
        ? await this.#options.checkProgressSupport(this.#memberId)
        : await this.#options.checkProxyProgressSupport()
    return this.#supportsProgress === true && !this.#isEnded
  }

  async #pollProgress(): Promise<void> {
    if (!(await this.hasReliableProgress())) return
    for (const watcher of this.#watching.values())
      if (watcher.tracksStore) this.requestProgress(watcher)
  }

  /** Closes the stream. No further events are delivered. */
  end(error?: ClientError): void {
    if (this.#isEnded) return
    this.#isEnded = true
    clearInterval(this.#progressTimer)
    this.#options.stream.cancel()
    this.#options.onEnd([...this.#watchIds.keys(), ...this.#waiting], error)
  }

  #send(request: Encodable<typeof WatchRequest>): Promise<void> {
    // Sends are serialized, because flow control may block one.
    const sending = this.#sent.then(() => this.#options.stream.send(request))
    this.#sent = sending.catch(() => undefined)
    return sending
  }

  #cancel(watchId: number): void {
    this.#send({ cancelRequest: { watchId } }).catch(() => undefined)
  }

  #sendCreates(): void {
    const inFlightMax = this.#acceptsClientIds === true ? CREATES_IN_FLIGHT_MAX : 1
    for (const watcher of this.#waiting) {
      if (this.#creating.size >= inFlightMax) return
      this.#waiting.delete(watcher)
      this.#lastWatchId += 1
      const watchId = this.#lastWatchId
      this.#creating.set(watchId, watcher)
      this.#watchIds.set(watcher, watchId)
      this.#send({ createRequest: { ...watcher.wanted, watchId } }).catch((thrown: unknown) => {
        // The request exceeds the size limit.
        this.#creating.delete(watchId)
        if (this.#watchIds.delete(watcher)) watcher.onFailed(ClientError.from(thrown))
        this.#sendCreates()
      })
    }
  }

  async #read(): Promise<void> {
    let error: ClientError | undefined
    try {
      for await (const response of this.#options.stream.responses) {
        if (this.#isEnded) return
        this.#receive(response)
        // The suspended loop retains the response until the next one, which may never come.
        Object.assign(response, { events: [] })
      }
    } catch (thrown) {
      error = ClientError.from(thrown)
    }
    this.end(error)
  }

  #receive(response: WatchResponse): void {
    const { watchId, created, canceled } = response
    if (created) this.#onCreateResponse(response)
    else if (watchId === ALL_WATCHES && !canceled) {
      const requesters = [...this.#wantProgress]
      this.#wantProgress.clear()
      for (const watcher of requesters) watcher.onProgress(response)
    } else {
      const watcher = this.#watching.get(watchId)
      if (watcher === undefined) return
      if (canceled) {
        if (this.#options.maybeRetry(watcher, response)) return
        this.#watching.delete(watchId)
        this.#watchIds.delete(watcher)
        // A server keeps a watch that failed with a compaction, and ignores progress requests until
        // the client cancels that watch.
        if (response.compactRevision > 0) this.#cancel(watchId)
      }
      watcher.onResponse(response)
    }
  }

  #onCreateResponse(response: WatchResponse): void {
    const { watchId, canceled } = response
    const isOurs = this.#acceptsClientIds !== false && this.#creating.has(watchId)
    // Responses arrive in the order of the requests.
    const [oldest = watchId] = this.#creating.keys()
    const number = isOurs ? watchId : oldest
    if (isOurs || !canceled) this.#acceptsClientIds = isOurs
    this.#memberId ||= response.header?.memberId ?? 0n
    const watcher = this.#creating.get(number)
    this.#creating.delete(number)
    if (watcher === undefined) {
      if (!canceled) this.#cancel(watchId)
    } else if (!canceled || !this.#options.maybeRetry(watcher, response)) {
      if (canceled) this.#watchIds.delete(watcher)
      else {
        this.#watchIds.set(watcher, watchId)
        this.#watching.set(watchId, watcher)
      }
      watcher.onCreated(response, this.#hasRequestedProgress)
    }
    if (!this.#isEnded) this.#sendCreates()
  }
}
