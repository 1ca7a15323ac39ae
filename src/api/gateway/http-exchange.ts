import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { errors } from '../../base/errors.js'
import type { MemoryCallOptions } from '../../net/grpc/memory-call.js'
import { type Body, readBody } from '../../net/http1/request/read-body.js'
import { memoryOf, type RequestMemory } from '../../net/http1/request/request-memory.js'
import { destroyOnHalfClose } from '../../net/http1/response/half-close.js'
import { NodeReply } from '../../net/http1/response/reply.js'
import {
  beginResponse,
  type HeaderList,
  NO_PROXY_BUFFERING,
} from '../../net/http1/response/send.js'
import type { RpcFailure, RpcMethod } from '../../ports/rpc.js'
import { writeUnframed } from '../../runtime/http-internals.js'
import { callOptionsOf } from './call-options.js'
import type { JsonDestination } from './chunked-response.js'
import { httpStatusOf, sendFailure, streamFailure } from './error-responses.js'
import type { Exchange, LineWriter } from './exchange.js'

/** One HTTP request and its response. */
export interface HttpCall {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** Headers of every response, including errors. */
  readonly headers: HeaderList
}

/** A call as the body of a POST request, and its response. */
export class HttpExchange implements Exchange {
  readonly socket: Duplex
  readonly input: IncomingMessage
  readonly #response: ServerResponse
  readonly #headers: HeaderList

  constructor({ request, response, headers }: HttpCall) {
    this.socket = request.socket
    this.input = request
    this.#response = response
    this.#headers = headers
  }

  get memory(): RequestMemory | undefined {
    return memoryOf(this.input)
  }

  get isClosed(): boolean {
    return this.#response.destroyed
  }

  get destination(): JsonDestination {
    const hasChunks = this.input.httpVersion === '1.1'
    return { reply: new NodeReply(this.#response), baseHeaders: this.#headers, hasChunks }
  }

  callOptions(): MemoryCallOptions {
    return callOptionsOf(this.input)
  }

  readBody(bytesMax: number, done: (body: Body) => void): void {
    readBody(this.input, bytesMax, done)
  }

  onClose(listener: (isComplete: boolean) => void): void {
    this.#response.once('close', () => listener(this.#response.writableFinished))
  }

  closeOnHalfClose(): void {
    destroyOnHalfClose(this.input, this.#response)
  }

  openLines(method: RpcMethod, contentHeaders: HeaderList): LineWriter {
    const headers = [...this.#headers, ...contentHeaders, ...NO_PROXY_BUFFERING]
    return new ChunkLines(this.#response, headers, method)
  }

  fail(failure: RpcFailure): void {
    const response = this.#response
    if (response.headersSent || response.destroyed) response.destroy()
    else sendFailure(response, this.#headers, failure)
  }
}

/** Writes each line as one HTTP chunk. HTTP/1.0 has no chunks. */
class ChunkLines implements LineWriter {
  readonly output: ServerResponse
  readonly #headers: HeaderList
  readonly #method: RpcMethod

  constructor(response: ServerResponse, headers: HeaderList, method: RpcMethod) {
    this.output = response
    this.#headers = headers
    this.#method = method
  }

  writeLine(text: string): boolean {
    this.#begin(200)
    return this.writePart(this.#chunkHeader(Buffer.byteLength(text)) + text + this.#lineEnd)
  }

  beginLine(bytes: number): void {
    this.#begin(200)
    this.writePart(this.#chunkHeader(bytes))
  }

  writePart(text: string): boolean {
    return writeUnframed(this.output, text)
  }

  endLine(): void {
    this.writePart(this.#lineEnd)
  }

  drained(): Promise<void> {
    const response = this.output
    if (response.destroyed) return Promise.resolve()
    return new Promise((resolve) => {
      const done = (): void => {
        response.off('drain', done).off('close', done)
        resolve()
      }
      response.on('drain', done).on('close', done)
    })
  }

  end(failure?: RpcFailure): void {
    const response = this.output
    if (failure === undefined) {
      this.#begin(200)
      response.end()
      return
    }
    const isDiskFull = failure.message === errors.DISK_FULL.message
    if (isDiskFull) response.shouldKeepAlive = false
    this.#begin(httpStatusOf(failure.status))
    const line = `${streamFailure(failure)}\n`
    // Older Patroni tries another member only after a connection error.
    if (isDiskFull && this.#method.path.endsWith('/LeaseKeepAlive'))
      response.write(line, () => response.destroy())
    else response.end(line)
  }

  #begin(status: number): void {
    if (!this.output.headersSent) beginResponse(this.output, status, this.#headers)
  }

  #chunkHeader(textBytes: number): string {
    return this.output.chunkedEncoding ? `${(textBytes + '\n'.length).toString(16)}\r\n` : ''
  }

  get #lineEnd(): string {
    return this.output.chunkedEncoding ? '\n\r\n' : '\n'
  }
}
