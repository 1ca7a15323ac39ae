import { goDuration } from '../../base/format/go-duration.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'

/** On an overloaded member every call is slow, and logging one costs more than serving it. */
const LINES_PER_SECOND_MAX = 10

/**
 * Returns a function that logs a slow unary call. Calls beyond the limit are only counted, and the
 * next line has their number in `omitted`.
 */
export function slowCallLog(
  log: Pick<Log, 'warn'>,
  clock: Pick<Clock, 'monotonicMs' | 'wallMs'>,
): (path: string, tookMs: number, remote: string) => void {
  let secondStartedMs = Number.NEGATIVE_INFINITY
  let lineCount = 0
  let omitted = 0
  return (path, tookMs, remote) => {
    const nowMs = clock.monotonicMs()
    if (nowMs - secondStartedMs >= 1000) {
      secondStartedMs = nowMs
      lineCount = 0
    }
    if (++lineCount > LINES_PER_SECOND_MAX) {
      omitted++
      return
    }
    log.warn('request stats', {
      'start time': new Date(clock.wallMs() - tookMs).toISOString(),
      'time spent': goDuration(tookMs),
      remote,
      'response type': path,
      ...(omitted > 0 && { omitted }),
    })
    omitted = 0
  }
}
