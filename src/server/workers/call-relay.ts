import type { Duplex } from 'node:stream'
import type { Part } from '../../base/bytes/buffer-pool.js'
import { errors } from '../../base/errors.js'
import { invariant } from '../../base/invariant.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { Http2Call } from '../../net/grpc/http2-call.js'
import type { GrpcStatus, RequestListener, RpcFailure, RpcMethod } from '../../ports/rpc.js'
import type { Codec } from '../../wire/codec.js'
import { PADDED_BYTES_MIN } from '../../wire/padded-buffer.js'
import type { Reader } from '../../wire/reader.js'
import type { Writer } from '../../wire/writer.js'
import { CallerIds } from './caller-ids.js'
import { BODY_MEMORY, FRAME_HEADER_BYTES, type FrameHeader } from './frame-header.js'
import { HAS_DEADLINE, sharedClockOffsetMs, TO_MAIN, TO_WORKER } from './frame-kinds.js'
import type { FrameLink } from './frame-link.js'
import { RelayedChunks } from './relayed-chunks.js'
import { receiveResponses } from './stream-responses.js'

/** Request bytes that may wait for the main thread. Beyond it, new calls are rejected. */
export const WAITING_BYTES_MAX = 64 << 20
/** Larger responses are sent without being copied. */
const COPIED_BYTES_MAX = 4096

const TOO_MANY: RpcFailure = {
  status: errors.TOO_MANY_REQUESTS.grpc as GrpcStatus,
  message: errors.TOO_MANY_REQUESTS.message,
}

/** What a worker needs to know about a method. */
export type RelayedMethod = Pick<RpcMethod, 'path' | 'kind' | 'isUnbounded'>

/** A pass-through codec. The main thread encodes and decodes the messages. */
const BYTES = {
  name: 'bytes',
  fields: {},
  create: () => new Uint8Array(0),
  read: (reader: Reader, end: number) => {
    const bytes = reader.bytesIn.subarray(reader.position, end)
    reader.position = end
    return bytes
  },
  write: (message: Uint8Array, writer: Writer) => writer.raw(message),
  encode: (message: Uint8Array) => message,
  decode: (bytes: Uint8Array) => bytes,
} as unknown as Codec<unknown, unknown>

/** The parts of a `REPLY`: its body, or else its payload unless that is small. */
function partsOf(response: unknown): readonly Part[] | undefined {
  if (Array.isArray(response)) return response
  return (response as Uint8Array).length > COPIED_BYTES_MAX ? [response as Uint8Array] : undefined
}

/** Such a request spans HTTP/2 frames, so it has a buffer of its own, which never changes. */
const isLarge = (request: Uint8Array): boolean => request.length >= PADDED_BYTES_MIN

/** A call that was passed to the main thread. It keeps its slot until the main thread ends it. */
interface RelayedCall {
  readonly call: Http2Call
  chunks: RelayedChunks | undefined
}

/** A call with one request that waits for space in the ring. */
interface QueuedCall {
  readonly tag: number
  readonly call: Http2Call
  readonly request: Uint8Array
}

