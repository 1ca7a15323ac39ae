import type { Duplex } from 'node:stream'
import type { Http2Call } from '../../net/grpc/http2-call.js'
import type { RequestHeaders } from '../../net/grpc/request-headers.js'
import { type CallerIdentity, TO_MAIN } from './frame-kinds.js'
import type { FrameLink } from './frame-link.js'
import { connectionIdOf } from './thread-connections.js'

/** Caller ids per connection. At this limit all are released, and assigned again on demand. */
const CALLERS_MAX = 64
/** A longer identity is sent with each call, because keeping it would escape the memory budget. */
const KEPT_LENGTH_MAX = 8192
/** Headers that may differ from call to call, and that no handler reads. */
const IGNORED_FIELDS = new Set(['grpc-timeout', 'grpc-accept-encoding'])

const utf8 = new TextEncoder()

/** The caller ids of one connection, by parsed headers and by serialized identity. */
interface ConnectionCallers {
  byHeaders: WeakMap<RequestHeaders, number>
  readonly byIdentity: Map<string, number>
}

/**
 * Assigns an id to each caller (metadata, address and certificate), so that these are sent to the
 * main thread only once.
 */
export class CallerIds {
  readonly #link: FrameLink
  readonly #connections = new Map<Duplex, ConnectionCallers>()
  readonly #free: number[] = []
  #count = 0
  /** The id that all callers with a long identity use, one call at a time. */
  #transientId: number | undefined

  constructor(link: FrameLink) {
    this.#link = link
  }

  /** The id of the call's caller. Registers the caller if it is new. */
  of(call: Http2Call): number {
    const { socket } = call.connection
    const { headers } = call
    let callers = this.#connections.get(socket)
    if (callers === undefined) {
      callers = { byHeaders: new WeakMap(), byIdentity: new Map() }
      this.#connections.set(socket, callers)
    }
    const known = callers.byHeaders.get(headers)
    if (known !== undefined) return known
    const identity = serializeIdentity(call)
    if (identity.length > KEPT_LENGTH_MAX) {
      this.#transientId ??= this.#count++
      this.#link.send(TO_MAIN.CALLER, this.#transientId, utf8.encode(identity))
      return this.#transientId
    }
    const id = callers.byIdentity.get(identity) ?? this.#register(callers, identity)
    callers.byHeaders.set(headers, id)
    return id
  }

  /** Releases the ids of a closed connection. Its calls must have been reported as cancelled. */
  release(socket: Duplex): void {
    const callers = this.#connections.get(socket)
    this.#connections.delete(socket)
    if (callers !== undefined) this.#releaseAll(callers)
  }

  #register(callers: ConnectionCallers, identity: string): number {
    if (callers.byIdentity.size >= CALLERS_MAX) this.#releaseAll(callers)
    const id = this.#free.pop() ?? this.#count++
    callers.byIdentity.set(identity, id)
    this.#link.send(TO_MAIN.CALLER, id, utf8.encode(identity))
    return id
  }

  #releaseAll(callers: ConnectionCallers): void {
    for (const id of callers.byIdentity.values()) {
      this.#link.send(TO_MAIN.RELEASE_CALLER, id)
      this.#free.push(id)
    }
    callers.byIdentity.clear()
    callers.byHeaders = new WeakMap()
  }
}

function serializeIdentity(call: Http2Call): string {
  const { headers, remoteAddress, peerCertificate } = call
  const fields: string[] = []
  for (let at = 0; at < headers.fields.length; at += 2) {
    const name = headers.fields[at] ?? ''
    if (!IGNORED_FIELDS.has(name)) fields.push(name, headers.fields[at + 1] ?? '')
  }
  const identity: CallerIdentity = {
    fields,
    address: remoteAddress,
    commonName: peerCertificate?.commonName,
    connection: connectionIdOf(call.connection.socket),
  }
  return JSON.stringify(identity)
}
