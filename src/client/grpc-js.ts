/**
 * The entry point `etcd-server/client/grpc-js`: a transport over a `@grpc/grpc-js` client, with its
 * interceptors, HTTP proxies and tracing.
 */
import { type CallOptions, type Client, Metadata, type ServiceError } from '@grpc/grpc-js'
import type {
  CalledMethod,
  ClientCallOptions,
  ClientChannel,
  ClientStream,
} from '../net/grpc/client-channel.js'
import { STATUS } from '../net/grpc/status.js'
import type { GrpcStatus } from '../ports/rpc.js'
import { ClientError } from './client-error.js'

/** How grpc-js reports that it had no connection. Anchored: a proxy may quote these words. */
const UNSENT = /^(?:No connection established|Name resolution failed)/

/** The caller owns `client`: closing the etcd client does not close it. */
export function overGrpcJs(client: Client): ClientChannel {
  return {
    unary: (called, request, options) => unary(client, called, { request, options }),
    stream: (called, options) => stream(client, called, options),
  }
}

const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)

/** The codecs in the form that grpc-js expects. */
const codecsOf = <Request, Response>({
  request,
  response,
}: CalledMethod<Request, Response>): [
  (message: Request) => Buffer,
  (bytes: Buffer) => Response,
] => [(message) => asBuffer(request.encode(message)), (bytes) => response.decode(bytes)]

function metadataOf({ metadata = {} }: ClientCallOptions): Metadata {
  const given = new Metadata()
  for (const [name, value] of Object.entries(metadata)) given.set(name, value)
  return given
}

const optionsOf = ({ timeoutMs }: ClientCallOptions): CallOptions =>
  timeoutMs === undefined ? {} : { deadline: Date.now() + timeoutMs }

function failureOf(error: unknown): ClientError {
  const { code = STATUS.UNKNOWN, details = String(error) } = error as Partial<ServiceError>
  const isUnsent = code === STATUS.UNAVAILABLE && UNSENT.test(details)
  return new ClientError({ status: code as GrpcStatus, message: details, isUnsent }, error)
}

/** Cancels the call when the signal aborts. Returns a function that removes the listener. */
function cancelOnAbort(signal: AbortSignal | undefined, cancel: () => void): () => void {
  if (signal?.aborted === true) cancel()
  signal?.addEventListener('abort', cancel)
  return () => signal?.removeEventListener('abort', cancel)
}

function unary<Request, Response>(
  client: Client,
  called: CalledMethod<Request, Response>,
  {
    request,
    options = {},
  }: Readonly<{ request: Request; options?: ClientCallOptions | undefined }>,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const call = client.makeUnaryRequest(
      called.path,
      ...codecsOf(called),
      request,
      metadataOf(options),
      optionsOf(options),
      (error: ServiceError | null, response?: Response) => {
        release()
        if (error === null && response !== undefined) resolve(response)
        else reject(failureOf(error))
      },
    )
    const release = cancelOnAbort(options.signal, () => call.cancel())
  })
}

function stream<Request, Response>(
  client: Client,
  called: CalledMethod<Request, Response>,
  options: ClientCallOptions = {},
): ClientStream<Request, Response> {
  const call = client.makeBidiStreamRequest(
    called.path,
    ...codecsOf(called),
    metadataOf(options),
    optionsOf(options),
  )
  const release = cancelOnAbort(options.signal, () => call.cancel())
  // The reader of the responses receives the error. Without a listener it would crash the process.
  call.on('error', release)
  call.on('end', release)
  async function* responses(): AsyncGenerator<Response, void, void> {
    try {
      for await (const response of call) yield response as Response
    } catch (error) {
      throw failureOf(error)
    } finally {
      call.cancel()
    }
  }
  return {
    send: (request) =>
      new Promise((resolve) => {
        if (call.writable) call.write(request, () => resolve())
        else resolve()
      }),
    end: async () => {
      call.end()
    },
    responses: responses(),
    cancel: () => call.cancel(),
  }
}