/** The methods of a worker thread's gRPC server. Each relays its calls to the main thread. */
export class CallRelay {
  readonly methods: readonly RpcMethod[]
  readonly #link: FrameLink
  readonly #budget: MemoryBudget | undefined
  readonly #callers: CallerIds
  readonly #calls: (RelayedCall | undefined)[] = []
  readonly #free: number[] = []
  /** Oldest first. Unlike bytes in the link, a call here can be dropped when it is cancelled. */
  readonly #queued = new Set<QueuedCall>()
  #queuedBytes = 0
  readonly #clockOffsetMs = sharedClockOffsetMs()
  readonly #waitingBytesMax: number
  readonly #send = (slot: number, parts: readonly Part[], needsSync: boolean): void => {
    this.#at(slot).call.sendEncoded(parts)
    if (needsSync) this.#sync(slot)
  }

  constructor(
    link: FrameLink,
    methods: readonly RelayedMethod[],
    waitingBytesMax = WAITING_BYTES_MAX,
    budget?: MemoryBudget,
  ) {
    this.#budget = budget
    this.#waitingBytesMax = waitingBytesMax
    this.#link = link
    this.#callers = new CallerIds(link)
    this.methods = methods.map((method, tag) => this.#methodOf(method, tag))
    link.onDrain(() => this.#sendQueued())
  }

  /** Drops the callers of a closed connection. */
  onConnectionClosed(socket: Duplex): void {
    this.#callers.release(socket)
  }

  /** Handles a call frame. Returns false for any other kind. */
  onFrame(header: FrameHeader, bytes: Uint8Array, start: number, end: number): boolean {
    switch (header.kind) {
      case TO_WORKER.REPLY:
        this.#release(header.id).call.reply(header.body ?? bytes.subarray(start, end))
        return true
      case TO_WORKER.SEND:
        receiveResponses(header, bytes.subarray(start, end), this.#send)
        return true
      case TO_WORKER.END: {
        const { call, chunks } = this.#release(header.id)
        if (chunks === undefined) call.end()
        else chunks.end(undefined)
        return true
      }
      case TO_WORKER.FAIL: {
        const { call, chunks } = this.#release(header.id)
        const message = Buffer.from(bytes.subarray(start, end)).toString()
        const failure: RpcFailure = { status: header.tag as GrpcStatus, message }
        if (chunks === undefined) call.fail(failure)
        else chunks.end(failure)
        return true
      }
      case TO_WORKER.SYNC:
        this.#sync(header.id)
        return true
      case TO_WORKER.CHUNKED_REPLY: {
        const relayed = this.#at(header.id)
        const { id, number: length } = header
        relayed.chunks = new RelayedChunks(length, this.#budget, () => this.#cancel(relayed, id))
        relayed.call.reply(relayed.chunks)
        return true
      }
      case TO_WORKER.CHUNK:
        this.#at(header.id).chunks?.add(header.body ?? [])
        return true
      default:
        return false
    }
  }

  #methodOf({ path, kind, isUnbounded }: RelayedMethod, tag: number): RpcMethod {
    const codecs = { path, isUnbounded, request: BYTES, response: BYTES }
    if (kind === 'client-stream' || kind === 'bidi-stream') {
      return { ...codecs, kind, handle: (call) => this.#open(tag, call as Http2Call) }
    }
    if (kind === 'server-stream') {
      const handle = (request: unknown, call: unknown): void =>
        this.#call(tag, call as Http2Call, request as Uint8Array)
      return { ...codecs, kind, handle }
    }
    return {
      ...codecs,
      kind,
      inParts: partsOf,
      inChunks: (response) => (response instanceof RelayedChunks ? response : undefined),
      handle: (_request, call, bytes) => this.#call(tag, call as unknown as Http2Call, bytes),
    }
  }

  #call(tag: number, call: Http2Call, request: Uint8Array): void {
    if (this.#link.waitingBytes === 0 && this.#queued.size === 0)
      this.#begin(TO_MAIN.CALL, tag, call, request)
    else if (this.#isFull) call.fail(TOO_MANY)
    else {
      const queued = { tag, call, request: isLarge(request) ? request : new Uint8Array(request) }
      this.#queued.add(queued)
      this.#queuedBytes += FRAME_HEADER_BYTES + request.length
      call.onCancel(() => this.#dequeue(queued))
      this.#sendQueued()
    }
  }

  #sendQueued(): void {
    if (this.#queued.size === 0) return
    for (const queued of this.#queued) {
      if (this.#link.waitingBytes > 0) return
      this.#dequeue(queued)
      this.#begin(TO_MAIN.CALL, queued.tag, queued.call, queued.request)
    }
  }

  #dequeue(queued: QueuedCall): void {
    if (this.#queued.delete(queued)) this.#queuedBytes -= FRAME_HEADER_BYTES + queued.request.length
  }

  get #isFull(): boolean {
    return this.#link.waitingBytes + this.#queuedBytes > this.#waitingBytesMax
  }

  #open(tag: number, call: Http2Call): RequestListener<unknown> {
    if (this.#isFull) {
      call.fail(TOO_MANY)
      return { onRequest: () => undefined, onRequestsEnd: () => undefined }
    }
    const slot = this.#begin(TO_MAIN.OPEN, tag, call, undefined)
    const relayed = this.#at(slot)
    const isOpen = (): boolean => this.#calls[slot] === relayed
    return {
      onRequest: (request) => {
        if (!isOpen()) return
        if (!this.#isFull) {
          this.#link.send(TO_MAIN.REQUEST, slot, request as Uint8Array)
          return
        }
        this.#cancel(relayed, slot)
        call.fail(TOO_MANY)
      },
      onRequestsEnd: () => {
        if (isOpen()) this.#link.send(TO_MAIN.REQUESTS_END, slot)
      },
    }
  }

  /** Passes a call to the main thread and returns its slot. */
  #begin(kind: number, tag: number, call: Http2Call, request: Uint8Array | undefined): number {
    const link = this.#link
    const caller = this.#callers.of(call)
    const slot = this.#free.pop() ?? this.#calls.length
    const relayed: RelayedCall = { call, chunks: undefined }
    this.#calls[slot] = relayed
    call.onCancel(() => this.#cancel(relayed, slot))
    const hasDeadline = call.deadlineMs !== Number.POSITIVE_INFINITY
    const hasBody = request !== undefined && isLarge(request)
    if (hasBody) link.attach([request], BODY_MEMORY.OWNED)
    const writer = link.begin(kind, tag, slot, caller, hasDeadline ? HAS_DEADLINE : 0)
    if (hasDeadline) {
      writer.reserve(8)
      const { buffer, byteOffset } = writer.buffer
      const view = new DataView(buffer, byteOffset + writer.position, 8)
      view.setFloat64(0, call.deadlineMs + this.#clockOffsetMs)
      writer.position += 8
    }
    if (request !== undefined && !hasBody) writer.raw(request)
    link.end()
    return slot
  }

  /** Reports a cancellation. The slot stays in use until the main thread ends the call. */
  #cancel(relayed: RelayedCall, slot: number): void {
    if (this.#calls[slot] === relayed) this.#link.send(TO_MAIN.CANCEL, slot)
  }

  /** Acknowledges `SYNC` once the call's send queue is within its limit. */
  #sync(slot: number): void {
    const relayed = this.#at(slot)
    const { call, chunks } = relayed
    const acknowledge = (): void => {
      if (this.#calls[slot] === relayed) this.#link.send(TO_MAIN.SYNCED, slot)
    }
    if (chunks !== undefined) chunks.whenRead(acknowledge)
    else if (call.canSendMore()) acknowledge()
    else call.onDrain(acknowledge)
  }

  #at(slot: number): RelayedCall {
    const relayed = this.#calls[slot]
    invariant(relayed !== undefined, 'the main thread refers only to open calls', () => `${slot}`)
    return relayed
  }

  /** Frees the slot of a call that the main thread has ended. */
  #release(slot: number): RelayedCall {
    const relayed = this.#at(slot)
    this.#calls[slot] = undefined
    this.#free.push(slot)
    return relayed
  }
}
