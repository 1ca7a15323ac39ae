import type { MessagePort } from 'node:worker_threads'
import type { SharedMemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { Http2Limits } from '../../net/http2/limits.js'
import type { LimitViolation } from '../../net/http2/server/connection.js'
import type { RejectedCaller } from '../../platform/tls/rejection-log.js'
import type { TlsOptions } from '../../platform/tls/tls.js'
import type { LogFields } from '../../ports/log.js'
import type { SocketChannelAddress } from '../../runtime/socket-transfer.js'
import type { RelayedMethod } from './call-relay.js'
import type { Wakeup } from './frame-link.js'
import type { SharedCallMetricsOptions } from './shared-call-metrics.js'

/** The `workerData` of a worker thread: its channels to the main thread, and its limit. */
export interface ThreadChannels {
  /** The frame rings, to and from the main thread. */
  readonly toMain: SharedArrayBuffer
  readonly toWorker: SharedArrayBuffer
  readonly wakeupPort: MessagePort
  readonly sockets: SocketChannelAddress
  /** `--memory-limit`; 0 selects the container's limit. */
  readonly memoryLimitBytes: number
}

/** What a worker thread serves. Sent once, when the member is available. */
export interface ThreadSettings {
  readonly methods: readonly RelayedMethod[]
  readonly receiveBytesMax: number
  readonly http2Limits: Partial<Http2Limits>
  /** undefined = no TLS. */
  readonly tls: Omit<TlsOptions, 'log'> | undefined
  /** Whether TLS connections may also use the HTTP endpoints. */
  readonly hasPages: boolean
  /** Undefined if the thread has no memory budget. */
  readonly budget?: SharedMemoryBudget | undefined
  /** The memory of the `DrainState`; undefined if clients are not redirected. */
  readonly drainMemory?: SharedArrayBuffer | undefined
  readonly counts: SharedCallMetricsOptions
  /** Unary calls that take longer are reported. */
  readonly slowMs: number
}

export type ToThread = { readonly kind: 'serve'; readonly settings: ThreadSettings }

/**
 * The steps of a graceful shutdown. They are sent as frames, so that each arrives after the earlier
 * responses. The thread reports `shutdown-step` when it has completed one.
 */
export const SHUTDOWN_STEP = {
  /** Tell clients to make new calls elsewhere, and report whether bounded calls are in flight. */
  DRAIN_CALLS: 0,
  /** See `GrpcServer.drain`. */
  END_CALLS: 1,
  /** Wait until the HTTP responses that the main thread has written are sent. */
  FINISH_WRITING: 2,
} as const
export type ShutdownStep = (typeof SHUTDOWN_STEP)[keyof typeof SHUTDOWN_STEP]

export type FromThread =
  | { readonly kind: 'serving' }
  | { readonly kind: 'shutdown-step'; readonly hasBoundedCalls: boolean }
  | {
      readonly kind: 'log'
      readonly level: 'debug' | 'info' | 'warn' | 'error'
      readonly message: string
      readonly fields: LogFields | undefined
    }
  | { readonly kind: 'rejected'; readonly caller: RejectedCaller }
  | { readonly kind: 'limit'; readonly end: LimitViolation }

/** A Wakeup that uses a MessagePort. */
export function portWakeup(port: MessagePort): Wakeup {
  return {
    wake: () => port.postMessage(null),
    onWake: (listener) => void port.on('message', listener),
  }
}
