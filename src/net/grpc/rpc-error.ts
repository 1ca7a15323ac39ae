import type { GrpcStatus, RpcFailure } from '../../ports/rpc.js'

/** The error that a caller gets when a call fails. */
export class RpcError extends Error {
  override readonly name = 'RpcError'
  readonly status: GrpcStatus

  constructor({ status, message }: RpcFailure) {
    super(message)
    this.status = status
  }
}
