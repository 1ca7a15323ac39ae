/**
 * Wraps the v3 methods to write the caller, the operation and the outcome to the audit log. The
 * wrapper is outside the authorization checks, so rejected calls are logged too.
 */
import { GRPC_CODES } from '../../../base/net/grpc-codes.js'
import type { AuditEntry, AuditedRange, AuditSink } from '../../../ports/audit.js'
import type {
  CallContext,
  RequestListener,
  RpcFailure,
  RpcMethod,
  StreamCall,
  UnaryCall,
} from '../../../ports/rpc.js'
import type { WatchCreateRequest, WatchRequest } from '../../../wire/rpc.js'
import type { Access } from '../access.js'
import { interceptedCall } from '../observed-call.js'
import { auditedNames, auditedRanges } from './audited-keys.js'

interface AuditOptions extends AuditSink {
  readonly access: Pick<Access, 'authenticate'>
}

/** The part of a method's path that the audit log omits. */
const PACKAGE = /^\/(?:\w+\.)*/
/** Methods that change no persistent state. Any other method, even a new one, counts as a write. */
const READS: ReadonlySet<string> = new Set([
  'KV/Range',
  'KV/RangeStream',
  'Watch/Watch',
  'Lease/LeaseKeepAlive',
  'Lease/LeaseLeases',
  'Lease/LeaseTimeToLive',
  'Cluster/MemberList',
  'Maintenance/Status',
  'Maintenance/Hash',
  'Maintenance/HashKV',
  'Auth/AuthStatus',
  'Auth/UserGet',
  'Auth/UserList',
  'Auth/RoleGet',
  'Auth/RoleList',
  'Election/Leader',
  'Election/Observe',
  'Overview/History',
  'Overview/Revisions',
  'Overview/Space',
  'Overview/SlowRequests',
  'Overview/Metrics',
  'Overview/Clients',
  'Overview/Settings',
])
/** The error messages of authentication and authorization failures. */
const DENIALS =
  /: (?:permission denied|invalid auth token|user name is empty|authentication failed)/
const BLOCKED: RpcFailure = { status: 14, message: 'etcdserver: audit log cannot be written' }

type RefusalDone = (refusal: RpcFailure | undefined) => void

const isDenied = ({ message }: RpcFailure): boolean => DENIALS.test(message)

/** One call in flight. */
class AuditedCall {
  readonly #options: AuditOptions
  readonly #method: string
  readonly #call: CallContext
  readonly #startedMs: number
  readonly #keys: readonly AuditedRange[]
  readonly #about: readonly string[]
  readonly #claimed: string
  readonly #user: string | undefined
  #isDone = false

  constructor(options: AuditOptions, method: string, call: CallContext, request: unknown) {
    this.#options = options
    this.#method = method
    this.#call = call
    this.#startedMs = options.nowMs()
    // Extract these now: the request's bytes are invalid by the time of the response.
    this.#keys = auditedRanges(request)
    const names = auditedNames(request)
    // A login has no identity yet other than the name that it claims.
    const isLogin = method === 'Auth/Authenticate'
    this.#claimed = isLogin ? (names[0] ?? '') : ''
    this.#about = isLogin ? [] : names
    this.#user = this.#userNow()
  }

  #userNow(): string | undefined {
    const caller = this.#options.access.authenticate(this.#call)
    return typeof caller === 'string' ? undefined : caller.username
  }

  end(failure: RpcFailure | undefined, response?: unknown, respond?: () => void): void {
    const entry = this.#isDone ? undefined : this.#entryOf(failure, response)
    this.#isDone = true
    if (entry === undefined) respond?.()
    else this.#options.write(entry, respond)
  }

  /** Undefined if the audit level excludes the call. */
  #entryOf(failure: RpcFailure | undefined, response: unknown): AuditEntry | undefined {
    const { level, nowMs } = this.#options
    const denied = failure !== undefined && isDenied(failure)
    if (level === 'denied' ? !denied : level === 'write' && READS.has(this.#method) && !denied)
      return undefined
    const { header } = (response ?? {}) as { readonly header?: { readonly revision?: number } }
    return {
      method: this.#method,
      user: this.#claimed || (this.#user ?? this.#userNow() ?? ''),
      certificate: this.#call.peerCertificate?.commonName ?? '',
      address: this.#call.remoteAddress,
      keys: this.#keys,
      about: this.#about,
      outcome: GRPC_CODES[failure?.status ?? 0] ?? 'Unknown',
      error: failure?.message ?? '',
      revision: header?.revision ?? 0,
      durationMs: nowMs() - this.#startedMs,
    }
  }
}

/** Wraps a call so that its end is audited. */
const observed = <Call extends UnaryCall<unknown> | StreamCall<unknown>>(
  call: Call,
  audited: AuditedCall,
): Call =>
  interceptedCall(call, (failure, response, respond) => audited.end(failure, response, respond))

/** Audits each create request of a Watch stream as its own line. */
function auditWatches(
  listener: RequestListener<unknown>,
  begin: (request: unknown) => AuditedCall,
  checkWatch: (request: WatchCreateRequest, done: RefusalDone) => void,
): RequestListener<unknown> {
  return {
    onRequest: (request) => {
      const { createRequest } = request as WatchRequest
      if (createRequest !== undefined) {
        const audited = begin(createRequest)
        checkWatch(createRequest, (refusal) => audited.end(refusal))
      }
      listener.onRequest(request)
    },
    onRequestsEnd: () => listener.onRequestsEnd(),
  }
}

/** Adds audit logging to every method in the table. */
export function auditedMethods(
  methods: readonly RpcMethod[],
  options: AuditOptions & {
    /** Checks whether a watch is rejected. A rejected watch does not fail its stream. */
    readonly checkWatchPermission: (
      call: StreamCall<unknown>,
      request: WatchCreateRequest,
      done: RefusalDone,
    ) => void
  },
): readonly RpcMethod[] {
  if (options.level === 'none') return methods
  return methods.map((method): RpcMethod => {
    const name = method.path.replace(PACKAGE, '')
    const begin = (call: CallContext, request: unknown): AuditedCall =>
      new AuditedCall(options, name, call, request)
    switch (method.kind) {
      case 'unary':
        return {
          ...method,
          handle: (request: unknown, call: UnaryCall<unknown>, bytes: Uint8Array) => {
            if (options.isBlocked()) call.fail(BLOCKED)
            else method.handle(request, observed(call, begin(call, request)), bytes)
          },
        }
      case 'server-stream':
        return {
          ...method,
          handle: (request: unknown, call: StreamCall<unknown>) => {
            if (options.isBlocked()) call.fail(BLOCKED)
            else method.handle(request, observed(call, begin(call, request)))
          },
        }
      default:
        return {
          ...method,
          handle: (call: StreamCall<unknown>) => {
            if (options.isBlocked()) {
              call.fail(BLOCKED)
              return { onRequest: () => undefined, onRequestsEnd: () => undefined }
            }
            if (name !== 'Watch/Watch') return method.handle(observed(call, begin(call, undefined)))
            return auditWatches(
              method.handle(call),
              (request) => begin(call, request),
              (request, done) => options.checkWatchPermission(call, request, done),
            )
          },
        }
    }
  })
}
