import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import { errors } from '../../../base/errors.js'
import { failureText } from '../../../base/failure-text.js'
import { revision } from '../../../base/ids.js'
import { type MemoryBudget, memoryRejection } from '../../../base/scheduling/memory-budget.js'
import { ClientError } from '../../../client/client-error.js'
import { STATUS } from '../../../net/grpc/status.js'
import { bidiStreamMethod } from '../../../net/grpc/typed-methods.js'
import { type WatchClientTraits, watchClientTraits } from '../../../net/grpc/watch-client-traits.js'
import { setTimeout } from '../../../platform/timers.js'
import type { GrpcStatus, RequestListener, RpcMethod, StreamCall } from '../../../ports/rpc.js'
import type { Codec, Encodable } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import type { MemberKv } from '../kv/kv-calls.js'
import type { LeaderWatch } from '../upstream/leader-watch.js'
import { type Caller, callerOfStream } from '../upstream/upstream.js'
import { ProgressRequest, type WatchProgress } from './progress-request.js'
import type { SharedEvents } from './shared-events.js'
import { UnreadEvents } from './unread-events.js'
import type { Receiver } from './watch-broadcast.js'
import type { WatchBroadcasts } from './watch-broadcasts.js'

/** Maximum watches per client stream. */
const WATCHES_PER_STREAM_MAX = 16_384
/** How often a stream with parked watches checks whether its client has caught up, ms. */
const RESUME_CHECK_MS = 50
/** A stream is paused while the requests that wait for an earlier one take more memory. */
const WAITING_BYTES_MAX = 1024 * 1024
/** The objects of a queued request, and of a watch with its upstream watch, without their keys. */
const REQUEST_BYTES = 768
const WATCH_BYTES = 4096
/** The watch id in the response to a rejected create request. */
const NO_WATCH_ID = -1
/** Why a member ends or rejects a watch whose client needs a new token. */
const LOGIN_MESSAGES = [
  errors.USER_EMPTY.message,
  errors.INVALID_AUTH_TOKEN.message,
  errors.AUTH_OLD_REVISION.message,
]

type WatchCall = StreamCall<Encodable<typeof rpc.WatchResponse>>

export interface WatchProxyOptions {
  readonly broadcasts: WatchBroadcasts
  /** Used to check that a client may read the range it wants to watch. */
  readonly members: MemberKv
  readonly leader: LeaderWatch
  readonly budget: MemoryBudget
}

const keyBytes = (request: rpc.WatchCreateRequest | undefined): number =>
  request === undefined ? 0 : request.key.length + request.rangeEnd.length

/** The keys are also part of the shared watch's name and of its upstream request. */
const watchBytes = (request: rpc.WatchCreateRequest): number => WATCH_BYTES + 3 * keyBytes(request)

/** Sends a response, with `events` as its already encoded events. */
type Send = (response: rpc.WatchResponse, events?: Uint8Array) => void

/** What a watch needs from its stream. */
interface WatchHost {
  readonly send: Send
  /** Returns true if the client cannot take these events now. The watch then gets them again. */
  maybePark(events: Uint8Array): boolean
  /** A member has rejected the upstream watch from which an established watch was to resume. */
  onResumeRejected(response: rpc.WatchResponse): void
  onSynced(): void
  onRestore(): void
}

/**
 * One client watch. Filters the shared responses for the events that it asked for and has not
 * received yet.
 */
class ProxiedWatch implements Receiver, WatchProgress {
  readonly id: number
  readonly #request: rpc.WatchCreateRequest
  readonly #host: WatchHost
  readonly onRestore: () => void
  #nextRevision: number
  #isCreated = false
  #syncedRevision = 0
  #eventRevision = 0
  #header: rpc.ResponseHeader | undefined

  constructor(id: number, request: rpc.WatchCreateRequest, host: WatchHost) {
    this.id = id
    this.#request = request
    this.#host = host
    this.onRestore = host.onRestore
    this.#nextRevision = request.startRevision
  }

  get nextRevision(): number {
    return this.#nextRevision
  }

  get request(): rpc.WatchCreateRequest {
    return this.#request
  }

