/** The clients' part of a graceful shutdown of a member or a gRPC proxy. */
import type { QueuedCalls } from '../../api/v3/concurrency/queued-calls.js'
import { goDuration } from '../../base/format/go-duration.js'
import type { MemoryChannel } from '../../net/grpc/memory-channel.js'
import { CALLS_GRACE_MS, type GrpcServer } from '../../net/grpc/server.js'
import type { OpenResponses } from '../../net/http1/response/open-responses.js'
import { monotonicMs, waitWhile } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import type { UrlListeners } from '../listeners/url-listeners.js'
import type { ClientThreads } from '../workers/client-threads.js'
import { SHUTDOWN_STEP } from '../workers/thread-messages.js'

/** How long gRPC and HTTP clients may then take to receive the remaining output, ms. */
const GRPC_DELIVERY_MS = 1000
const HTTP_DELIVERY_MS = 5000

/** Everything that a client's call can arrive through. */
export interface Transports {
  readonly listeners: readonly Pick<UrlListeners, 'finishWriting' | 'stopAccepting'>[]
  readonly http: OpenResponses
  /** Undefined before the port serves. */
  readonly grpc: GrpcServer | undefined
  readonly channel?: MemoryChannel | undefined
  /** Undefined if the main thread serves all connections. */
  readonly threads?: ClientThreads | undefined
}

/**
 * Sends clients elsewhere, and waits for every call that ends by itself, unless `isFutile`. Calls
 * on open connections are still served, but each connection gets GOAWAY or `Connection: close`.
 */
export async function drainCalls(
  transports: Transports,
  log: Log,
  isFutile = (): boolean => false,
): Promise<void> {
  const { listeners, http, grpc, channel, threads } = transports
  for (const listener of listeners) void listener.stopAccepting()
  http.beginDraining()
  grpc?.stopAccepting()
  // An embedding program cannot be sent elsewhere, so its later calls might never end.
  const embedded = channel?.openCalls ?? []
  const isDrained = await waitWhile(async () => {
    const hasBoundedCalls =
      (await threads?.runShutdownStep(SHUTDOWN_STEP.DRAIN_CALLS)) === true ||
      grpc?.hasBoundedCalls === true ||
      http.hasBoundedRequests ||
      embedded.some((call) => !call.isFinished && !call.isUnbounded)
    return hasBoundedCalls && !isFutile()
  }, CALLS_GRACE_MS)
  if (isDrained) return
  log.warn('calls are still in flight after the grace period; shutting down', {
    'grace-period': goDuration(CALLS_GRACE_MS),
  })
}

/**
 * Fails the waiting Lock and Campaign calls, and waits until they have deleted their keys. Gives up
 * once the member has applied no entry for `idleMs`, or after the grace period.
 */
export async function endQueuedCalls(
  calls: Pick<QueuedCalls, 'isEmpty' | 'stop'>,
  appliedIndex: () => number,
  idleMs: number,
): Promise<void> {
  calls.stop()
  let progress = { index: appliedIndex(), atMs: monotonicMs() }
  const isBusy = (): boolean => {
    if (appliedIndex() !== progress.index) progress = { index: appliedIndex(), atMs: monotonicMs() }
    return !calls.isEmpty && monotonicMs() - progress.atMs < idleMs
  }
  await waitWhile(isBusy, Math.max(CALLS_GRACE_MS, idleMs))
}

/**
 * Once the member has stopped: closes the gRPC connections, which ends their unbounded calls, and
 * waits until the remaining output is sent.
 */
export async function deliverOutput({ listeners, http, grpc, threads }: Transports): Promise<void> {
  const untilMs = monotonicMs() + HTTP_DELIVERY_MS
  await Promise.all([
    grpc?.drain(GRPC_DELIVERY_MS),
    threads?.runShutdownStep(SHUTDOWN_STEP.END_CALLS, GRPC_DELIVERY_MS),
    waitWhile(() => http.hasUnsentResponses, HTTP_DELIVERY_MS),
  ])
  const leftMs = untilMs - monotonicMs()
  await Promise.all([
    threads?.runShutdownStep(SHUTDOWN_STEP.FINISH_WRITING, leftMs),
    ...listeners.map((listener) => listener.finishWriting(leftMs)),
  ])
}
