import type { ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { invariant } from '../base/invariant.js'

/**
 * Removes and returns the listener with which Node's HTTP server has just begun to read a socket.
 * Node.js has no documented way to stop its parser between two requests.
 */
export function takeParserListener(
  socket: Duplex,
  event: 'data' | 'end',
): (bytes?: Buffer) => void {
  const listener = socket.listeners(event).at(-1) as ((bytes?: Buffer) => void) | undefined
  invariant(listener !== undefined, 'an HTTP server has a connection listener')
  socket.off(event, listener)
  return listener
}

/**
 * Writes to a response without chunked framing, so that the caller decides where chunks end. By
 * itself, Node.js makes a chunk of each write, or in newer versions of all writes of one tick.
 */
export function writeUnframed(response: ServerResponse, text: string): boolean {
  const { chunkedEncoding } = response
  response.chunkedEncoding = false
  const canTakeMore = response.write(text)
  response.chunkedEncoding = chunkedEncoding
  return canTakeMore
}
