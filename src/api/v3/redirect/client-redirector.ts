import { crc32 } from 'node:zlib'
import { type MemberId, NO_MEMBER } from '../../../base/ids.js'
import { MAY_REFUSE_HEADER } from '../../../base/redirect-headers.js'
import { REFUSED } from '../../../net/grpc/call-failures.js'
import { ServerCall } from '../../../net/grpc/server-call.js'
import type {
  CallContext,
  ClientStreamMethod,
  RequestListener,
  RpcMethod,
  StreamCall,
} from '../../../ports/rpc.js'
import { IGNORE_REQUESTS } from '../method.js'
import { MovableStreams } from './movable-streams.js'
import { isRedirectable, isSerializable, KEEP_ALIVE_PATH, RANGE_PATH } from './quorum-calls.js'
import { RecentRefusals } from './recent-refusals.js'
import { retryingClientOf } from './retrying-clients.js'

/** grpc-go keeps a request for a retry only up to 256 KiB. */
export const REFUSED_BYTES_MAX = 250 * 1024
/** grpc-java and grpc-js keep at most 16 MiB for all unfinished calls of a client. */
const PENDING_BYTES_MAX = 8 * 1024 * 1024

/** What the redirector needs from the member. */
interface RedirectingMember {
  readonly health: { readonly shouldRedirect: boolean }
  readonly leaderId: MemberId
  readonly settings: Readonly<{ tickMs: number; electionTicks: number }>
  readonly admissionMetrics: Readonly<{ queuedBytes: number; inflightBytes: number }>
  nowMs(): number
}

/**
 * Sends the clients of an unhealthy member to their other endpoints (`--redirect-clients`). It
 * refuses a new call, before any handler has seen it, if the client will retry that call. Every
 * other call is handled as usual, and so waits for the member to recover.
 */
export class ClientRedirector {
  readonly #member: RedirectingMember
  readonly #refusals: RecentRefusals
  readonly #streams: MovableStreams
  /** Calls that were refused and streams that were moved. */
  redirectedCount = 0

  constructor(member: RedirectingMember) {
    this.#member = member
    this.#refusals = new RecentRefusals(member.settings.tickMs)
    this.#streams = new MovableStreams(member.settings.electionTicks)
  }

  /** Called each `tickMs`. */
  tick(): void {
    const { health, leaderId } = this.#member
    this.#refusals.tick()
    this.redirectedCount += this.#streams.tick(health.shouldRedirect, leaderId !== NO_MEMBER)
  }

  /** Adds redirection to a method, if it applies. */
  wrap(method: RpcMethod): RpcMethod {
    if (!isRedirectable(method.path)) return method
    const { health } = this.#member
    if (method.kind === 'unary') {
      const handle: typeof method.handle = (request, call, bytes) => {
        if (health.shouldRedirect && this.#tryRefuse(method, call, request)) return
        method.handle(request, call, bytes)
      }
      return { ...method, handle }
    }
    if (method.kind === 'server-stream') {
      const handle: typeof method.handle = (request, call) => {
        if (health.shouldRedirect && this.#tryRefuse(method, call, request)) return
        method.handle(request, call)
      }
      return { ...method, handle }
    }
    return { ...method, handle: (call: StreamCall<unknown>) => this.#open(method, call) }
  }

  #open(
    method: ClientStreamMethod<unknown, unknown>,
    call: StreamCall<unknown>,
  ): RequestListener<unknown> {
    if (this.#member.health.shouldRedirect && this.#tryRefuse(method, call)) return IGNORE_REQUESTS
    const listener = method.handle(call)
    if (!(call instanceof ServerCall) || retryingClientOf(call) === undefined) return listener
    if (method.path === KEEP_ALIVE_PATH) return this.#streams.addKeepAlive(call, listener)
    this.#streams.addWatch(call)
    return listener
  }

  /** `request` is undefined for a method with a request stream. */
  #tryRefuse(method: RpcMethod, call: CallContext, request?: unknown): boolean {
    if (!(call instanceof ServerCall) || isSerializable(method.path, request)) return false
    // This call gets etcd's error.
    if (this.#member.leaderId === NO_MEMBER && call.metadata('hasleader') === 'true') return false
    if (!this.#willRetry(method, call, request)) return false
    this.redirectedCount++
    call.fail(REFUSED)
    return true
  }

  #willRetry(method: RpcMethod, call: ServerCall, request: unknown): boolean {
    const client = retryingClientOf(call)
    if (client === undefined) return false
    if (client === 'own')
      return method.kind !== 'server-stream' && call.metadata(MAY_REFUSE_HEADER) === 'true'
    const { queuedBytes, inflightBytes } = this.#member.admissionMetrics
    if (client !== 'go' && queuedBytes + inflightBytes > PENDING_BYTES_MAX) return false
    // All streams of a method look alike, so only their connections tell them apart.
    const content = request === undefined ? call.remoteAddress : method.request.encode(request)
    if (content.length > REFUSED_BYTES_MAX) return false
    // A retry can arrive on another connection, if two endpoints lead to this member.
    const host = call.remoteAddress.replace(/:\d+$/, '')
    const isClientV3 = client === 'go' && call.metadata('client-api-version') !== undefined
    const candidate = {
      fingerprint: crc32(`${host}${method.path}`, crc32(content)),
      deadlineMs: call.deadlineMs,
      isRetriedOften: isClientV3 && method.path === RANGE_PATH,
    }
    return this.#refusals.tryRefuse(candidate, this.#member.nowMs())
  }
}
