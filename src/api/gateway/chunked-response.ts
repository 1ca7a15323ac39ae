/**
 * Sends unary responses. As in etcd, a response is one HTTP chunk unless it is short, because some
 * clients parse each chunk, or each read of a body with a declared length, as JSON.
 */
import { bytesOf, releaseParts } from '../../base/bytes/buffer-pool.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { ChunkSender } from '../../net/grpc/chunk-sender.js'
import { holdOutput } from '../../net/http1/response/held-output.js'
import type { ChunkListener, Reply } from '../../net/http1/response/reply.js'
import type { HeaderList } from '../../net/http1/response/send.js'
import type { ChunkedResponse } from '../../ports/rpc.js'
import { mayBufferOutput } from './buffered-output.js'
import { SUCCESS_HEADERS } from './error-responses.js'
import type { MessageTable } from './json-request.js'
import { ChunkedJsonEncoder } from './json-response.js'

/** Go's HTTP server declares the length of a body up to this size. */
const UNCHUNKED_LENGTH_MAX = 2048
/** For a chunked response that is written at once. */
export const NO_LISTENER: ChunkListener = { onClosed: () => undefined, onDrained: () => undefined }

export type JsonReply = Pick<Reply, 'socket' | 'send' | 'beginChunked' | 'drop'>

/** Where a unary response goes. */
export interface JsonDestination {
  readonly reply: JsonReply
  readonly baseHeaders: HeaderList
  /** Whether the client sees HTTP chunks. It does not over HTTP/1.0 or a WebSocket. */
  readonly hasChunks: boolean
}

/** Sends a response that is already in memory. */
export function sendJson({ reply, baseHeaders, hasChunks }: JsonDestination, text: string): void {
  if (hasChunks && text.length > UNCHUNKED_LENGTH_MAX)
    reply.beginChunked(baseHeaders, SUCCESS_HEADERS, NO_LISTENER).end(text)
  else reply.send(200, baseHeaders, SUCCESS_HEADERS, text)
}

/**
 * Sends a large message of type `table` while it is read. It is collected into one chunk while the
 * budget allows that, and otherwise streamed with backpressure.
 */
export function sendChunkedJson(
  { reply, baseHeaders, hasChunks }: JsonDestination,
  table: MessageTable,
  chunks: ChunkedResponse,
  budget: MemoryBudget,
): void {
  const { socket } = reply
  // The `close` event has already fired.
  if (socket.destroyed) {
    chunks.close()
    return
  }
  const encoder = new ChunkedJsonEncoder(table)
  const collected: Buffer[] = []
  let collectedBytes = 0
  let isCollecting = hasChunks
  const collect = (text: string): void => {
    const bytes = Buffer.from(text)
    collected.push(bytes)
    collectedBytes += bytes.length
    budget.reserve('output', bytes.length)
  }
  const stopCollecting = (): Buffer[] => {
    budget.release('output', collectedBytes)
    collectedBytes = 0
    isCollecting = false
    return collected.splice(0)
  }
  // The chunk is framed here (RFC 9112 7.1), because joining its parts would copy them in one step.
  const sendCollected = (): void => {
    const size = collectedBytes
    const parts = stopCollecting()
    if (size === 0 || !socket.writable) return
    out.flush()
    for (const part of [`${size.toString(16)}\r\n`, ...parts, '\r\n']) socket.write(part)
    holdOutput(budget, socket)
  }
  const out = reply.beginChunked(baseHeaders, SUCCESS_HEADERS, {
    onClosed: () => {
      stopCollecting()
      sender.close()
    },
    onDrained: () => sender.resume(),
  })
  const sender = new ChunkSender(chunks, {
    write: (parts) => {
      const bytes = Buffer.concat(parts.map(bytesOf))
      releaseParts(parts)
      const text = encoder.add(bytes)
      if (isCollecting && mayBufferOutput(budget)) {
        collect(text)
        return true
      }
      sendCollected()
      out.write(text)
      return !out.needsDrain
    },
    end: () => {
      if (isCollecting) {
        collect(encoder.end())
        sendCollected()
        out.end('')
      } else out.end(encoder.end())
    },
    // Drop the connection, so that the client cannot mistake a partial response for a whole one.
    fail: () => {
      stopCollecting()
      reply.drop()
    },
  })
  sender.resume()
}
