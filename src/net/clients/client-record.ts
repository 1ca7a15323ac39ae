import type { ClientTraffic } from '../../base/client-traffic.js'
import type { OpenStream } from '../../ports/rpc.js'
import type { ClientCertificate } from '../../wire/overviewpb.js'

/** What tells one client from another. Its connections, open or closed, share one record. */
export interface ClientIdentity {
  readonly host: string
  /** '' = anonymous. */
  readonly user: string
  readonly library: string
  readonly certificate: ClientCertificate | undefined
}

/** Keeps a record from being evicted while it has a connection or a stream. */
export interface RecordOwner {
  retain(record: ClientRecord): void
  release(record: ClientRecord): void
}

const NO_TRAFFIC: ClientTraffic = { calls: 0, writes: 0, readBytes: 0, writtenBytes: 0 }

/** The traffic and the open streams of one client. The counters only grow. */
export class ClientRecord {
  readonly key: string
  readonly identity: ClientIdentity
  calls = 0
  writes = 0
  readBytes = 0
  writtenBytes = 0
  keepAliveStreams = 0
  /** Open connections and streams. Only the owner changes this field and the next two. */
  references = 0
  /** The end of the last connection, monotonic ms. */
  lastSeenMs = 0
  lastAddress = ''
  readonly #owner: RecordOwner
  #watchStreams: Set<Exclude<OpenStream, string>> | undefined
  /** The counters at the last two samples. */
  #older = NO_TRAFFIC
  #newer = NO_TRAFFIC

  constructor(key: string, identity: ClientIdentity, owner: RecordOwner) {
    this.key = key
    this.identity = identity
    this.#owner = owner
  }

  /** Counts a stream until `removeStream`. */
  addStream(stream: OpenStream): void {
    this.#owner.retain(this)
    if (stream === 'keep-alive') this.keepAliveStreams++
    else {
      this.#watchStreams ??= new Set()
      this.#watchStreams.add(stream)
    }
  }

  removeStream(stream: OpenStream): void {
    if (stream === 'keep-alive') this.keepAliveStreams--
    else this.#watchStreams?.delete(stream)
    this.#owner.release(this)
  }

  /** Linear in the watch streams. */
  get watches(): number {
    let count = 0
    for (const { watcherCount } of this.#watchStreams ?? []) count += watcherCount
    return count
  }

  /** The traffic since the sample before the last. */
  get recentTraffic(): ClientTraffic {
    const older = this.#older
    return {
      calls: this.calls - older.calls,
      writes: this.writes - older.writes,
      readBytes: this.readBytes - older.readBytes,
      writtenBytes: this.writtenBytes - older.writtenBytes,
    }
  }

  sample(): void {
    const { calls, writes, readBytes, writtenBytes } = this
    const newer = this.#newer
    this.#older = newer
    const hasChanged =
      calls !== newer.calls || readBytes !== newer.readBytes || writtenBytes !== newer.writtenBytes
    if (hasChanged) this.#newer = { calls, writes, readBytes, writtenBytes }
  }
}
