import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { memoryOf } from '../../net/http1/request/request-memory.js'
import type { ServerWebSocket, WebSocketUpgrade } from '../../net/http1/web-socket.js'
import { mayBufferOutput } from './buffered-output.js'

const NEWLINE = 10
/** A longer line is sent before it is complete, so that it gets backpressure. */
const BUFFERED_BYTES_MAX = 256 * 1024

/** For the in-memory connection of each WebSocket: the sizes of the stream's lines in transit. */
export const lineSizes = new WeakMap<Duplex, number[]>()

/** Whether a request relays the messages of a WebSocket. */
export const isOverWebSocket = ({ socket }: IncomingMessage): boolean => lineSizes.has(socket)

/**
 * Sends each line as one frame, because some clients parse each frame as JSON, and pauses the
 * response while the socket is congested. Only a unary response has no entry in `sizes`. Such a
 * response is fragmented if it does not fit into memory.
 */
export function sendLines(
  response: IncomingMessage,
  sizes: number[],
  webSocket: ServerWebSocket,
  { request, socket }: WebSocketUpgrade,
): void {
  const budget = memoryOf(request)?.account.budget ?? new MemoryBudget()
  const parts: Buffer[] = []
  let state: 'buffering' | 'in-frame' | 'fragmenting' = 'buffering'
  let bytes = 0
  let reservedBytes = 0
  const add = (part: Buffer, fin: boolean): void => {
    if (!socket.writable || webSocket.readyState !== webSocket.OPEN) return
    parts.push(part)
    bytes += part.length
    if (state === 'buffering' && bytes > BUFFERED_BYTES_MAX) {
      const size = fin ? bytes : sizes[0]
      if (size !== undefined) {
        webSocket.beginTextFrame(socket, size)
        state = 'in-frame'
      } else if (mayBufferOutput(budget)) {
        budget.reserve('output', bytes - reservedBytes)
        reservedBytes = bytes
      } else state = 'fragmenting'
    }
    if (state === 'in-frame') for (const one of parts.splice(0)) socket.write(one)
    else if (state === 'fragmenting' || (fin && bytes > 0))
      webSocket.send(Buffer.concat(parts.splice(0)), { binary: false, fin })
    if (!fin) return
    webSocket.endFrame()
    sizes.shift()
    state = 'buffering'
    bytes = 0
  }
  socket.once('close', () => budget.release('output', reservedBytes))
  socket.on('drain', () => response.resume())
  response.on('data', (chunk: Buffer) => {
    let start = 0
    for (let at = chunk.indexOf(NEWLINE); at >= 0; at = chunk.indexOf(NEWLINE, start)) {
      add(chunk.subarray(start, at), true)
      start = at + 1
    }
    if (start < chunk.length) add(chunk.subarray(start), false)
    if (socket.writableNeedDrain) response.pause()
  })
  response.on('end', () => add(Buffer.alloc(0), true))
}
