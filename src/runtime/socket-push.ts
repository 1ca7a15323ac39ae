import { Readable } from 'node:stream'
import { isRuntimeTuningEnabled } from './tuning.js'

const standardPush = Readable.prototype.push

/**
 * Passes a socket's chunks straight to its `data` listener `onData`, by replacing the `push` method
 * that Node.js calls after each read. While the socket is paused or has buffered data, chunks take
 * the standard path with its backpressure.
 */
export function bypassReadBuffer(socket: Readable, onData: (chunk: Buffer) => void): void {
  if (!isRuntimeTuningEnabled()) return
  socket.push = (chunk: unknown, encoding?: BufferEncoding): boolean => {
    const isDirect = socket.readableFlowing === true && socket.readableLength === 0
    if (!isDirect || !Buffer.isBuffer(chunk)) return standardPush.call(socket, chunk, encoding)
    onData(chunk)
    return true
  }
}

/** Undoes `bypassReadBuffer`, before the socket goes to another reader. */
export function restoreReadBuffer(socket: Readable): void {
  socket.push = standardPush
}
