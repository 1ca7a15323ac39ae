import { goDuration } from '../base/format/go-duration.js'
import { setTimeout } from '../platform/timers.js'

/**
 * The S3 SDK's socket timeout must fire first, because the SDK then retries the request. Node.js
 * can take twice that timeout to notice a stalled write.
 */
export const STALL_TIMEOUT_MS = 70_000

/** Settles as `work` does, unless `signal` is aborted or `work` stops calling `onProgress`. */
export function untilStalled<Result>(
  operation: string,
  work: (onProgress: () => void) => Promise<Result>,
  signal: AbortSignal | undefined,
): Promise<Result> {
  signal?.throwIfAborted()
  let release = (): void => undefined
  return new Promise<Result>((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new Error(`${operation} made no progress for ${goDuration(STALL_TIMEOUT_MS)}`))
    }, STALL_TIMEOUT_MS)
    const onAbort = (): void => reject(signal?.reason)
    signal?.addEventListener('abort', onAbort)
    release = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', onAbort)
    }
    work(() => timer.refresh()).then(resolve, reject)
  }).finally(release)
}
