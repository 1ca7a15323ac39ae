/** Bytes that may be too many to hold in memory: the v2 store in a snapshot. */
import { threshold } from '../fault-injection/buggify.js'
import type { SlicedWork } from '../scheduling/sliced-work.js'
import { crc32c } from './crc32c.js'

/** The size of a chunk. Encoding or parsing one takes tens of milliseconds at most. */
export const chunkBytesMax = (): number => threshold('snapshot/chunk-bytes', 1024 ** 2)

/** Bytes that are encoded or read again each time that they are needed. */
export interface ChunkedBytes {
  readonly length: number
  /** The CRC-32C of all bytes. */
  readonly crc: number
  /** The bytes from their start. Each chunk is valid only until the next is requested. */
  chunks(): Iterable<Uint8Array>
}

/** Bytes in a temporary file. */
export interface SpooledBytes extends ChunkedBytes {
  /** Removes the file. Call it once. */
  discard(): void
}

export type LargeBytes = Uint8Array | ChunkedBytes

/** Each chunk is valid only until the next is requested. */
export function* chunksOf(bytes: LargeBytes): Generator<Uint8Array, void, void> {
  if ('chunks' in bytes) {
    yield* bytes.chunks()
    return
  }
  const size = chunkBytesMax()
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

/** All bytes in one array. */
export function wholeBytes(bytes: LargeBytes): Uint8Array {
  if (!('chunks' in bytes)) return bytes
  const whole = new Uint8Array(bytes.length)
  let at = 0
  for (const chunk of bytes.chunks()) {
    whole.set(chunk, at)
    at += chunk.length
  }
  return whole
}

/**
 * Iterates over the chunks once, for their length and checksum. `chunks` must return the same bytes
 * each time. A single chunk is returned as an array, without yielding.
 */
export function* measureChunks(chunks: ChunkedBytes['chunks']): SlicedWork<LargeBytes> {
  let only: Uint8Array | undefined
  let length = 0
  let crc = 0
  for (const chunk of chunks()) {
    only = length === 0 ? chunk.slice() : undefined
    length += chunk.length
    crc = crc32c(chunk, 0, chunk.length, crc)
    if (only === undefined) yield
  }
  return only ?? { length, crc, chunks }
}
