/** How the gateway reaches a client: through an HTTP request, or through a WebSocket. */
import type { Duplex, Readable, Writable } from 'node:stream'
import type { MemoryCallOptions } from '../../net/grpc/memory-call.js'
import type { Body } from '../../net/http1/request/read-body.js'
import type { RequestMemory } from '../../net/http1/request/request-memory.js'
import type { HeaderList } from '../../net/http1/response/send.js'
import type { RpcFailure, RpcMethod } from '../../ports/rpc.js'
import type { JsonDestination } from './chunked-response.js'

/**
 * Sends the responses of a stream. Each line is one HTTP chunk or one WebSocket frame, because some
 * clients parse each as JSON. Texts have no newline. After a result of false, wait for `drained`.
 */
export interface LineWriter {
  /** Buffers what the client has not yet read. */
  readonly output: Writable
  writeLine(text: string): boolean
  /** Begins a line of this many bytes, more than 65,535, which follow in parts. */
  beginLine(bytes: number): void
  writePart(text: string): boolean
  endLine(): void
  /** Resolves once the output has drained or the exchange has closed. */
  drained(): Promise<void>
  /** Ends the stream, with a last line for a failure. */
  end(failure?: RpcFailure): void
}

/** The requests and the responses of one call. */
export interface Exchange {
  readonly socket: Duplex
  /** The requests, as consecutive JSON values. */
  readonly input: Readable
  readonly memory: RequestMemory | undefined
  /** Whether nothing more can be sent. */
  readonly isClosed: boolean
  /** Where a unary response goes. */
  readonly destination: JsonDestination
  /** Throws JsonError if a header is malformed. */
  callOptions(): MemoryCallOptions
  /** Reads the request of a unary call, as `readBody` does. */
  readBody(bytesMax: number, done: (body: Body) => void): void
  /** `listener` learns whether the response was complete. */
  onClose(listener: (isComplete: boolean) => void): void
  /** Treats a half-close as a disconnect. For calls that may block indefinitely. */
  closeOnHalfClose(): void
  openLines(method: RpcMethod, contentHeaders: HeaderList): LineWriter
  /** Responds with the failure, or drops the connection if a response has begun. */
  fail(failure: RpcFailure): void
}
