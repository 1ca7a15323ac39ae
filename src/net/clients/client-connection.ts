import type { Duplex } from 'node:stream'
import { joinHostPort } from '../../base/net/host-port.js'
import { unmapIpv4 } from '../../base/net/unmap-ipv4.js'
import type { ClientCertificate } from '../../wire/overviewpb.js'
import type { ClientIdentity, ClientRecord, RecordOwner } from './client-record.js'
import type { ClientThrottles } from './client-throttles.js'

/** A proxy sends the calls of many users on one connection. At this limit all are released. */
const USERS_MAX = 8
/** Longer user agents are truncated, bytes. */
const LIBRARY_BYTES_MAX = 128
const USER_LENGTH_MAX = 200
/** The address of a client on a unix socket, as in the server log. */
const NO_ADDRESS = '@'

/** What is known about a connection before its first request. */
export interface ConnectionOrigin {
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
  readonly certificate?: ClientCertificate | undefined
}

/** A socket, or its stand-in within the process, that carries HTTP/1 requests. */
export type CountingSocket = Duplex & Readonly<{ bytesRead: number; bytesWritten: number }>

/** The table of a connection. */
export interface ConnectionOwner extends RecordOwner {
  readonly throttles: ClientThrottles
  /** The record of a client that is seen now. It is created if necessary. */
  recordOf(identity: ClientIdentity, address: string): ClientRecord
  onClosed(connection: ClientConnection): void
}

/** Not a WeakMap, for the reason that `request-memory.ts` gives. */
const CONNECTION = Symbol('client connection')
interface Tracked {
  [CONNECTION]?: ClientConnection
  readonly origin?: Tracked
}

/** The connection of a socket, or of the socket that an in-memory socket represents. */
export function connectionOf(socket: object): ClientConnection | undefined {
  const tracked: Tracked = socket
  return tracked[CONNECTION] ?? tracked.origin?.[CONNECTION]
}

/**
 * One client connection, which attributes its traffic to the records of its users. gRPC calls count
 * their own messages. HTTP traffic is taken from the counters of the socket.
 */
export class ClientConnection {
  readonly address: string
  readonly host: string
  readonly throttles: ClientThrottles
  readonly openedMs: number
  /** Calls since the connection was opened. */
  calls = 0
  readonly #owner: ConnectionOwner
  readonly #certificate: ClientCertificate | undefined
  #library: string | undefined
  /** The user of the latest call, and its record. */
  #user = ''
  #current: ClientRecord | undefined
  readonly #records = new Map<string, ClientRecord>()
  /** Each HTTP socket with the bytes that have been attributed. */
  #sockets: Map<CountingSocket, { read: number; written: number }> | undefined
  /** HTTP traffic that waits for its user to be identified. */
  #pendingCalls = 0
  #pendingWrites = 0
  /** Whether its HTTP requests have had more than one user. */
  #isShared = false
  #isClosed = false

  constructor(owner: ConnectionOwner, origin: ConnectionOrigin, nowMs: number) {
    const { remoteAddress, remotePort = 0 } = origin
    this.#owner = owner
    this.throttles = owner.throttles
    this.host = remoteAddress === undefined ? NO_ADDRESS : unmapIpv4(remoteAddress)
    this.address = remoteAddress === undefined ? NO_ADDRESS : joinHostPort(this.host, remotePort)
    this.#certificate = origin.certificate
    this.openedMs = nowMs
  }

  /** Lets `connectionOf` find this connection, and closes it with the socket. */
  bind(socket: Duplex & Tracked): this {
    socket[CONNECTION] = this
    if (socket.destroyed) this.close()
    else socket.once('close', () => this.close())
    return this
  }

