/** Writes an unsigned 32-bit number, little-endian. */
export function putWord(into: Uint8Array, at: number, value: number): void {
  into[at] = value
  into[at + 1] = value >>> 8
  into[at + 2] = value >>> 16
  into[at + 3] = value >>> 24
}

/** Reads an unsigned 32-bit number, little-endian. */
export function getWord(from: Uint8Array, at: number): number {
  const a = from[at] as number
  const b = from[at + 1] as number
  const c = from[at + 2] as number
  const d = from[at + 3] as number
  return (a | (b << 8) | (c << 16) | (d << 24)) >>> 0
}
