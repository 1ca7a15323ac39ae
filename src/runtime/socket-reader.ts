import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { isRuntimeTuningEnabled } from './tuning.js'

/** The size of one read, the same as in Node.js. */
const READ_BYTES_MAX = 65_536
/** Shared by all connections of a thread. */
const readBuffer = Buffer.allocUnsafeSlow(READ_BYTES_MAX)

/** Reads of at least this size are lent, not copied: they are mostly parts of large messages. */
const LENT_BYTES_MIN = 32 * 1024

/**
 * The read that is currently lent, which the next read overwrites. Message fragments are copied
 * during reassembly anyway; code that retains other bytes of it calls `keepRead`.
 */
export const lentRead: { bytes: Uint8Array | undefined; copy: Uint8Array | undefined } = {
  bytes: undefined,
  copy: undefined,
}

/** A copy of the lent read with the same offsets, shared by all messages in it. */
export function keepRead(bytes: Uint8Array): Uint8Array {
  lentRead.copy ??= Uint8Array.prototype.slice.call(bytes)
  return lentRead.copy
}

/** The part of a libuv stream handle that is used here. */
interface Handle {
  useUserBuffer?(buffer: Buffer): void
}

/**
 * Passes each chunk that a socket reads to `onBytes`, which owns it unless it is `lentRead`.
 * Node.js allocates 64 KiB for each read and passes it through its streams. Sockets without TLS use
 * one shared buffer instead, which Node.js offers to clients (`onread`) but not to servers.
 */
export function readSocket(socket: Duplex, onBytes: (bytes: Buffer) => void): void {
  // For data that was already read, and as the fallback.
  socket.on('data', onBytes)
  if (!isRuntimeTuningEnabled() || !(socket instanceof Socket) || 'encrypted' in socket) return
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
