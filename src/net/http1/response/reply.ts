/** One interface for responding through Node's ServerResponse or through the fast path. */
import type { ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { etcdAuthorizationOf } from '../request/etcd-authorization.js'
import { destroyOnHalfClose } from './half-close.js'
import { markUnbounded } from './open-responses.js'
import { beginResponse, type HeaderList, JSON_TYPE, sendResponse } from './send.js'

/** The credentials that a request presents, not yet verified. */
export interface Requester {
  /**
   * The `Etcd-Authorization` header if present, otherwise `Authorization`. Empty if there are no
   * credentials.
   */
  readonly authorization: string
  /** The connection, which may carry a client certificate. */
  readonly socket: Duplex
}

/** The values of `X-Etcd-Index`, `X-Raft-Index` and `X-Raft-Term` in a v2 key response. */
export interface IndexHeaders {
  /** The index of the v2 store. */
  readonly etcdIndex: number
  /** The Raft commit index. */
  readonly raftIndex: number
  readonly term: number
}

/** A response body. */
export interface Body {
  readonly body: string
  /** True if the body is known to be ASCII, so that its byte length need not be computed. */
  readonly isAscii: boolean
}

/** Callbacks of a chunked response. */
export interface ChunkListener {
  /** The client disconnected: nothing more can be written. */
  onClosed(): void
  /** The write buffer has drained. */
  onDrained(): void
}

/** A response with a chunked body. */
export interface ChunkWriter {
  /** Backpressure: while true, wait for `onDrained` before writing more. */
  readonly needsDrain: boolean
  /** Sends the headers now, unless they were sent with a chunk. */
  flush(): void
  write(text: string): void
  /** Ends the response, with a last chunk unless `text` is empty. */
  end(text: string): void
}

export interface Reply extends Requester {
  /** Whether the client has closed its side of the connection. */
  readonly isGone: boolean
  /** Destroys the connection instead of responding. */
  drop(): void
  /**
   * Sends the response; call it once. `baseHeaders` is the same array for all requests under the
   * same access rules, so its text can be cached. `more` is specific to this response.
   */
  send(status: number, baseHeaders: HeaderList, more: HeaderList, body: string): void
  /** Sends a v2 key response: JSON with index headers. */
  sendWithIndexes(status: number, baseHeaders: HeaderList, indexes: IndexHeaders, body: Body): void
  /**
   * Begins the chunked response of a watch, which ends when the client closes its side. The headers
   * are sent with the first chunk or by `flush`.
   */
  beginWatch(baseHeaders: HeaderList, indexes: IndexHeaders, listener: ChunkListener): ChunkWriter
  /**
   * Begins a finite chunked response, which a client still receives after a half-close. The default
   * status is 200.
   */
  beginChunked(
    baseHeaders: HeaderList,
    headers: IndexHeaders | HeaderList,
    listener: ChunkListener,
    status?: number,
  ): ChunkWriter
}

/** Converts index headers to a header list. */
export const toHeaderList = (headers: IndexHeaders | HeaderList): HeaderList =>
  'etcdIndex' in headers ? indexHeaderList(headers) : headers

const indexHeaderList = ({ etcdIndex, raftIndex, term }: IndexHeaders): HeaderList => [
  'Content-Type',
  JSON_TYPE,
  'X-Etcd-Index',
  String(etcdIndex),
  'X-Raft-Index',
  String(raftIndex),
  'X-Raft-Term',
  String(term),
]

/** A reply through Node's ServerResponse. */
export class NodeReply implements Reply, ChunkWriter {
  readonly response: ServerResponse

  constructor(response: ServerResponse) {
    this.response = response
  }

  get authorization(): string {
    const { req } = this.response
    return etcdAuthorizationOf(req) ?? req.headers.authorization ?? ''
  }

  get socket(): Duplex {
    return this.response.req.socket
  }

  get isGone(): boolean {
    const { destroyed, readableEnded } = this.response.req.socket
    return destroyed || readableEnded
  }

  drop(): void {
    this.response.req.socket.destroy()
  }

  send(status: number, baseHeaders: HeaderList, more: HeaderList, body: string): void {
    sendResponse(this.response, status, [...baseHeaders, ...more], body)
  }

  sendWithIndexes(
    status: number,
    baseHeaders: HeaderList,
    indexes: IndexHeaders,
    { body, isAscii }: Body,
  ): void {
    const headers = [...baseHeaders, ...indexHeaderList(indexes)]
    sendResponse(this.response, status, headers, body, isAscii ? 'latin1' : 'utf8')
  }

  beginWatch(baseHeaders: HeaderList, indexes: IndexHeaders, listener: ChunkListener): ChunkWriter {
    destroyOnHalfClose(this.response.req, this.response)
    markUnbounded(this.response)
    return this.beginChunked(baseHeaders, indexes, listener)
  }

  beginChunked(
    baseHeaders: HeaderList,
    headers: IndexHeaders | HeaderList,
    listener: ChunkListener,
    status = 200,
  ): ChunkWriter {
    const { response } = this
    beginResponse(response, status, [...baseHeaders, ...toHeaderList(headers)])
    response.once('close', () => listener.onClosed())
    response.on('drain', () => listener.onDrained())
    return this
  }

  get needsDrain(): boolean {
    return this.response.writableNeedDrain
  }

  flush(): void {
    this.response.flushHeaders()
  }

  write(text: string): void {
    this.response.write(text)
  }

  end(text: string): void {
    this.response.end(text)
  }
}
