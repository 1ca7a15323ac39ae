import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import type { ClientStream } from '../../../../net/grpc/client-channel.js'
import { type RangeRequest, RangeResponse, type RangeStreamResponse } from '../../../../wire/rpc.js'
import type { Session } from '../../session/session.js'

/** The error from a server that does not implement RangeStream. */
const NO_SUCH_CALL = /^unknown (method|service) /

/**
 * Streams a range in chunks, as etcd 3.7 and this project support. Falls back to a single Range
 * call on older servers. An error fails the command.
 */
export async function* rangeChunks(
  session: Session,
  request: RangeRequest,
): AsyncGenerator<RangeResponse, void, void> {
  const client = await session.client()
  const timeoutMs = session.flags.number('command-timeout')
  const stream: ClientStream<RangeRequest, RangeStreamResponse> = client.stream(
    METHODS.rangeStream,
    { timeoutMs },
  )
  try {
    await stream.send(request)
    await stream.end()
    for await (const { rangeResponse } of stream.responses) {
      if (rangeResponse !== undefined) yield rangeResponse
    }
  } catch (error) {
    if (!NO_SUCH_CALL.test(ClientError.from(error).message)) throw session.failureOf(error)
    yield await session.call(METHODS.range, request)
  } finally {
    stream.cancel()
  }
}

/** Waits for the first chunk, so that a rejected request fails here. */
export async function awaitFirstChunk(
  parts: AsyncGenerator<RangeResponse, void, void>,
): Promise<AsyncIterable<RangeResponse>> {
  const first = await parts.next()
  return (async function* () {
    if (first.done !== true) yield first.value
    yield* parts
  })()
}

/** Merges all chunks into one response. */
export async function mergeChunks(parts: AsyncIterable<RangeResponse>): Promise<RangeResponse> {
  const all: RangeResponse['kvs'][number][] = []
  let last = RangeResponse.create({})
  for await (const part of parts) {
    for (const kv of part.kvs) all.push(kv)
    last = part
  }
  // Only the last chunk carries the other fields.
  return { ...last, kvs: all }
}
