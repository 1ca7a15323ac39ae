/** Formats numbers for display. */
import { countText } from '../../src/base/format/count-text.js'

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB']

/** Uses binary units, as quotas do. */
export function sizeText(bytes: number): string {
  let size = bytes
  let unit = 0
  while (size >= 1024 && unit < UNITS.length - 1) {
    size /= 1024
    unit++
  }
  return `${size >= 100 || unit === 0 ? Math.round(size) : size.toFixed(1)} ${UNITS[unit]}`
}

/** Seconds as `1 d 2 h`, `3 min 4 s`. */
export function durationText(seconds: number): string {
  const whole = Math.max(0, Math.round(seconds))
  const parts: readonly [number, string][] = [
    [Math.floor(whole / 86400), 'd'],
    [Math.floor(whole / 3600) % 24, 'h'],
    [Math.floor(whole / 60) % 60, 'min'],
    [whole % 60, 's'],
  ]
  const first = parts.findIndex(([amount]) => amount > 0)
  if (first < 0) return '0 s'
  const shown = parts.slice(first, first + 2).filter(([amount]) => amount > 0)
  return shown.map(([amount, unit]) => `${amount} ${unit}`).join(' ')
}

/** Formats a latency in seconds. The precision is low because histogram buckets double in width. */
export function latencyText(seconds: number | undefined): string {
  if (seconds === undefined) return '–'
  if (seconds >= 1) return `${seconds.toFixed(1)} s`
  const ms = seconds * 1000
  return `${ms >= 10 ? Math.round(ms) : ms.toFixed(1)} ms`
}

export function rateText(perSecond: number | undefined): string {
  if (perSecond === undefined) return '–'
  return perSecond >= 10 || perSecond === 0
    ? countText(Math.round(perSecond))
    : perSecond.toFixed(1)
}

/** The local time of day, such as `14:05:09`. */
export const timeText = (timeMs = Date.now()): string => new Date(timeMs).toTimeString().slice(0, 8)