  /** Counts the bytes of a socket that carries HTTP/1 requests of this connection. */
  addHttpSocket(socket: CountingSocket & Tracked): void {
    socket[CONNECTION] = this
    this.#sockets ??= new Map()
    this.#sockets.set(socket, { read: 0, written: 0 })
    socket.once('close', () => {
      if (!this.#sockets?.has(socket)) return
      this.#settle(this.recordOf(undefined))
      this.#sockets.delete(socket)
    })
  }

  get hasLibrary(): boolean {
    return this.#library !== undefined
  }

  /** Only the first user agent counts, so that a connection cannot create records at will. */
  setLibrary(userAgent = ''): void {
    // The copy also lets go of the request's header block.
    this.#library ??= Buffer.from(userAgent.slice(0, LIBRARY_BYTES_MAX), 'latin1').toString()
  }

  /** Counts an HTTP request for the user that `identify` names next, or else for the last one. */
  countRequest(isWrite: boolean): void {
    if (this.#current !== undefined) this.#settleCalls(this.#current)
    this.calls++
    this.#pendingCalls++
    if (isWrite) this.#pendingWrites++
  }

  /** Names the user of the current call; undefined = the same as before. Returns its record. */
  identify(user: string | undefined): ClientRecord {
    const previous = this.#current
    const record = this.recordOf(user)
    if (this.#sockets === undefined) return record
    if (previous !== undefined && previous !== record) {
      this.#settleResponses(previous)
      // The one request at the first change of user cannot be told from the earlier ones.
      if (!this.#isShared) this.#settleRequests(previous)
      this.#isShared = true
    }
    this.#settleCalls(record)
    // Reading a socket's counter is slow, so a single user's bytes wait for `settle`.
    if (this.#isShared) this.#settleRequests(record)
    return record
  }

  /** Like `identify`, but attributes no traffic. */
  recordOf(user = this.#user): ClientRecord {
    if (this.#current !== undefined && user === this.#user) return this.#current
    this.#user = user
    this.#current = this.#records.get(user) ?? this.#addRecord(user)
    return this.#current
  }

  /** The clients that use this connection. Before its first call, that is an anonymous one. */
  get records(): Iterable<ClientRecord> {
    return this.#records.size > 0 ? this.#records.values() : [this.#findRecord('')]
  }

  /** Attributes the HTTP traffic so far. */
  settle(): void {
    if (this.#sockets === undefined) return
    if (this.#current !== undefined || this.#pendingCalls > 0)
      this.#settle(this.recordOf(undefined))
  }

  /** Calls that are still in flight are counted when they end. */
  close(): void {
    if (this.#isClosed) return
    this.#settle(this.recordOf(undefined))
    this.#isClosed = true
    this.#releaseRecords()
    this.#owner.onClosed(this)
  }

  #findRecord(name: string): ClientRecord {
    const user = name.slice(0, USER_LENGTH_MAX)
    const library = this.#library ?? ''
    const identity = { host: this.host, user, library, certificate: this.#certificate }
    return this.#owner.recordOf(identity, this.address)
  }

  #addRecord(user: string): ClientRecord {
    const record = this.#findRecord(user)
    if (this.#isClosed) return record
    this.#owner.retain(record)
    if (this.#records.size >= USERS_MAX) this.#releaseRecords()
    this.#records.set(user, record)
    return record
  }

  #releaseRecords(): void {
    for (const record of this.#records.values()) this.#owner.release(record)
    this.#records.clear()
  }

  #settle(record: ClientRecord): void {
    this.#settleCalls(record)
    this.#settleRequests(record)
    this.#settleResponses(record)
  }

  #settleCalls(record: ClientRecord): void {
    record.calls += this.#pendingCalls
    record.writes += this.#pendingWrites
    this.#pendingCalls = 0
    this.#pendingWrites = 0
  }

  #settleRequests(record: ClientRecord): void {
    for (const [{ bytesRead }, counted] of this.#sockets ?? []) {
      record.writtenBytes += bytesRead - counted.read
      counted.read = bytesRead
    }
  }

  #settleResponses(record: ClientRecord): void {
    for (const [{ bytesWritten }, counted] of this.#sockets ?? []) {
      // A socket's counter includes its queue, which is dropped if the socket is destroyed.
      if (!(bytesWritten > counted.written)) continue
      record.readBytes += bytesWritten - counted.written
      counted.written = bytesWritten
    }
  }
}
