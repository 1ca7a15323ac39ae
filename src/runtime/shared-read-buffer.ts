/**
 * Node.js allocates a buffer for every read from a socket. Its `onread` option reuses one instead,
 * but only for outgoing connections. This sets the same private fields on an accepted socket.
 */
import type { Duplex } from 'node:stream'
import { invariant } from '../base/invariant.js'
import { isRuntimeTuningEnabled } from './tuning.js'

const BUFFER_BYTES = 128 * 1024

interface Handle {
  useUserBuffer?(buffer: Uint8Array): void
}

/** One per thread, because each read is processed before the next one starts. */
let shared: Uint8Array | undefined
let isInUse = false

/**
 * Passes all further input of a socket to `onRead` instead of its `data` listeners. The bytes are
 * valid only during the call. Does nothing if the socket does not support it.
 * The socket must have no buffered input, which would arrive out of order.
 */
export function readIntoSharedBuffer(socket: Duplex, onRead: (bytes: Uint8Array) => void): void {
  invariant(socket.readableLength === 0, 'the socket has no buffered input')
  const handle = isRuntimeTuningEnabled() ? (Reflect.get(socket, '_handle') as Handle | null) : null
  const symbols = Object.getOwnPropertySymbols(socket)
  const [bufferKey, callbackKey] = ['kBuffer', 'kBufferCb'].map((name) =>
    symbols.find(({ description }) => description === name),
  )
  if (!handle?.useUserBuffer || bufferKey === undefined || callbackKey === undefined) return
  shared ??= new Uint8Array(BUFFER_BYTES)
  const { buffer } = shared
  Reflect.set(socket, bufferKey, shared)
  Reflect.set(socket, callbackKey, (length: number): boolean => {
    invariant(!isInUse, 'no socket is read while the shared buffer is in use')
    isInUse = true
    try {
      onRead(new Uint8Array(buffer, 0, length))
    } finally {
      isInUse = false
    }
    // False stops reading. The socket may have been paused before it got the buffer.
    return !socket.isPaused()
  })
  handle.useUserBuffer(shared)
}
