import { failureText } from '../base/failure-text.js'
import { InvariantViolation } from '../base/invariant.js'
import { GRPC_CODES } from '../base/net/grpc-codes.js'
import { STATUS } from '../net/grpc/status.js'
import type { GrpcStatus, RpcFailure } from '../ports/rpc.js'
import { codeOf } from './error-codes.js'

/** The prefix of the messages that Go's client maps to its own error values. */
const ETCD_TEXT = 'etcdserver: '

export interface ClientFailure extends RpcFailure {
  /** True if the request was certainly not sent, so that a write can be retried. */
  readonly isUnsent?: boolean
  /** True if the login failed, so that the call itself was not made. */
  readonly isLogin?: boolean
  /** The status details from the server: an encoded google.rpc.Status. */
  readonly details?: Uint8Array | undefined
  /** For a timeout: the endpoint that got the request, or those that rejected the connection. */
  readonly endpoints?: readonly string[]
}

/** A call that a server rejected, or that did not reach a server. */
export class ClientError extends Error implements RpcFailure {
  override readonly name = 'ClientError'
  /**
   * A stable name to test for, such as `COMPACTED` or `LEASE_NOT_FOUND`. An error without a name of
   * its own has that of its status, such as `DEADLINE_EXCEEDED`.
   */
  readonly code: string
  /** The gRPC status code. */
  readonly status: GrpcStatus
  /** True if the request was certainly not sent, so that a write can be retried. */
  readonly isUnsent: boolean
  /** True if the login failed, so that the call itself was not made. */
  readonly isLogin: boolean
  /** The status details from the server: an encoded google.rpc.Status. */
  readonly details: Uint8Array | undefined
  /** For a timeout: the endpoint that got the request, or those that rejected the connection. */
  readonly endpoints: readonly string[]

  constructor(failure: ClientFailure, cause?: unknown) {
    const { status, message, isUnsent = false, isLogin = false, details, endpoints = [] } = failure
    super(message, cause === undefined ? {} : { cause })
    this.code = codeOf(failure)
    this.status = status
    this.isUnsent = isUnsent
    this.isLogin = isLogin
    this.details = details
    this.endpoints = endpoints
  }

  /** Converts anything that a call threw. An InvariantViolation is rethrown. */
  static from(error: unknown): ClientError {
    if (error instanceof InvariantViolation) throw error
    if (error instanceof ClientError) return error
    const { status = STATUS.UNKNOWN, message = String(error) } = error as Partial<RpcFailure>
    return new ClientError({ status, message }, error)
  }

  /** The fields for `JSON.stringify`, which would otherwise omit the message. */
  toJSON(): Pick<ClientError, 'name' | 'status' | 'message' | 'isUnsent' | 'isLogin'> {
    const { name, status, message, isUnsent, isLogin } = this
    return { name, status, message, isUnsent, isLogin }
  }

  /** The message in the wording of Go's client, which `etcdctl` prints after `Error: `. */
  get goText(): string {
    if (this.message.startsWith(ETCD_TEXT)) return this.message
    if (this.status === STATUS.DEADLINE_EXCEEDED) return 'context deadline exceeded'
    if (this.status === STATUS.CANCELLED) return 'context canceled'
    return this.statusText
  }

  /** The code and message as gRPC for Go logs them. */
  get statusText(): string {
    const code = GRPC_CODES[this.status] ?? `Code(${this.status})`
    return `rpc error: code = ${code} desc = ${this.message}`
  }
}

/** The cancel reason of a watch without Go's `rpc error` prefix. */
export const bareReason = (reason: string): string =>
  reason.replace(/^rpc error: code = \w+ desc = /, '')

/** The message of any thrown value, in the wording of Go's client. */
export const goTextOf = (error: unknown): string =>
  error instanceof ClientError ? error.goText : failureText(error)
