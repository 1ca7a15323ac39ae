import { takeCallSite } from '../../../platform/log/call-site.js'
import type { Log, LogFields } from '../../../ports/log.js'

/** RFC 3339 to the second, in local time: `2026-12-19T18:10:02+01:00`. */
export function localTime(now: Date): string {
  const minutes = -now.getTimezoneOffset()
  const local = new Date(now.getTime() + minutes * 60_000).toISOString().slice(0, 19)
  if (minutes === 0) return `${local}Z`
  const two = (count: number): string => String(Math.floor(count)).padStart(2, '0')
  const away = Math.abs(minutes)
  return `${local}${minutes < 0 ? '-' : '+'}${two(away / 60)}:${two(away % 60)}`
}

/** A logger in the format of etcd's offline tools: tab-separated columns, with fields as JSON. */
export function consoleLog(write: (text: string) => void): Log {
  const line = (level: string, message: string, fields: LogFields = {}): void => {
    const callSite = takeCallSite()
    const columns = [
      localTime(new Date()),
      level,
      ...(callSite === undefined ? [] : [callSite]),
      message,
    ]
    const pairs = Object.entries(fields).map(
      ([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`,
    )
    if (pairs.length > 0) columns.push(`{${pairs.join(', ')}}`)
    write(`${columns.join('\t')}\n`)
  }
  return {
    isDebugEnabled: false,
    debug: () => {
      // etcd's tools do not print debug lines either.
    },
    info: (message, fields) => line('info', message, fields),
    warn: (message, fields) => line('warn', message, fields),
    error: (message, fields) => line('error', message, fields),
  }
}
