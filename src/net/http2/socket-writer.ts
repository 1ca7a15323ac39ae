import { writeSync } from 'node:fs'
import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

/** A socket with libuv's side of it. The descriptor is -1 on Windows. */
export type PlainSocket = Socket & { readonly _handle?: { readonly fd?: number } | null }

/** The stream, if its bytes go to the kernel as they are; undefined for TLS and all others. */
export const asPlainSocket = (stream: Duplex): PlainSocket | undefined =>
  stream instanceof Socket && !('encrypted' in stream) ? stream : undefined

/**
 * Writes the first `length` bytes as `socket.write` does. While nothing waits they go straight to
 * the kernel: the way through Node's streams costs a put of three members a twentieth of its time.
 * What the kernel does not take is the socket's until `writableLength` is 0 again.
 */
export function writeSocket(socket: PlainSocket, bytes: Uint8Array, length: number): void {
  const isFree = socket.writableLength === 0 && socket.writable && !socket.connecting
  // Asked each time: the number of a closed socket soon belongs to another file.
  const descriptor = isFree ? (socket._handle?.fd ?? -1) : -1
  let taken = 0
  try {
    if (descriptor >= 0) taken = writeSync(descriptor, bytes, 0, length)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') {
      socket.destroy(error as Error)
      return
    }
  }
  if (taken < length) socket.write(bytes.subarray(taken, length))
}
