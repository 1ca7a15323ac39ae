import { readSync } from 'node:fs'

/** Read size during sequential access. */
const AHEAD_BYTES = 256 * 1024

/**
 * Returns a reader for an immutable file. Sequential reads are served from larger reads, which
 * saves most system calls; other reads go straight to the file. Throws on a read past the end.
 */
export function readAhead(
  descriptor: number,
  file: { readonly path: string; readonly bytes: number },
): (offset: number, bytes: number) => Uint8Array {
  /** Never overwritten, because callers hold views of it. */
  let window: Uint8Array = new Uint8Array(0)
  let windowStart = 0
  let lastEnd = -1
  const read = (offset: number, bytes: number): Uint8Array => {
    const into = new Uint8Array(bytes)
    for (let at = 0; at < bytes; ) {
      const count = readSync(descriptor, into, at, bytes - at, offset + at)
      if (count === 0) throw new Error(`${file.path} is cut off`)
      at += count
    }
    return into
  }
  return (offset, bytes) => {
    const end = offset + bytes
    const isInWindow = offset >= windowStart && end <= windowStart + window.length
    if (!isInWindow) {
      const isNext = offset === lastEnd && bytes < AHEAD_BYTES
      window = read(offset, isNext ? Math.min(AHEAD_BYTES, file.bytes - offset) : bytes)
      windowStart = offset
    }
    lastEnd = end
    if (end > windowStart + window.length) throw new Error(`${file.path} is cut off`)
    return window.subarray(offset - windowStart, end - windowStart)
  }
}
