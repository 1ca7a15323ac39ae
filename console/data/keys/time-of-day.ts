const TIME_OF_DAY = /^\s*([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?\s*$/

/**
 * The most recent occurrence of a time such as `14:05` or `14:05:30`; undefined = invalid input.
 */
export function lastTimeOfDay(text: string, nowMs: number): number | undefined {
  const [, hours, minutes, seconds = '0'] = TIME_OF_DAY.exec(text) ?? []
  if (hours === undefined) return undefined
  const time = new Date(nowMs)
  time.setHours(Number(hours), Number(minutes), Number(seconds), 0)
  if (time.getTime() > nowMs) time.setDate(time.getDate() - 1)
  return time.getTime()
}
