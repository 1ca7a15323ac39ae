import { bytesOf, type Part, POOLED_BYTES_MIN, releaseParts } from '../../base/bytes/buffer-pool.js'
import { outOfMemory } from '../../net/grpc/call-failures.js'
import type { CallHost } from '../../net/grpc/call-host.js'
import { CONGESTED_REQUESTS_MAX, ServerCall } from '../../net/grpc/server-call.js'
import type { ChunkedResponse, PeerCertificate, RpcFailure, RpcMethod } from '../../ports/rpc.js'
import { BODY_MEMORY } from './frame-header.js'
import { TO_WORKER } from './frame-kinds.js'
import { type FrameLink, lengthOf } from './frame-link.js'
import { sendResponse } from './stream-responses.js'
import type { WorkerCaller } from './worker-caller.js'

/** With more unacknowledged response bytes than this, a call sends `SYNC` to its worker. */
const SYNC_BYTES = 65_536
/** The largest length that fits a frame header. The worker's own send limit is lower. */
const LENGTH_MAX = 0xffff_ffff

const utf8 = new TextEncoder()

/** What the calls of one worker thread share. */
export interface WorkerCallHost extends CallHost {
  readonly link: FrameLink
  /** The call in this slot has finished. */
  release(slot: number): void
}

/**
 * The main thread's side of a call that a worker thread relays. The worker enforces the deadline
 * and the size limits, records the metrics, and reports when the call is cancelled.
 */
export class WorkerCall extends ServerCall {
  protected declare readonly host: WorkerCallHost
  readonly #caller: WorkerCaller
  readonly #slot: number
  /** Response bytes that the worker has not acknowledged with `SYNCED`. */
  #unacknowledgedBytes = 0
  /** How many of those bytes the `SYNC` in flight covers; 0 if there is none. */
  #syncingBytes = 0
  /** Requests received while the call was congested, since the last `SYNCED`. */
  #congestedRequests = 0
  /** A `REPLY` frame was sent, which implies status OK. */
  #hasReplied = false

  constructor(
    host: WorkerCallHost,
    method: RpcMethod,
    caller: WorkerCaller,
    slot: number,
    deadlineMs: number,
  ) {
    super(host, method, 0, deadlineMs, caller.connection)
    this.#caller = caller
    this.#slot = slot
  }

  metadata(key: string): string | undefined {
    return this.#caller.metadata(key)
  }

  get remoteAddress(): string {
    return this.#caller.address
  }

  get peerCertificate(): PeerCertificate | undefined {
    return this.#caller.certificate
  }

  /** 0 while no `SYNC` is in flight, because little can be queued then. */
  get queuedBytes(): number {
    return this.#syncingBytes === 0 ? 0 : this.#unacknowledgedBytes
  }

  /** The worker has sent the responses before the `SYNC`, or has queued them within its limit. */
  onSynced(): void {
    this.#unacknowledgedBytes -= this.#syncingBytes
    this.#syncingBytes = 0
    this.#congestedRequests = 0
    this.onWritable()
  }

  /** The worker may have passed on thousands of requests before it saw their responses pile up. */
  override onRequest(bytes: Uint8Array, start: number, end: number): void {
    this.meter?.addRequestBytes(end - start)
    super.onRequest(bytes, start, end)
    if (!this.isCongested) return
    if (++this.#congestedRequests <= CONGESTED_REQUESTS_MAX || !this.isOutputExhausted) return
    this.host.memory?.budget.recordRejection('output')
    this.abort(outOfMemory('output'))
  }

  protected override writeReply(response: unknown): void {
    const parts = this.partsOf(response)
    const { link } = this.host
    const isLarge = parts !== undefined && lengthOf(parts) >= POOLED_BYTES_MIN
    if (isLarge) link.attach(parts, BODY_MEMORY.POOLED)
    const writer = link.begin(TO_WORKER.REPLY, 0, this.#slot)
    const start = writer.position
    if (parts === undefined) {
      try {
        this.method.response.write(response, writer)
      } catch (error) {
        link.abort()
        this.failWithError(error)
        return
      }
    } else if (!isLarge) {
      for (const part of parts) writer.raw(bytesOf(part))
      releaseParts(parts)
    }
    this.meter?.addResponseBytes(isLarge ? lengthOf(parts) : writer.position - start)
    link.end()
    this.#hasReplied = true
  }

  protected writeEncoded(parts: readonly Part[]): void {
    sendResponse(this.host.link, this.#slot, parts, this.#countSent(parts))
  }

  protected writeChunkedReply(chunks: ChunkedResponse): void {
    const { link } = this.host
    link.send(TO_WORKER.CHUNKED_REPLY, this.#slot, undefined, Math.min(chunks.length, LENGTH_MAX))
    this.streamChunks(chunks, (parts) => {
      link.attach(parts, BODY_MEMORY.POOLED)
      link.send(TO_WORKER.CHUNK, this.#slot)
      if (this.#countSent(parts)) link.send(TO_WORKER.SYNC, this.#slot)
    })
  }

  protected writeStatus(failure: RpcFailure | undefined): void {
    const { link } = this.host
    if (failure !== undefined) {
      link.send(TO_WORKER.FAIL, this.#slot, utf8.encode(failure.message), 0, failure.status)
    } else if (!this.#hasReplied) link.send(TO_WORKER.END, this.#slot)
    this.host.release(this.#slot)
  }

  /** Returns whether a `SYNC` must follow these parts. At most one is in flight. */
  #countSent(parts: readonly Part[]): boolean {
    const bytes = lengthOf(parts)
    this.meter?.addResponseBytes(bytes)
    this.#unacknowledgedBytes += bytes
    if (this.#unacknowledgedBytes <= SYNC_BYTES || this.#syncingBytes > 0) return false
    this.#syncingBytes = this.#unacknowledgedBytes
    return true
  }
}
