import { readSync } from 'node:fs'

/** Maximum size of a read that is larger than requested. */
const AHEAD_BYTES_MAX = 128 * 1024

interface FileInfo {
  readonly path: string
  readonly bytes: number
}

/**
 * Returns a reader for an immutable file. While reads are sequential, it reads further and further
 * ahead, which saves most system calls. Throws on a read past the end. With `isTransient`, the
 * result is valid only until the next such read: new memory costs three times as much as the read.
 */
export function readAhead(
  descriptor: number,
  file: FileInfo,
): (offset: number, bytes: number, isTransient?: boolean) => Uint8Array {
  let reused = new Uint8Array(0)
  const lasting = windowReader(descriptor, file, (bytes) => new Uint8Array(bytes))
  const transient = windowReader(descriptor, file, (bytes) => {
    if (bytes > reused.length) reused = new Uint8Array(Math.max(bytes, AHEAD_BYTES_MAX))
    return reused.subarray(0, bytes)
  })
  return (offset, bytes, isTransient = false) => (isTransient ? transient : lasting)(offset, bytes)
}

function windowReader(
  descriptor: number,
  file: FileInfo,
  allocate: (bytes: number) => Uint8Array,
): (offset: number, bytes: number) => Uint8Array {
  let window: Uint8Array = new Uint8Array(0)
  let windowStart = 0
  const move = (offset: number, bytes: number): void => {
    const isNext = offset >= windowStart && offset <= windowStart + window.length
    const aheadBytes = Math.min(2 * window.length, AHEAD_BYTES_MAX, file.bytes - offset)
    const into = allocate(isNext ? Math.max(bytes, aheadBytes) : bytes)
    // A failed read must not leave a window with overwritten bytes.
    window = into.subarray(0, 0)
    for (let at = 0; at < into.length; ) {
      const count = readSync(descriptor, into, at, into.length - at, offset + at)
      if (count === 0) throw new Error(`${file.path} is cut off`)
      at += count
    }
    window = into
    windowStart = offset
  }
  return (offset, bytes) => {
    if (offset < windowStart || offset + bytes > windowStart + window.length) move(offset, bytes)
    return new Uint8Array(window.buffer, window.byteOffset + offset - windowStart, bytes)
  }
}
