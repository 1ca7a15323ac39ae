/** The connections of one flood, and the errors with which the member has rejected its requests. */
import { once } from 'node:events'
import { request } from 'node:http'
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { createConnection, type Socket } from 'node:net'

export interface GrpcOutcome {
  readonly status: number
  readonly message: string
  /** The response messages, with their prefixes. */
  readonly body: Buffer
}

/** A gRPC message with its prefix. `length` may announce more than is sent. */
export function framed(message: Uint8Array, length = message.length): Buffer {
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(length, 1)
  return Buffer.concat([prefix, message])
}

export const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at))

const REJECTION = /etcdserver: [ -~]{0,120}/

/** Resolves once the kernel has the bytes, or the stream has closed. */
export function written(
  out: Socket | ClientHttp2Stream,
  bytes: Uint8Array | string,
): Promise<void> {
  return new Promise((resolve) => {
    if (out.destroyed || out.writableEnded) resolve()
    else out.once('close', resolve).write(bytes, () => resolve())
  })
}

/** One HTTP request on a connection of its own. */
export function httpCall(
  url: string,
  method = 'GET',
  body = '',
): Promise<{ status: number; text: string }> {
  return new Promise((resolve, reject) => {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    request(url, { method, headers, agent: false }, (response) => {
      const chunks: Buffer[] = []
      response.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject)
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() }),
      )
    })
      .on('error', reject)
      .end(body)
  })
}

export class FloodClient {
  readonly url: string
  /** The distinct errors that the member has sent. */
  readonly errors = new Set<string>()
  readonly #sessions = new Map<string, ClientHttp2Session>()
  readonly #sockets: Socket[] = []

  constructor(url: string) {
    this.url = url
  }

  /** Opens a gRPC stream. On the `stalled` connection, the member may send no response data. A number selects a further connection. */
  open(
    path: string,
    connection: 'reading' | 'stalled' | number = 'reading',
    metadata: Readonly<Record<string, string>> = {},
  ): ClientHttp2Stream {
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
    const stream = this.#session(String(connection)).request({ ...headers, ...metadata })
    const onStatus = ({ 'grpc-message': message }: Record<string, unknown>): void => {
      if (message !== undefined) this.errors.add(decodeURIComponent(String(message)))
    }
    stream.on('response', onStatus).on('trailers', onStatus)
    stream.on('error', (error) => this.errors.add(error.message))
    return stream.on('data', (chunk: Buffer) => this.#scan(chunk))
  }

  /** Sends one request and half-closes. Resolves when the call has ended. */
  call(path: string, message: Uint8Array = new Uint8Array(0)): Promise<GrpcOutcome> {
    return new Promise((resolve) => {
      const chunks: Buffer[] = []
      let status = { status: -1, message: '' }
      const onStatus = (fields: Record<string, unknown>): void => {
        if (fields['grpc-status'] === undefined) return
        const text = decodeURIComponent(String(fields['grpc-message'] ?? ''))
        status = { status: Number(fields['grpc-status']), message: text }
      }
      this.open(path)
        .on('response', onStatus)
        .on('trailers', onStatus)
        .on('data', (chunk: Buffer) => chunks.push(chunk))
        .on('close', () => resolve({ ...status, body: Buffer.concat(chunks) }))
        .end(framed(message))
    })
  }

  /** Opens a TCP connection and sends the bytes. */
  async send(...parts: readonly (Uint8Array | string)[]): Promise<Socket> {
    const { hostname, port } = new URL(this.url)
    const socket = createConnection(Number(port), hostname)
    this.#sockets.push(socket)
    socket.on('data', (chunk: Buffer) => this.#scan(chunk))
    await once(socket, 'connect')
    socket.on('error', () => socket.destroy())
    for (const part of parts) await written(socket, part)
    return socket
  }

  /** Resolves when the member has processed the streams that were opened so far. */
  async sync(): Promise<void> {
    const pings = [...this.#sessions.values()].map(
      (session) =>
        new Promise((resolve) => {
          if (session.destroyed || session.closed) resolve(undefined)
          else {
            const stream = session.request({ ':method': 'POST', ':path': '/unknown' })
            stream.on('error', resolve).on('close', resolve).resume().end()
          }
        }),
    )
    await Promise.all(pings)
  }

  close(): void {
    for (const session of this.#sessions.values()) session.destroy()
    for (const socket of this.#sockets) socket.resetAndDestroy()
  }

  #scan(chunk: Buffer): void {
    const at = chunk.indexOf('etcdserver: ')
    if (at >= 0) this.errors.add(REJECTION.exec(chunk.toString('latin1', at, at + 200))?.[0] ?? '')
  }

  #session(connection: string): ClientHttp2Session {
    const open = this.#sessions.get(connection)
    if (open !== undefined && !open.destroyed && !open.closed) return open
    open?.destroy()
    const session = connect(this.url, {
      maxSessionMemory: 1000,
      maxSendHeaderBlockLength: 2 ** 20,
      settings: { initialWindowSize: connection === 'stalled' ? 0 : 2 ** 20 },
    })
    session.on('error', (error) => this.errors.add(error.message))
    session.on('goaway', (_code, _id, data?: Buffer) => data && this.#scan(data))
    this.#sessions.set(connection, session)
    return session
  }
}
