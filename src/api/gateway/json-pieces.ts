/** Streams large gateway responses in chunks, with backpressure. */
import { PieceSender } from '../../net/grpc/piece-sender.js'
import type { HeaderList } from '../../net/http1/answer.js'
import type { Reply } from '../../net/http1/reply.js'
import type { PiecedResponse } from '../../ports/rpc.js'
import { ANSWERED } from './answers.js'
import type { MessageTable } from './json-request.js'
import { TextInPieces } from './json-response.js'

/** Sends a message of type `table` as chunked JSON, because its length is not known in advance. */
export function answerInPieces(
  reply: Reply,
  baseHeaders: HeaderList,
  table: MessageTable,
  chunks: PiecedResponse,
): void {
  // The `close` event has already fired.
  if (reply.socket.destroyed) {
    chunks.close()
    return
  }
  const text = new TextInPieces(table)
  const out = reply.beginPage(baseHeaders, ANSWERED, {
    onClosed: () => sender.close(),
    onDrained: () => sender.resume(),
  })
  const sender = new PieceSender(chunks, {
    write: (parts) => {
      out.write(text.add(Buffer.concat(parts)))
      return !out.mustWait
    },
    end: () => out.end(text.end()),
    // Drop the connection, so that the client cannot mistake a partial response for a whole one.
    fail: () => reply.drop(),
  })
  sender.resume()
}
