/** A gRPC connection to one member that never retries, so each call is at most one request on the wire. */
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2'
import { connect as connectTcp, type Socket } from 'node:net'
import { Duplex, PassThrough } from 'node:stream'
import { connect as connectTls, type SecureContext } from 'node:tls'
import { METHODS } from '../../../../src/client/methods.js'

export interface Method<Request, Response> {
  readonly path: string
  readonly request: { encode(request: Request): Uint8Array }
  readonly response: { decode(bytes: Uint8Array): Response }
}

export interface Credentials {
  /** The CA and the client certificate, whose common name is the user. */
  readonly secureContext?: SecureContext
  /** Authenticates with a token, which takes precedence over the certificate. */
  readonly login?: { readonly name: string; readonly password: string }
}

export interface CallOptions {
  readonly timeoutMs?: number
  /** Cancels the call this long after the request was sent. */
  readonly cancelAfterMs?: number
}

/** A call that failed. Unless the message says otherwise, the request may have been applied. */
export class CallError extends Error {}

const TIMEOUT_MS = 15_000
const WINDOW_BYTES = 4 * 1024 ** 2
const PREFIX_BYTES = 5
const ignore = (): void => undefined

/** Returns a function that takes the chunks of a stream and reports each complete message. */
function messageSplitter(onMessage: (bytes: Buffer) => void): (chunk: Buffer) => void {
  let chunks: Buffer[] = []
  let buffered = 0
  let needed = PREFIX_BYTES
  return (chunk) => {
    chunks.push(chunk)
    buffered += chunk.length
    if (buffered < needed) return
    let bytes = Buffer.concat(chunks)
    for (;;) {
      needed = PREFIX_BYTES + (bytes.length < PREFIX_BYTES ? 0 : bytes.readUInt32BE(1))
      if (bytes.length < needed) break
      onMessage(bytes.subarray(PREFIX_BYTES, needed))
      bytes = bytes.subarray(needed)
    }
    chunks = [bytes]
    buffered = bytes.length
  }
}

/**
 * Hides the native handle of a TLS socket from `node:http2`. On Node.js 20, a session that owns the
 * handle stops reading after a failed write, and never learns that the connection is gone.
 */
function asPlainStream(socket: Socket): Duplex {
  // The stream never ends: Node.js fails an assertion if the session writes after the end.
  const readable = socket.pipe(new PassThrough(), { end: false })
  return Duplex.from({ readable, writable: socket }).on('error', ignore)
}

interface Link {
  readonly socket: Socket
  readonly session: ClientHttp2Session
  /** For each open stream, a function that reports its end. */
  readonly open: Set<() => void>
}

export class Connection {
  readonly #url: string
  readonly #credentials: Credentials
  #link: Link | undefined
  #token: string | undefined

  constructor(url: string, credentials: Credentials = {}) {
    this.#url = url
    this.#credentials = credentials
  }

  /** Rejects with a `CallError`. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: NoInfer<Request>,
    options: CallOptions = {},
  ): Promise<Response> {
    const [response] = await this.collect(method, request, options)
    if (response === undefined) throw new Error(`${method.path} succeeded without a response`)
    return response
  }

  /** All responses of a call. Rejects with a `CallError`. */
  async collect<Request, Response>(
    method: Method<Request, Response>,
    request: NoInfer<Request>,
    { timeoutMs = TIMEOUT_MS, cancelAfterMs }: CallOptions = {},
  ): Promise<Response[]> {
    const { login } = this.#credentials
    if (login !== undefined && method.path !== METHODS.authenticate.path) {
      this.#token ??= (await this.call(METHODS.authenticate, login, { timeoutMs })).token
    }
    const messages: Buffer[] = []
    const failure = await new Promise<string | undefined>((resolve) => {
      const stream = this.#open(method.path, (bytes) => messages.push(bytes), onEnd)
      const cancel = (): void => stream.close(constants.NGHTTP2_CANCEL)
      // A stream whose cancellation cannot be sent never closes.
      const timer = setTimeout(() => {
        cancel()
        resolve('timeout')
      }, timeoutMs)
      function onEnd(reason: string | undefined): void {
        clearTimeout(timer)
        resolve(reason)
      }
      stream.end(framed(method.request.encode(request)), () => {
        if (cancelAfterMs !== undefined) setTimeout(cancel, cancelAfterMs)
      })
    })
    if (failure === undefined) return messages.map((bytes) => method.response.decode(bytes))
    if (failure.includes('invalid auth token')) this.#token = undefined
    throw new CallError(failure)
  }

