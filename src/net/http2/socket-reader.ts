import type { Duplex } from 'node:stream'
import { asPlainSocket } from './socket-writer.js'

/** What one read takes at most, as with Node's own reads. */
const READ_BYTES_MAX = 65_536
/** Where all connections of a thread read into, one after the other. */
const readBuffer = Buffer.allocUnsafeSlow(READ_BYTES_MAX)

/** Reads from this size on are lent: most of their bytes are parts of large messages. */
const LENT_BYTES_MIN = 32 * 1024

/**
 * The read that is lent while it is handed on: the next one takes its place. Parts of a message are
 * copied to the others anyway, so only what keeps bytes of it asks for a copy, by `keepRead`.
 */
export const lentRead: { bytes: Uint8Array | undefined; copy: Uint8Array | undefined } = {
  bytes: undefined,
  copy: undefined,
}

/** One copy of the lent read, however many messages are in it. Places in it are the same. */
export function keepRead(bytes: Uint8Array): Uint8Array {
  lentRead.copy ??= Uint8Array.prototype.slice.call(bytes)
  return lentRead.copy
}

/** libuv's side of a socket, as far as it is used here. */
interface Handle {
  useUserBuffer?(buffer: Buffer): void
}

/**
 * Hands on what a socket reads; it belongs to who gets it, unless it is `lentRead`. Node.js gives
 * each read 64 KiB of memory of its own and passes it through its streams, which costs more than
 * most requests. So sockets without TLS read into one buffer, as `connect` offers with `onread` and
 * a server does not.
 */
export function readSocket(socket: Duplex, onBytes: (bytes: Buffer) => void): void {
  // What was read before, and every other kind of stream.
  socket.on('data', onBytes)
  if (asPlainSocket(socket) === undefined) return
  const handle = Reflect.get(socket, '_handle') as Handle | null
  const symbols = Object.getOwnPropertySymbols(socket)
  const bufferOf = symbols.find(({ description }) => description === 'kBuffer')
  const callbackOf = symbols.find(({ description }) => description === 'kBufferCb')
  if (handle?.useUserBuffer === undefined || !bufferOf || !callbackOf) return
  handle.useUserBuffer(readBuffer)
  Reflect.set(socket, bufferOf, readBuffer)
  Reflect.set(socket, callbackOf, (count: number): boolean => {
    if (count >= LENT_BYTES_MIN) {
      lend(readBuffer.subarray(0, count), onBytes)
      return true
    }
    const bytes = Buffer.allocUnsafe(count)
    readBuffer.copy(bytes, 0, 0, count)
    onBytes(bytes)
    return true
  })
}

function lend(bytes: Buffer, onBytes: (bytes: Buffer) => void): void {
  lentRead.bytes = bytes
  try {
    onBytes(bytes)
  } finally {
    lentRead.bytes = undefined
    lentRead.copy = undefined
  }
}
