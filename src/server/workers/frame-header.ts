import type { Part } from '../../base/bytes/buffer-pool.js'

/**
 * The frame header, little-endian: payload length (4 bytes), kind (1), tag (1), flags (2), id (4)
 * and number (4).
 */
export const FRAME_HEADER_BYTES = 16

/** The kind of a frame whose payload is the body of the next frame. `tag` is its `BODY_MEMORY`. */
export const BODY = 0

/** Where the receiver stores a body. */
export const BODY_MEMORY = {
  /** In one array that it may keep, with the padding that lets a request become a Raft entry. */
  OWNED: 0,
  /** In parts from the buffer pool. */
  POOLED: 1,
} as const

/** A frame header. The object is reused for all frames, so copy any value that you keep. */
export interface FrameHeader {
  readonly kind: number
  /** A method index or a status, depending on the kind. */
  readonly tag: number
  readonly flags: number
  /** Of a call, a connection or a tunnel. */
  readonly id: number
  readonly number: number
  /** The large payload that the sender attached, if any. The receiver takes over the parts. */
  readonly body: readonly Part[] | undefined
}

/** Reads an unsigned 32-bit little-endian number. */
export function readUint32(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24)) >>>
    0
  )
}

/** Writes an unsigned 32-bit little-endian number. */
export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value
  bytes[at + 1] = value >>> 8
  bytes[at + 2] = value >>> 16
  bytes[at + 3] = value >>> 24
}
