/**
 * Ends S3 requests that make no progress, whatever the SDK does. Old versions, such as 3.700.0,
 * never settle a request whose response stalls or breaks off after its headers, even on an abort.
 */
import { Readable } from 'node:stream'
import { untilStalled } from '../stall-timeout.js'
import type { S3Client, S3Command } from './s3-sdk.js'

const OPERATION = 'the S3 request'

/** An upload shows its progress each time that the socket accepts this many bytes. */
const UPLOAD_CHUNK_BYTES = 16 * 1024

function* chunksOf(body: Buffer, onProgress: () => void): Generator<Buffer> {
  for (let at = 0; at < body.length; at += UPLOAD_CHUNK_BYTES) {
    onProgress()
    yield body.subarray(at, at + UPLOAD_CHUNK_BYTES)
  }
}

/** Reports each attempt of a command, and the data that it sends and receives. */
function reportProgress(command: S3Command<unknown>, onProgress: () => void): void {
  command.middlewareStack.add(
    (next) =>
      async ({ request, ...rest }) => {
        onProgress()
        // Only this copy is a stream: the SDK does not retry a request whose body is one.
        const body = Buffer.isBuffer(request.body)
          ? Readable.from(chunksOf(request.body, onProgress), { highWaterMark: 1 })
          : request.body
        const result = await next({ ...rest, request: { ...request, body } })
        onProgress()
        const { socket } = result.response.body
        socket?.on('data', onProgress)
        result.response.body.once('close', () => socket?.off('data', onProgress))
        return result
      },
    // The innermost position: after retries and signing, and before the response is parsed.
    { step: 'deserialize', priority: 'low' },
  )
}

/** Sends a command. Read the body of a download with `receiveBody`. */
export async function sendCommand<Response>(
  client: S3Client,
  command: S3Command<Response>,
  signal?: AbortSignal,
): Promise<Response> {
  const request = new AbortController()
  const send = (onProgress: () => void): Promise<Response> => {
    reportProgress(command, onProgress)
    return client.send(command, { abortSignal: request.signal })
  }
  try {
    return await untilStalled(OPERATION, send, signal)
  } catch (error) {
    request.abort()
    throw error
  }
}

/** Yields the chunks of a download. The time that the caller takes between them does not count. */
export async function* receiveBody(body: Readable, signal?: AbortSignal): AsyncGenerator<Buffer> {
  const chunks = body[Symbol.asyncIterator]()
  try {
    for (;;) {
      const { done, value } = await untilStalled(OPERATION, () => chunks.next(), signal)
      if (done === true) return
      yield value
    }
  } finally {
    body.destroy()
  }
}
