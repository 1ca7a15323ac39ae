import { loadOf } from '../../base/client-traffic.js'
import type {
  Client,
  ClientsResponse,
  ThrottleRequest,
  ThrottleResponse,
} from '../../wire/overviewpb.js'
import {
  ClientConnection,
  type ConnectionOrigin,
  type ConnectionOwner,
} from './client-connection.js'
import { type ClientIdentity, ClientRecord } from './client-record.js'
import { ClientThrottles } from './client-throttles.js'

/** Rates cover one to two of these intervals, ms. */
export const CLIENT_SAMPLE_INTERVAL_MS = 5000
/** Disconnected clients that are remembered. The one that left first is evicted. */
export const DISCONNECTED_CLIENTS_MAX = 4096
/** Clients in one list. */
export const LISTED_CLIENTS_MAX = 10_000

/** The open connections of one client. */
interface Presence {
  count: number
  readonly oldest: ClientConnection
  busiest: ClientConnection
}

/**
 * The clients of a member: all that are connected, and those that have disconnected most recently.
 * The memory of the former is proportional to their connections and streams, which have limits.
 */
export class ClientTable implements ConnectionOwner {
  readonly throttles: ClientThrottles
  readonly #nowMs: () => number
  readonly #records = new Map<string, ClientRecord>()
  /** Both are ordered from the oldest to the newest. */
  readonly #disconnected = new Set<ClientRecord>()
  readonly #connections = new Set<ClientConnection>()
  /** Every client that was seen after this time has a record. */
  #completeSinceMs: number
  #evictedCount = 0
  /** The times of the last two samples. */
  #olderMs: number
  #newerMs: number

  /** `nowMs` is a monotonic clock. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
    this.throttles = new ClientThrottles(nowMs)
    this.#completeSinceMs = nowMs()
    this.#olderMs = this.#completeSinceMs
    this.#newerMs = this.#completeSinceMs
  }

  /** Adds a connection, which the caller must close. */
  connect(origin: ConnectionOrigin): ClientConnection {
    const connection = new ClientConnection(this, origin, this.#nowMs())
    this.#connections.add(connection)
    return connection
  }

  /** Call this every `CLIENT_SAMPLE_INTERVAL_MS`. Linear in the connections and the clients. */
  sample(): void {
    for (const connection of this.#connections) connection.settle()
    for (const record of this.#records.values()) record.sample()
    this.#olderMs = this.#newerMs
    this.#newerMs = this.#nowMs()
  }

  /** The busiest clients first, then the most recent. `limit` 0 selects the maximum. */
  list(limit: number): ClientsResponse {
    const presences = this.#presences()
    const nowMs = this.#nowMs()
    const all = Array.from(this.#records.values(), (record) => {
      const traffic = record.recentTraffic
      const isPresent = record.references > 0 || presences.has(record)
      const goneMs = isPresent ? 0 : Math.ceil(nowMs - record.lastSeenMs)
      return { record, traffic, load: loadOf(traffic), goneMs }
    }).sort((one, other) => other.load - one.load || one.goneMs - other.goneMs)
    const omitted = all.splice(Math.min(limit || LISTED_CLIENTS_MAX, LISTED_CLIENTS_MAX))
    const clients = all.map(({ record, traffic, goneMs }): Client => {
      const presence = presences.get(record)
      // Spreading these objects would take several times as long as all the rest.
      const { host, user, library, certificate } = record.identity
      const { calls, writes, readBytes, writtenBytes } = traffic
      return {
        host,
        user,
        library,
        certificate,
        calls,
        writes,
        readBytes,
        writtenBytes,
        address: presence?.busiest.address ?? record.lastAddress,
        connections: presence?.count ?? 0,
        ageMs: Math.floor(nowMs - (presence?.oldest.openedMs ?? nowMs)),
        goneMs,
        watches: record.watches,
        keepAliveStreams: record.keepAliveStreams,
      }
    })
    const rememberedMs = Math.floor(nowMs - this.#completeSinceMs)
    return {
      outcome: 'ANSWERED',
      clients,
      windowMs: Math.ceil(nowMs - this.#olderMs),
      completeMs: omitted.reduce((least, { goneMs }) => Math.min(least, goneMs), rememberedMs),
      dropped: this.#evictedCount + omitted.length,
      throttles: this.throttles.list(),
    }
  }

  /** Sets or lifts a throttle. Undefined if there are too many. Linear in the clients. */
  throttle(request: ThrottleRequest): ThrottleResponse | undefined {
    const { throttles } = this
    const seen = Array.from(this.#records.values(), ({ identity }) => identity)
    const matched = (request.durationMs === 0 ? throttles.list() : seen).some(({ user, host }) =>
      request.user === '' ? host === request.host : user === request.user,
    )
    if (!throttles.set(request)) return undefined
    return { outcome: 'ANSWERED', throttles: throttles.list(), matched }
  }

  // Called by connections and records.

  recordOf(identity: ClientIdentity, address: string): ClientRecord {
    const { host, user, library, certificate } = identity
    const key = JSON.stringify([host, user, library, certificate?.serial, certificate?.issuerKeys])
    const record = this.#records.get(key) ?? new ClientRecord(key, identity, this)
    this.#records.set(key, record)
    record.lastAddress = address
    if (record.references === 0) this.#markDisconnected(record)
    return record
  }

  retain(record: ClientRecord): void {
    if (record.references++ === 0) this.#disconnected.delete(record)
  }

  release(record: ClientRecord): void {
    if (--record.references > 0) return
    // A call of a closed connection may have outlived its record.
    if (this.#records.get(record.key) === record) this.#markDisconnected(record)
    this.#evict()
  }

  onClosed(connection: ClientConnection): void {
    this.#connections.delete(connection)
  }

  #markDisconnected(record: ClientRecord): void {
    record.lastSeenMs = this.#nowMs()
    this.#disconnected.delete(record)
    this.#disconnected.add(record)
  }

  #evict(): void {
    for (const oldest of this.#disconnected) {
      if (this.#disconnected.size <= DISCONNECTED_CLIENTS_MAX) return
      this.#disconnected.delete(oldest)
      this.#records.delete(oldest.key)
      this.#completeSinceMs = oldest.lastSeenMs
      this.#evictedCount++
    }
  }

  #presences(): ReadonlyMap<ClientRecord, Presence> {
    const presences = new Map<ClientRecord, Presence>()
    for (const connection of this.#connections) connection.settle()
    for (const connection of this.#connections) {
      for (const record of connection.records) {
        const known = presences.get(record) ?? { count: 0, oldest: connection, busiest: connection }
        known.count++
        if (connection.calls > known.busiest.calls) known.busiest = connection
        presences.set(record, known)
      }
    }
    return presences
  }
}
