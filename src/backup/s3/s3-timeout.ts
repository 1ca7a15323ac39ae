/**
 * Ends S3 requests that make no progress, whatever the SDK does. Old versions, such as 3.700.0,
 * never settle a request whose response stalls or breaks off after its headers, even on an abort.
 */
import { Readable } from 'node:stream'
import { goDuration } from '../../base/format/go-duration.js'
import { setTimeout } from '../../platform/timers.js'
import type { S3Client, S3Command } from './s3-sdk.js'

/**
 * The SDK's socket timeout must fire first, because the SDK then retries the request. Node.js can
 * take twice that timeout to notice a stalled write.
 */
export const STALL_TIMEOUT_MS = 70_000

/** An upload shows its progress each time that the socket accepts this many bytes. */
const UPLOAD_CHUNK_BYTES = 16 * 1024

/** Settles as `work` does, unless `signal` is aborted or `work` stops calling `onProgress`. */
function untilStalled<Result>(
  work: (onProgress: () => void) => Promise<Result>,
  signal: AbortSignal | undefined,
): Promise<Result> {
  signal?.throwIfAborted()
  let release = (): void => undefined
  return new Promise<Result>((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new Error(`the S3 request made no progress for ${goDuration(STALL_TIMEOUT_MS)}`))
    }, STALL_TIMEOUT_MS)
    const onAbort = (): void => reject(signal?.reason)
    signal?.addEventListener('abort', onAbort)
    release = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', onAbort)
    }
    work(() => timer.refresh()).then(resolve, reject)
  }).finally(release)
}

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
  try {
    return await untilStalled((onProgress) => {
      reportProgress(command, onProgress)
      return client.send(command, { abortSignal: request.signal })
    }, signal)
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
      const { done, value } = await untilStalled(() => chunks.next(), signal)
      if (done === true) return
      yield value
    }
  } finally {
    body.destroy()
  }
}