  get reservedBytes(): number {
    return watchBytes(this.#request)
  }

  get startRevision(): number {
    return this.#request.startRevision
  }

  get syncedRevision(): number {
    return this.#syncedRevision
  }

  get eventRevision(): number {
    return this.#eventRevision
  }

  get lastHeader(): rpc.ResponseHeader | undefined {
    return this.#header
  }

  onProgress(at: number): void {
    if (at <= this.#syncedRevision) return
    this.#syncedRevision = at
    this.#host.onSynced()
  }

  receive(response: rpc.WatchResponse, events?: SharedEvents): void {
    // A watch that has moved to another upstream watch is not created twice.
    if (response.created && this.#isCreated) {
      if (!response.canceled) return
      this.#host.onResumeRejected(response)
      this.#forward({ ...response, created: false })
      return
    }
    this.#isCreated = true
    if (this.#forward(response, events) === 'parked') return
    const isFromNow = response.created && !response.canceled && this.startRevision === 0
    if (isFromNow) this.onProgress(response.header?.revision ?? 0)
    // The header of a response with events may be ahead of them, while the watch is catching up.
    this.onProgress(response.events.at(-1)?.kv?.modRevision ?? 0)
  }

  #forward(response: rpc.WatchResponse, shared?: SharedEvents): 'parked' | undefined {
    const at = response.header?.revision ?? 0
    const { created, canceled } = response
    const isProgress = !created && !canceled && response.events.length === 0
    if (isProgress) this.#nextRevision = Math.max(this.#nextRevision, at + 1)
    // A watch that begins in the future may share an earlier one: it gets no progress before its
    // start.
    const hasStarted = at >= this.#request.startRevision
    if (isProgress && !(this.#request.progressNotify && hasStarted)) return undefined
    if (this.#nextRevision === 0) this.#nextRevision = at + 1
    const events = shared?.select(this.#request, this.#nextRevision)
    if (events !== undefined && !canceled && this.#host.maybePark(events.bytes)) {
      // The revisions since the previous event may have been compacted.
      this.#nextRevision = events.firstRevision
      return 'parked'
    }
    const last = response.events.at(-1)?.kv?.modRevision ?? 0
    if (last >= this.#nextRevision) this.#nextRevision = last + 1
    if (events === undefined && !isProgress && !created && !canceled) return undefined
    this.#header = response.header
    this.#eventRevision = events?.lastRevision ?? this.#eventRevision
    this.#host.send({ ...response, events: [], watchId: this.id, fragment: false }, events?.bytes)
    return undefined
  }
}

/** The watches of one client stream. */
class WatchSession implements RequestListener<rpc.WatchRequest> {
  readonly #options: WatchProxyOptions
  readonly #call: WatchCall
  readonly #client: WatchClientTraits
  readonly #watches = new Map<number, ProxiedWatch>()
  readonly #caller: NonNullable<Caller>
  readonly #release: () => void
  readonly #progress = new ProgressRequest({
    watches: () => this.#watches.values(),
    ask: (watch) => this.#options.broadcasts.requestProgress(watch),
    send: (response) => this.#send(response),
  })
  readonly #unread: UnreadEvents
  /** The watches that have left their upstream watch until the client has read its backlog. */
  readonly #parked = new Set<ProxiedWatch>()
  #resumeTimer: NodeJS.Timeout | undefined
  #nextId = 0
  #waitingBytes = 0
  /** Requests are handled in order, though each may have to wait for a member. */
  #last: Promise<void> = Promise.resolve()
  #isClosed = false
  #isTokenExpired = false

  constructor(options: WatchProxyOptions, call: WatchCall) {
    this.#options = options
    this.#call = call
    this.#unread = new UnreadEvents(call, options.budget)
    this.#client = watchClientTraits(call)
    this.#caller = callerOfStream(call)
    call.onCancel(() => this.#close())
    const { grpc, message } = errors.NO_LEADER
    this.#release = options.leader.guard(call, () => {
      this.#close()
      call.fail({ status: grpc as GrpcStatus, message })
    })
  }

  onRequest(request: rpc.WatchRequest): void {
    const { budget } = this.#options
    const bytes = REQUEST_BYTES + keyBytes(request.createRequest)
    if (!budget.tryReserve('requests', bytes)) {
      this.#fail(memoryRejection('requests'))
      return
    }
    this.#countWaiting(bytes)
    const kept = copied(request)
    this.#last = this.#last
      .then(() => this.#handle(kept))
      .catch((error: unknown) => {
        this.#close()
        this.#call.fail({ status: STATUS.UNKNOWN, message: failureText(error) })
      })
      .finally(() => {
        budget.release('requests', bytes)
        this.#countWaiting(-bytes)
      })
  }

  #countWaiting(bytes: number): void {
    this.#waitingBytes += bytes
    this.#call.setRequestsPaused?.(this.#waitingBytes > WAITING_BYTES_MAX)
  }

  /** Events continue until the client cancels, as on a member. */
  onRequestsEnd(): void {}

  async #handle(request: rpc.WatchRequest): Promise<void> {
    if (this.#isClosed) return
    if (request.createRequest !== undefined) await this.#create(request.createRequest)
    else if (request.cancelRequest !== undefined) this.#cancel(request.cancelRequest.watchId)
    else if (request.progressRequest !== undefined) await this.#requestProgress()
  }

  /** Reads a member's current revision first, so that the response is at least as new. */
  async #requestProgress(): Promise<void> {
    const [watch] = this.#watches.values()
    if (watch === undefined) return
    // A watch outlives its token. Without the current revision, the last known one must do.
    const header = (await this.#currentHeader(watch.request.key)) ?? watch.lastHeader
    if (header !== undefined && !this.#isClosed) this.#progress.start(header)
  }

  async #currentHeader(key: Uint8Array): Promise<rpc.ResponseHeader | undefined> {
    // A member logs a warning for each use of an expired token.
    if (this.#isTokenExpired) return undefined
    const range = rpc.RangeRequest.create({ key, serializable: true, countOnly: true })
    try {
      return await this.#options.members.mayRead(range, this.#caller)
    } catch (error) {
      this.#isTokenExpired = ClientError.from(error).message === errors.INVALID_AUTH_TOKEN.message
      return undefined
    }
  }

  async #create(given: rpc.WatchCreateRequest): Promise<void> {
    // An empty key stands for all keys.
    const isAll = given.key.length === 0
    const zero = Uint8Array.of(0)
    const request = isAll ? { ...given, key: zero, rangeEnd: zero } : given
    const problem = await this.#problemOf(request)
    if (this.#isClosed) return
    if (problem !== undefined) {
      this.#send({ ...rejected(problem), header: emptyHeader() })
      return
    }
    const key = latin1FromBytes(request.key)
    const end = latin1FromBytes(request.rangeEnd)
    if (end !== '' && end !== '\0' && end <= key) {
      this.#send(rejected(''))
      return
    }
    if (this.#watches.size >= WATCHES_PER_STREAM_MAX) {
      this.#send(rejected(`etcdserver: a stream holds at most ${WATCHES_PER_STREAM_MAX} watches`))
      return
    }
    if (!this.#options.budget.tryReserve('watches', watchBytes(request))) {
      this.#send(rejected(memoryRejection('watches')))
      return
    }
    const send: Send = (response, events) => {
      const { logsInAfterUnavailable, needsCompactRevision } = this.#client
      if (response.canceled && logsInAfterUnavailable) this.#maybeRequireLogin(response)
      if (response.canceled && !response.created && needsCompactRevision) {
        const compactRevision = response.compactRevision || revision(watch.nextRevision)
        this.#send({ ...response, compactRevision })
      } else this.#send(response, events)
      if (response.canceled) this.#forget(watch)
    }
    const watch: ProxiedWatch = new ProxiedWatch(this.#nextId, request, {
      send,
      maybePark: (events) => this.#maybePark(watch, events),
      // On a member the watch would have outlived its token, so no client expects a cancellation.
      onResumeRejected: (response) => this.#maybeRequireLogin(response),
      onSynced: () => this.#progress.check(),
      // The client reconnects, and sees what it would see on a restored member.
      onRestore: () => this.#fail('the cluster was restored or replaced', STATUS.UNAVAILABLE),
    })
    this.#nextId += 1
    this.#watches.set(watch.id, watch)
    this.#subscribe(watch)
  }

  /** A client can send a new token only on a new stream, where it then resumes its watches. */
  #maybeRequireLogin({ cancelReason }: rpc.WatchResponse): void {
    const message = LOGIN_MESSAGES.find((one) => cancelReason.endsWith(one))
    if (message !== undefined && !this.#isClosed) this.#fail(message, STATUS.UNAVAILABLE)
  }

  #subscribe(watch: ProxiedWatch): void {
    const { key, rangeEnd, prevKv } = watch.request
    this.#options.broadcasts.add(watch, { key, rangeEnd, prevKv, caller: this.#caller })
  }

  /** Backpressure: the events stay in the members' history, and other clients are not delayed. */
  #maybePark(watch: ProxiedWatch, events: Uint8Array): boolean {
    if (this.#unread.tryAdmit(events)) return false
    this.#options.broadcasts.remove(watch)
    this.#parked.add(watch)
    this.#resumeTimer ??= setTimeout(() => this.#maybeResume(), RESUME_CHECK_MS)
    return true
  }

  #maybeResume(): void {
    if (!this.#unread.isCaughtUp) {
      this.#resumeTimer = setTimeout(() => this.#maybeResume(), RESUME_CHECK_MS)
      return
    }
    this.#resumeTimer = undefined
    // A watch can share only an upstream watch that is not ahead of it.
    const parked = [...this.#parked].sort((a, b) => a.nextRevision - b.nextRevision)
    this.#parked.clear()
    for (const watch of parked) this.#subscribe(watch)
  }

  /** Why the client may not watch this range; undefined = it may. */
  async #problemOf({ key, rangeEnd }: rpc.WatchCreateRequest): Promise<string | undefined> {
    const range = { key, rangeEnd, serializable: true, countOnly: true, limit: 1 }
    try {
      await this.#options.members.mayRead(rpc.RangeRequest.create(range), this.#caller)
      return undefined
    } catch (error) {
      return ClientError.from(error).message
    }
  }

  #cancel(id: number): void {
    const watch = this.#watches.get(id)
    if (watch === undefined) return
    this.#forget(watch)
    this.#options.broadcasts.remove(watch)
    const header = watch.lastHeader
    this.#send(rpc.WatchResponse.create({ header, watchId: id, canceled: true }))
  }

  #forget(watch: ProxiedWatch): void {
    this.#parked.delete(watch)
    if (this.#watches.delete(watch.id)) this.#options.budget.release('watches', watch.reservedBytes)
  }

  #send(response: rpc.WatchResponse, events?: Uint8Array): void {
    if (this.#isClosed) return
    const head = rpc.WatchResponse.encode(response)
    this.#call.sendEncoded(events === undefined ? [head] : [head, events])
  }

  #fail(message: string, status: GrpcStatus = STATUS.RESOURCE_EXHAUSTED): void {
    this.#close()
    this.#call.fail({ status, message })
  }

