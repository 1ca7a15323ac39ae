import type { ServerResponse } from 'node:http'
import type { Writable } from 'node:stream'

/**
 * The stage of a request, or of a connection that serves one request at a time.
 * - `receiving`: the body of the request is incomplete.
 * - `responding`: from then until the last byte of the response has been written to the socket.
 * - `unbounded`: the call can wait forever, as a watch or a lock does.
 */
export type RequestStage = 'idle' | 'receiving' | 'responding' | 'unbounded'

interface Staged {
  readonly stage: RequestStage
}

/** Not a WeakMap, for the reason that `request-memory.ts` gives. */
const IS_UNBOUNDED = Symbol('is unbounded')
type MarkedResponse = ServerResponse & { [IS_UNBOUNDED]?: () => boolean }

/** Declares that a response can wait forever, for as long as `isUnbounded` returns true. */
export function markUnbounded(response: MarkedResponse, isUnbounded = (): boolean => true): void {
  response[IS_UNBOUNDED] = isUnbounded
}

class NodeRequest implements Staged {
  readonly #response: MarkedResponse

  constructor(response: ServerResponse) {
    this.#response = response
  }

  get stage(): RequestStage {
    const response = this.#response
    if (response[IS_UNBOUNDED]?.() === true) return 'unbounded'
    return response.req.complete || response.headersSent ? 'responding' : 'receiving'
  }
}

/** All HTTP requests in flight on a port, so that a graceful shutdown can wait for them. */
export class OpenResponses {
  readonly #open = new Set<Staged>()
  #isDraining = false

  /** Whether each connection closes after its next response. */
  get isDraining(): boolean {
    return this.#isDraining
  }

  /** Whether a request is in flight that ends by itself. Linear in the open connections. */
  get hasBoundedRequests(): boolean {
    return this.#has('receiving', 'responding')
  }

  /** Whether a complete request still lacks a part of its response. */
  get hasUnsentResponses(): boolean {
    return this.#has('responding', 'unbounded')
  }

  /** Closes each connection after its next response, so that its client moves elsewhere. */
  beginDraining(): void {
    this.#isDraining = true
  }

  /** Counts a request of Node's server until its response is written or its client disconnects. */
  addResponse(response: ServerResponse): void {
    if (this.#isDraining) response.shouldKeepAlive = false
    this.#addUntilEnd(new NodeRequest(response), response)
  }

  /** Counts a WebSocket until it closes, with the stage of its call. */
  addWebSocket(socket: Writable, call: Staged): void {
    this.#addUntilEnd(call, socket)
  }

  /** Counts the requests of a fast-path connection, at no cost per request. */
  addConnection(connection: Staged): void {
    this.#open.add(connection)
  }

  removeConnection(connection: Staged): void {
    this.#open.delete(connection)
  }

  #addUntilEnd(request: Staged, output: Writable): void {
    this.#open.add(request)
    const remove = (): void => void this.#open.delete(request)
    output.once('finish', remove).once('close', remove)
  }

  #has(...stages: readonly RequestStage[]): boolean {
    for (const { stage } of this.#open) if (stages.includes(stage)) return true
    return false
  }
}
