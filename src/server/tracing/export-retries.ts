/** Which export errors are retried, and after what delay (OTLP 1.x, OTLP/gRPC). */
import { ClientError } from '../../client/client-error.js'
import type { GrpcStatus } from '../../ports/rpc.js'
import { retryDelayMs } from '../../wire/status-details.js'

/** Cancelled, deadline exceeded, aborted, out of range, unavailable, data loss. */
const RETRYABLE: ReadonlySet<GrpcStatus> = new Set([1, 4, 10, 11, 14, 15])
/** Retried only if the collector sends a RetryInfo. */
const RESOURCE_EXHAUSTED: GrpcStatus = 8

/** Bounds of the exponential backoff, ms. */
const PAUSE_MS_MIN = 1000
const PAUSE_MS_MAX = 30_000
/** The random fraction of each delay, so that members do not all retry at once. */
const JITTER = 0.5
/** A batch is dropped if it has not been accepted after this time, ms. */
const ELAPSED_MS_MAX = 60_000

/**
 * The delay before retrying a batch that has failed `failures` times over `elapsedMs`; undefined if
 * it must not be retried.
 */
export function retryBackoffMs(
  failures: number,
  error: unknown,
  elapsedMs: number,
): number | undefined {
  const { status, details } = ClientError.from(error)
  const requestedMs = details && retryDelayMs(details)
  const isRetryable =
    RETRYABLE.has(status) || (status === RESOURCE_EXHAUSTED && requestedMs !== undefined)
  if (!isRetryable) return undefined
  const wholeMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** (failures - 1))
  const pauseMs = Math.max(requestedMs ?? 0, wholeMs * (1 - JITTER * Math.random()))
  return elapsedMs + pauseMs > ELAPSED_MS_MAX ? undefined : pauseMs
}
