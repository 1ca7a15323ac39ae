import { goDuration } from '../../../base/format/go-duration.js'
import { CommandFailure, EXIT } from '../../../cli/command-failure.js'
import type { Log } from '../../../ports/log.js'
import { localTime } from '../context/console-log.js'

const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/i
/** Tolerated clock skew between machines. */
const TOLERATED_MS = 1000

const refuse = (reason: string): CommandFailure => new CommandFailure(reason, EXIT.badArguments)

/**
 * Parses `--to-time` to Unix milliseconds. A wrong time zone would restore the wrong hour, possibly
 * after the bad write. So a future time is rejected, and the log shows the time in the local zone
 * and how long ago it was.
 */
export function parseTargetTime(text: string, nowMs: number, log: Log): number {
  const timeMs = RFC_3339.test(text) ? Date.parse(text) : Number.NaN
  if (Number.isNaN(timeMs)) {
    throw refuse(
      '--to-time must be a time with its zone, such as 2026-03-01T12:00:00Z or ' +
        `2026-03-01T13:00:00+01:00, got ${text}`,
    )
  }
  // Date.parse reads February 31 as March 3.
  const date = text.slice(0, 10)
  if (!new Date(date).toISOString().startsWith(date)) {
    throw refuse(`--to-time ${text} is not a valid time: that month has no such day`)
  }
  const agoMs = nowMs - timeMs
  if (agoMs < -TOLERATED_MS) {
    throw refuse(
      `--to-time ${text} is in the future: it is ${localTime(new Date(nowMs))} now. Z means ` +
        'UTC; for local time give the offset, as in 2026-03-01T13:00:00+01:00',
    )
  }
  log.info('restoring to a point in time', {
    'to-time': new Date(timeMs).toISOString(),
    'local-time': localTime(new Date(timeMs)),
    ago: goDuration(Math.round(Math.max(0, agoMs) / 1000) * 1000),
  })
  return timeMs
}
