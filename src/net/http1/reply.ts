/** Where an answer goes: to Node's response, or straight into the socket of the fast lane. */
import type { ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { answer, beginAnswer, type HeaderList, JSON_TYPE } from './answer.js'
import { ownCredentials } from './own-credentials.js'

/** Who asks, as far as that is known without a look into the store. */
export interface Requester {
  /**
   * The Authorization header, or `Etcd-Authorization` in its place: a proxy on the way may take the
   * first for itself. Empty = there is none.
   */
  readonly authorization: string
  /** The connection, which may have come with a certificate. */
  readonly socket: Duplex
}

/** The headers that an answer about keys has of its own. */
export interface Place {
  /** The store's index. */
  readonly etcdIndex: number
  /** What the log has committed. */
  readonly raftIndex: number
  readonly term: number
}

/** The body of an answer. */
export interface Body {
  readonly body: string
  /** Whether it is known to be ASCII: its bytes need not be counted then. */
  readonly isAscii: boolean
}

/** Callbacks of an answer in pieces. */
export interface PieceListener {
  /** The client is gone: nothing more can be written. */
  onClosed(): void
  /** A client that was slow has taken what was written. */
  onDrained(): void
}

/** An answer that comes in pieces. */
export interface Pieces {
  /** Whether the client has yet to take what was written: `onDrained` is called when it has. */
  readonly mustWait: boolean
  /** Sends the head now, if it has not left with a piece. */
  flush(): void
  write(text: string): void
  /** Ends the answer, with a last piece unless `text` is empty. */
  end(text: string): void
}

export interface Reply extends Requester {
  /** Whether the client hung up, and waits for nothing more. */
  readonly isGone: boolean
  /** Ends the connection instead of an answer. */
  drop(): void
  /**
   * Answers the request, once. `before` is the same array for all requests under the same rules, so
   * that its text can be kept; `more` is this answer's own.
   */
  send(status: number, baseHeaders: HeaderList, more: HeaderList, body: string): void
  /** The same for what all requests about keys end in: JSON and a place. */
  sendAt(status: number, baseHeaders: HeaderList, place: Place, body: Body): void
  /** Begins an answer in pieces; its head waits for the first piece or `flush`. */
  begin(baseHeaders: HeaderList, place: Place, listener: PieceListener): Pieces
  /**
   * The same for a page that has an end: a client that closes its side of the connection still
   * wants it.
   */
  beginPage(baseHeaders: HeaderList, head: Place | HeaderList, listener: PieceListener): Pieces
}

/** The headers that `head` stands for. */
export const pageHeaders = (head: Place | HeaderList): HeaderList =>
  'etcdIndex' in head ? placeHeaders(head) : head

const placeHeaders = ({ etcdIndex, raftIndex, term }: Place): HeaderList => [
  ...['Content-Type', JSON_TYPE, 'X-Etcd-Index', String(etcdIndex)],
  ...['X-Raft-Index', String(raftIndex), 'X-Raft-Term', String(term)],
]

/** A client that vanished without a word is noticed by TCP after this much silence, ms. */
export const KEEP_ALIVE_MS = 30_000

/** A reply by Node's response. */
export class ResponseReply implements Reply, Pieces {
  readonly response: ServerResponse

  constructor(response: ServerResponse) {
    this.response = response
  }

  get authorization(): string {
    const { req } = this.response
    return ownCredentials(req) ?? req.headers.authorization ?? ''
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
    answer(this.response, status, [...baseHeaders, ...more], body)
  }

  sendAt(status: number, baseHeaders: HeaderList, place: Place, { body }: Body): void {
    this.send(status, baseHeaders, placeHeaders(place), body)
  }

  begin(baseHeaders: HeaderList, place: Place, listener: PieceListener): Pieces {
    const { response } = this
    beginAnswer(response, 200, [...baseHeaders, ...placeHeaders(place)])
    response.socket?.setKeepAlive(true, KEEP_ALIVE_MS)
    // A client that ends its side no longer waits for a change, though its socket is still open.
    const { socket } = response.req
    const hangUp = (): void => {
      response.destroy()
    }
    socket.once('end', hangUp)
    response.once('close', () => {
      // The connection serves further requests.
      socket.off('end', hangUp)
      listener.onClosed()
    })
    response.on('drain', () => listener.onDrained())
    return this
  }

  beginPage(baseHeaders: HeaderList, head: Place | HeaderList, listener: PieceListener): Pieces {
    const { response } = this
    beginAnswer(response, 200, [...baseHeaders, ...pageHeaders(head)])
    response.once('close', () => listener.onClosed())
    response.on('drain', () => listener.onDrained())
    return this
  }

  get mustWait(): boolean {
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
