/** Large answers of the gateway: written as their clients take them. */
import { PieceSender } from '../../net/grpc/piece-sender.js'
import type { HeaderList } from '../../net/http1/answer.js'
import type { Reply } from '../../net/http1/reply.js'
import type { PiecedResponse } from '../../ports/rpc.js'
import { ANSWERED } from './answers.js'
import type { MessageTable } from './json-request.js'
import { TextInPieces } from './json-response.js'

/** Answers with a message of this table. Its length as JSON is not known before its end. */
export function answerInPieces(
  reply: Reply,
  baseHeaders: HeaderList,
  table: MessageTable,
  pieces: PiecedResponse,
): void {
  // No event would say so any more.
  if (reply.socket.destroyed) {
    pieces.close()
    return
  }
  const text = new TextInPieces(table)
  const out = reply.beginPage(baseHeaders, ANSWERED, {
    onClosed: () => sender.close(),
    onDrained: () => sender.resume(),
  })
  const sender = new PieceSender(pieces, {
    write: (parts) => {
      out.write(text.add(Buffer.concat(parts)))
      return !out.mustWait
    },
    end: () => out.end(text.end()),
    // The client must not take what it has for the whole: its connection ends in the middle.
    fail: () => reply.drop(),
  })
  sender.resume()
}