  /** Sends one request on a stream that stays open. Returns a function that cancels the stream. */
  stream<Request, Response>(
    method: Method<Request, Response>,
    request: NoInfer<Request>,
    handlers: Readonly<{ onResponse: (response: Response) => void; onEnd: () => void }>,
  ): () => void {
    const onMessage = (bytes: Buffer): void => handlers.onResponse(method.response.decode(bytes))
    const stream = this.#open(method.path, onMessage, handlers.onEnd)
    stream.write(framed(method.request.encode(request)))
    return () => stream.close(constants.NGHTTP2_CANCEL)
  }

  /** Drops the connection with all calls in flight. The next call connects again. */
  reset(): void {
    this.#link?.socket.destroy()
  }

  toString(): string {
    if (this.#link === undefined) return 'never connected'
    const { socket, session, open } = this.#link
    const bytes = `${socket.bytesWritten} bytes sent, ${socket.bytesRead} received`
    return `socket ${socket.readyState}, ${bytes}, ${open.size} streams, ${JSON.stringify(session.state)}`
  }

  #connected(): Link {
    const known = this.#link
    if (known && !known.socket.destroyed && !known.session.closed && !known.session.destroyed) {
      return known
    }
    const { secureContext } = this.#credentials
    const { hostname: host, port } = new URL(this.#url)
    const address = { host, port: Number(port) }
    const socket = secureContext
      ? connectTls({ ...address, secureContext, ALPNProtocols: ['h2'] })
      : connectTcp(address)
    const session = connect(this.#url, {
      createConnection: () => (secureContext ? asPlainStream(socket) : socket),
      maxSessionMemory: 1000,
      settings: { initialWindowSize: WINDOW_BYTES },
    })
    const open = new Set<() => void>()
    session.on('error', ignore)
    session.once('connect', () => session.destroyed || session.setLocalWindowSize(WINDOW_BYTES))
    // Node.js does not always close the streams of a lost connection.
    socket.on('error', ignore).once('close', () => {
      session.destroy()
      for (const end of open) end()
    })
    this.#link = { socket, session, open }
    return this.#link
  }

  #open(
    path: string,
    onMessage: (bytes: Buffer) => void,
    onEnd: (failure: string | undefined) => void,
  ): ClientHttp2Stream {
    const { session, open } = this.#connected()
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...(this.#token === undefined ? {} : { token: this.#token }),
    })
    let failure: string | undefined = 'cancelled or disconnected'
    let hasEnded = false
    const onHeaders = (headers: Readonly<Record<string, unknown>>): void => {
      const status = headers['grpc-status']
      if (status === undefined) return
      failure = status === '0' ? undefined : `status ${status}: ${headers['grpc-message']}`
    }
    stream.on('response', onHeaders).on('trailers', onHeaders).on('error', ignore)
    const split = messageSplitter(onMessage)
    stream.on('data', (chunk: Buffer) => open.has(end) && split(chunk))
    stream.on('end', () => {
      hasEnded = true
      // The server has finished, even if a watch still has its request side open.
      if (!stream.writableEnded) stream.close(constants.NGHTTP2_CANCEL)
    })
    // A reset can discard messages that arrived before the trailers but were not read yet.
    function end(): void {
      if (open.delete(end)) onEnd(hasEnded ? failure : (failure ?? 'disconnected'))
    }
    open.add(end)
    stream.on('close', end)
    return stream
  }
}

function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(PREFIX_BYTES)
  prefix.writeUInt32BE(message.length, 1)
  return Buffer.concat([prefix, message])
}

/** Resolves with undefined if the call fails. */
export function attempt<Response>(call: Promise<Response>): Promise<Response | undefined> {
  return call.catch((error: unknown) => {
    if (error instanceof CallError) return undefined
    throw error
  })
}
