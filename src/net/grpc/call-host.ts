import type { Duplex } from 'node:stream'
import type { MemoryAccount } from '../../base/scheduling/memory-account.js'
import type { PeerCertificate, RpcObserver } from '../../ports/rpc.js'
import type { ClientConnection } from '../clients/client-connection.js'
import type { CallMemory } from './call-memory.js'
import type { ConnectionDrainer } from './connection-drainer.js'
import type { DeadlineWheel } from './deadline-wheel.js'
import type { GrpcLimits } from './limits.js'
import type { UploadWindow } from './upload-window.js'

/** What all calls of a server share. */
export interface CallHost {
  readonly limits: GrpcLimits
  /** Undefined if the calls are not counted against a memory budget. */
  readonly memory?: CallMemory | undefined
  readonly observer: RpcObserver | undefined
  /** Undefined if another thread enforces the deadlines. */
  readonly deadlines: DeadlineWheel | undefined
  readonly nowMs: () => number
  /** A handler threw. */
  onError(error: unknown): void
}

/** What all calls of a connection share. */
export interface CallConnection {
  /** Unary calls, and requests that have not arrived completely. */
  readonly requests: MemoryAccount
  readonly uploads: UploadWindow
  readonly peerCertificate: PeerCertificate | undefined
  readonly socket: Duplex
  /** Counts the calls. Undefined in a client thread, whose calls the main thread counts. */
  readonly client: ClientConnection | undefined
  readonly drainer: ConnectionDrainer | undefined
}
