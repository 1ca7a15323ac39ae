const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'] as const

/** Go rounds a half to the even number: 20.5 is 20, 21.5 is 22. */
function wholeOf(tenths: number): number {
  const whole = Math.floor(tenths / 10)
  return tenths % 10 === 5 ? whole + (whole % 2) : Math.round(tenths / 10)
}

/** Formats a size as etcd's log does, in decimal units: `20 kB`, `2.1 GB`. */
export function humanSize(bytes: number): string {
  if (bytes < 10) return `${bytes} B`
  let size = bytes
  let unit = 0
  while (size >= 1000 && unit < UNITS.length - 1) {
    size /= 1000
    unit++
  }
  const tenths = Math.floor(size * 10 + 0.5)
  return `${tenths < 100 ? (tenths / 10).toFixed(1) : wholeOf(tenths)} ${UNITS[unit] ?? ''}`
}
