/** Streams large gateway responses in chunks, with backpressure. */
import { bytesOf, releaseParts } from '../../base/bytes/buffer-pool.js'
import { ChunkSender } from '../../net/grpc/chunk-sender.js'
import type { Reply } from '../../net/http1/response/reply.js'
import type { HeaderList } from '../../net/http1/response/send.js'
import type { ChunkedResponse } from '../../ports/rpc.js'
import { SUCCESS_HEADERS } from './error-responses.js'
import type { MessageTable } from './json-request.js'
import { ChunkedJsonEncoder } from './json-response.js'

/** Sends a message of type `table` as chunked JSON, because its length is not known in advance. */
export function sendChunkedJson(
  reply: Reply,
  baseHeaders: HeaderList,
  table: MessageTable,
  chunks: ChunkedResponse,
): void {
  // The `close` event has already fired.
  if (reply.socket.destroyed) {
    chunks.close()
    return
  }
  const text = new ChunkedJsonEncoder(table)
  const out = reply.beginChunked(baseHeaders, SUCCESS_HEADERS, {
    onClosed: () => sender.close(),
    onDrained: () => sender.resume(),
  })
  const sender = new ChunkSender(chunks, {
    write: (parts) => {
      const bytes = Buffer.concat(parts.map(bytesOf))
      releaseParts(parts)
      out.write(text.add(bytes))
      return !out.needsDrain
    },
    end: () => out.end(text.end()),
    // Drop the connection, so that the client cannot mistake a partial response for a whole one.
    fail: () => reply.drop(),
  })
  sender.resume()
}