  #close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#release()
    this.#progress.cancel()
    clearTimeout(this.#resumeTimer)
    for (const watch of this.#watches.values()) {
      this.#options.broadcasts.remove(watch)
      this.#forget(watch)
    }
  }
}

/** Copies keys: the server's bytes are valid only until its handler returns. */
function copied(request: rpc.WatchRequest): rpc.WatchRequest {
  const { createRequest } = request
  if (createRequest === undefined) return request
  const { key, rangeEnd } = createRequest
  return {
    ...request,
    createRequest: {
      ...createRequest,
      key: Uint8Array.from(key),
      rangeEnd: Uint8Array.from(rangeEnd),
    },
  }
}

const emptyHeader = (): rpc.ResponseHeader => rpc.ResponseHeader.create({ revision: revision(0) })

const rejected = (cancelReason: string): rpc.WatchResponse =>
  rpc.WatchResponse.create({ watchId: NO_WATCH_ID, created: true, canceled: true, cancelReason })

/** The Watch service. */
export function watchProxyMethod(options: WatchProxyOptions): RpcMethod {
  return bidiStreamMethod<rpc.WatchRequest, Encodable<typeof rpc.WatchResponse>>({
    path: '/etcdserverpb.Watch/Watch',
    request: rpc.WatchRequest as Codec<rpc.WatchRequest, never>,
    response: rpc.WatchResponse as unknown as Codec<never, Encodable<typeof rpc.WatchResponse>>,
    handle: (call) => new WatchSession(options, call),
  })
}
