import type { CallAttribution, CallContext, OpenStream } from '../../ports/rpc.js'
import type { ClientConnection } from './client-connection.js'
import type { ClientRecord } from './client-record.js'
import type { ThrottledCall } from './client-throttles.js'

/** Counts one gRPC or gateway call for its client. Each request of a stream counts as a call. */
export class CallMeter implements CallAttribution {
  readonly #connection: ClientConnection
  readonly #call: Pick<CallContext, 'metadata'>
  #user: string | undefined
  #record: ClientRecord | undefined
  #isWrite = false
  #requestBytes = 0
  #isCounted = false
  #isFinished = false
  #stream: OpenStream | undefined

  constructor(connection: ClientConnection, call: Pick<CallContext, 'metadata'>) {
    this.#connection = connection
    this.#call = call
  }

  identify(user: string, isWrite: boolean): void {
    this.#user = user
    this.#isWrite = isWrite
    // An anonymous call may be a login, which belongs to its user if it succeeds.
    this.#record = user === '' ? undefined : this.#findRecord()
  }

  addStream(stream: OpenStream): void {
    if (this.#isFinished) return
    this.#stream = stream
    this.#client.addStream(stream)
  }

  get hasThrottles(): boolean {
    return this.#connection.throttles.count > 0
  }

  get isThrottled(): boolean {
    const connection = this.#connection
    return connection.throttles.find(connection.host, this.#user ?? '') !== undefined
  }

  waitForThrottle(call: Omit<ThrottledCall, 'connection' | 'user'>): void {
    const connection = this.#connection
    connection.throttles.wait({ ...call, connection, user: this.#user ?? '' })
  }

  addRequestBytes(bytes: number): void {
    this.#requestBytes += bytes
  }

  addResponseBytes(bytes: number): void {
    this.#client.readBytes += bytes
  }

  /** Counts a request that has been handled. */
  count(): void {
    const record = this.#client
    this.#isCounted = true
    this.#connection.calls++
    record.calls++
    if (this.#isWrite) record.writes++
    record.writtenBytes += this.#requestBytes
    this.#requestBytes = 0
  }

  finish(): void {
    this.#isFinished = true
    if (!this.#isCounted) this.count()
    if (this.#stream !== undefined) this.#client.removeStream(this.#stream)
  }

  get #client(): ClientRecord {
    this.#record ??= this.#findRecord()
    return this.#record
  }

  #findRecord(): ClientRecord {
    const connection = this.#connection
    if (!connection.hasLibrary) connection.setLibrary(this.#call.metadata('user-agent'))
    return connection.identify(this.#user)
  }
}
