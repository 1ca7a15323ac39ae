/** Clients that keep a call in flight for as long as a test wants, over each protocol. */
import { once } from 'node:events'
import * as http from 'node:http'
import * as http2 from 'node:http2'
import * as https from 'node:https'
import type { Readable, Writable } from 'node:stream'

export interface Target {
  readonly url: string
  /** The CA's certificate, for `https`. */
  readonly ca: Buffer
  /** The flow-control window of HTTP/2. Default: 64 KiB. */
  readonly windowBytes?: number | undefined
}

export type Protocol =
  | 'gRPC'
  | 'HTTP/2'
  | "Node's HTTP server"
  | 'the fast path'
  | 'the fast path with Connection: close'

export interface Call {
  readonly protocol: Protocol
  readonly method: string
  readonly path: string
  readonly body: Buffer
  /**
   * What keeps the call in flight: the client withholds the last byte of its `request`, or does not
   * read the `response`; or the call is `unbounded`, with or without an `open stream` of requests.
   */
  readonly hold: 'request' | 'response' | 'unbounded' | 'open stream'
}

export interface Result {
  /** The gRPC status or the HTTP status; undefined if the response was cut off. */
  readonly status: number | undefined
  readonly body: Buffer
}

export interface HeldCall {
  readonly hasEnded: () => boolean
  /** Sends the rest of the request, and reads the response. */
  readonly release: () => Promise<Result>
}

interface Exchange {
  readonly request: Writable
  /** Resolves with the paused body once the response has begun, and rejects if it never does. */
  readonly response: Promise<Readable>
  /** Valid once the body has closed. */
  readonly status: () => number | undefined
}

const ignore = (): void => undefined

/** The connections of a test. HTTP/2 calls share one for gRPC and one for HTTP. */
export class Clients {
  readonly #target: Target
  readonly #sessions = new Map<Protocol, http2.ClientHttp2Session>()
  readonly #agents: http.Agent[] = []

  constructor(target: Target) {
    this.#target = target
  }

  async hold(call: Call): Promise<HeldCall> {
    const isHttp2 = call.protocol === 'gRPC' || call.protocol === 'HTTP/2'
    const { request, response, status } = isHttp2 ? this.#http2(call) : await this.#http1(call)
    const { body, hold } = call
    const chunks: Buffer[] = []
    let hasEnded = false
    const read = async (): Promise<Result> => {
      try {
        for await (const chunk of await response) chunks.push(chunk as Buffer)
        return { status: status(), body: Buffer.concat(chunks) }
      } catch {
        return { status: undefined, body: Buffer.concat(chunks) }
      } finally {
        hasEnded = true
      }
    }
    if (hold === 'response' || hold === 'unbounded') request.end(body)
    else
      await new Promise((sent) =>
        request.write(hold === 'request' ? body.subarray(0, -1) : body, sent),
      )
    if (hold === 'response') await response
    const result = hold === 'response' ? undefined : read()
    const release = (): Promise<Result> => {
      if (hold === 'request' && !hasEnded) request.end(body.subarray(-1))
      return result ?? read()
    }
    return { hasEnded: () => hasEnded, release }
  }

  /** Makes a whole call. */
  async call(call: Omit<Call, 'hold'>): Promise<Result> {
    return (await this.hold({ ...call, hold: 'unbounded' })).release()
  }

  /** Sends a frame on each HTTP/2 connection, as a client does for flow control while it reads. */
  sendFrames(): void {
    for (const session of this.#sessions.values()) if (!session.destroyed) session.settings({})
  }

  close(): void {
    for (const session of this.#sessions.values()) session.destroy()
    for (const agent of this.#agents) agent.destroy()
  }

  #connect(): http2.ClientHttp2Session {
    const { url, ca, windowBytes: initialWindowSize } = this.#target
    if (initialWindowSize === undefined) return http2.connect(url, { ca })
    const options = { ca, settings: { initialWindowSize } }
    return http2.connect(url, options, (session) => session.setLocalWindowSize(initialWindowSize))
  }

  #http2({ protocol, method, path, body, hold }: Call): Exchange {
    const session = this.#sessions.get(protocol) ?? this.#connect().on('error', ignore)
    this.#sessions.set(protocol, session)
    const isGrpc = protocol === 'gRPC'
    const headers = isGrpc
      ? { 'content-type': 'application/grpc', te: 'trailers' }
      : bodyHeaders(path, body, hold)
    const stream = session.request(
      { ':method': method, ':path': path, ...headers },
      { endStream: false },
    )
    let status: number | undefined
    const onHeaders = (fields: http2.IncomingHttpHeaders): void => {
      const value = fields[isGrpc ? 'grpc-status' : ':status']
      if (value !== undefined) status = Number(value)
    }
    stream.on('response', onHeaders).on('trailers', onHeaders).on('error', ignore)
    const response = new Promise<Readable>((resolve, reject) => {
      stream.once('response', () => resolve(stream)).once('close', reject)
    })
    return { request: stream, response, status: () => status }
  }

  /** An earlier request on the connection decides whether it stays on the fast path. */
  async #http1({ protocol, method, path, body, hold }: Call): Promise<Exchange> {
    const { url, ca } = this.#target
    const client = url.startsWith('https') ? https : http
    const agent = new client.Agent({ keepAlive: true, maxSockets: 1, ca })
    this.#agents.push(agent)
    const first =
      protocol === "Node's HTTP server"
        ? client.request(`${url}/version`, { agent }).end()
        : client.request(`${url}/v3/kv/range`, { agent, method: 'POST' }).end('{"key":"YQ=="}')
    const [earlier] = (await once(first, 'response')) as [http.IncomingMessage]
    await once(earlier.resume(), 'end')
    const connection = protocol.endsWith('close') ? 'close' : 'keep-alive'
    const headers = { connection, ...bodyHeaders(path, body, hold) }
    const request = client.request(url + path, { agent, method, headers }).on('error', ignore)
    let status: number | undefined
    const response = once(request, 'response').then(([message]: http.IncomingMessage[]) => {
      status = message?.statusCode
      return message as Readable
    })
    return { request, response, status: () => status }
  }
}

function bodyHeaders(path: string, body: Buffer, hold: Call['hold']): http.OutgoingHttpHeaders {
  if (body.length === 0) return {}
  const type = path.startsWith('/v2') ? 'application/x-www-form-urlencoded' : 'application/json'
  return { 'content-type': type, ...(hold !== 'open stream' && { 'content-length': body.length }) }
}
