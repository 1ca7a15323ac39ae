/** A gRPC and v2 client that discards large responses. Requests of one burst leave in one write. */
import { once } from 'node:events'
import { Agent, request } from 'node:http'
import { connect } from 'node:http2'
import { connect as connectTcp } from 'node:net'
import { text } from 'node:stream/consumers'
import { frame } from '../lib/grpc-frames.mjs'

const WINDOW_BYTES = 2 ** 26
const PACKAGES = {
  Lock: 'v3lockpb',
  Election: 'v3electionpb',
  Overview: 'overviewpb',
  Capture: 'capturepb',
  Health: 'grpc.health.v1',
}

export class Client {
  /** The token for further calls. */
  token
  #session
  #port
  #siblings = []
  #agent = new Agent({ keepAlive: true, maxSockets: 64 })

  constructor(port) {
    this.#port = port
    this.#session = connect(`http://127.0.0.1:${port}`, {
      maxSessionMemory: 1000,
      peerMaxConcurrentStreams: 100_000,
      settings: { initialWindowSize: WINDOW_BYTES },
    })
    this.#session.on('connect', () => this.#session.setLocalWindowSize(WINDOW_BYTES))
  }

  /** Another client of the same member, with its own connection. It is closed with this one. */
  sibling(at) {
    this.#siblings[at] ??= new Client(this.#port)
    return this.#siblings[at]
  }

  /** Opens a call such as `Watch/Watch`. */
  open(method) {
    return this.#session.request({
      ':method': 'POST',
      ':path': `/${PACKAGES[method.split('/')[0]] ?? 'etcdserverpb'}.${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...(this.token && { token: this.token }),
    })
  }

  /** Resolves to the error message, or else to the first bytes of the response. */
  call(method, ...fields) {
    const stream = this.open(method).end(frame(Buffer.concat(fields)))
    let [start, error] = []
    const onHeaders = (headers) => {
      if (Number(headers['grpc-status']) > 0) error = decodeURIComponent(headers['grpc-message'])
    }
    stream.on('response', onHeaders).on('trailers', onHeaders)
    stream.on('data', (chunk) => (start ??= chunk.subarray(5)))
    stream.on('error', ({ message }) => (error = message))
    return new Promise((done) => stream.on('close', () => done({ start, error })))
  }

  /** Sends messages on a stream, and resolves once it has received `count` messages, or has ended. */
  exchange(stream, messages, count) {
    let [left, missing, rest] = [count, 0, Buffer.alloc(0)]
    stream.write(Buffer.concat(messages.map(frame)))
    return new Promise((done) => {
      const onData = (received) => {
        const chunk = Buffer.concat([rest, received])
        let at = missing
        for (; at + 5 <= chunk.length; left--) at += 5 + chunk.readUInt32BE(at + 1)
        missing = Math.max(0, at - chunk.length)
        rest = chunk.subarray(at)
        if (left > 0 || missing > 0) return
        stream.off('data', onData).off('close', onClose)
        done({})
      }
      const onClose = () => done({ error: 'the stream ended' })
      stream.on('data', onData).on('close', onClose)
    })
  }

  async http(method, path, body) {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    const sent = request({
      host: '127.0.0.1',
      port: this.#port,
      agent: this.#agent,
      method,
      path,
      headers,
    }).end(body)
    const [response] = await once(sent, 'response')
    await once(response.resume(), 'end')
    return { error: response.statusCode < 400 ? undefined : `status ${response.statusCode}` }
  }

  /** Sends `[method, path, body]` requests in one write on a new connection. */
  async pipeline(requests) {
    const socket = connectTcp(this.#port, '127.0.0.1')
    const textOf = ([method, path, body = ''], at) =>
      `${method} ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n` +
      `${at === requests.length - 1 ? 'Connection: close\r\n' : ''}\r\n${body}`
    socket.write(requests.map(textOf).join(''))
    const successes = (await text(socket)).split('HTTP/1.1 20').length - 1
    return { error: successes === requests.length ? undefined : 'a request failed' }
  }

  close() {
    for (const sibling of this.#siblings) sibling?.close()
    this.#session.destroy()
    this.#agent.destroy()
  }
}

/** Runs `work` for each number below `count`, `width` at a time. Throws at the first error. */
export async function inParallel(count, width, work) {
  let next = 0
  const run = async () => {
    while (next < count) {
      const { error } = await work(next++)
      if (error !== undefined) throw new Error(error)
    }
  }
  await Promise.all(Array.from({ length: width }, run))
}
