import type { Duplex } from 'node:stream'
import { errors } from '../../base/errors.js'
import { invariant } from '../../base/invariant.js'
import type { Http2Call } from '../../net/grpc/call.js'
import { DEFAULT_GRPC_LIMITS } from '../../net/grpc/grpc-limits.js'
import type { GrpcStatus, RequestListener, RpcFailure, RpcMethod } from '../../ports/rpc.js'
import type { Codec } from '../../wire/codec.js'
import type { Reader } from '../../wire/reader.js'
import type { Writer } from '../../wire/writer.js'
import { CallerNumbers } from './caller-numbers.js'
import { HAS_DEADLINE, sharedClockOffsetMs, TO_MEMBER, TO_THREAD } from './frame-kinds.js'
import { FRAME_HEAD_BYTES, type FrameHead, type FrameLink } from './frame-link.js'
import { RelayedPieces } from './relayed-pieces.js'

/** Requests that the member has not taken, bytes; beyond it new calls are refused. */
export const WAITING_BYTES_MAX = 64 << 20
/** Larger responses are sent without being copied. */
const COPIED_BYTES_MAX = 4096

const TOO_MANY: RpcFailure = {
  status: errors.TOO_MANY_REQUESTS.grpc as GrpcStatus,
  message: errors.TOO_MANY_REQUESTS.message,
}

/** A method as the thread knows it. */
export type RelayedMethod = Pick<RpcMethod, 'path' | 'kind'>

/** Messages as bytes: the member encodes and decodes them. */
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

/** A call that the member has; the thread keeps its slot until the member ends it. */
interface RelayedCall {
  readonly call: Http2Call
  pieces: RelayedPieces | undefined
}

/** A call with one request that waits for space in the ring. */
interface QueuedCall {
  readonly tag: number
  readonly call: Http2Call
  readonly request: Uint8Array
}

/** The methods of a thread's gRPC server: each hands its calls to the member. */
export class CallRelay {
  readonly methods: readonly RpcMethod[]
  readonly #link: FrameLink
  readonly #callers: CallerNumbers
  readonly #calls: (RelayedCall | undefined)[] = []
  readonly #free: number[] = []
  /** Oldest first. Unlike bytes in the link, a call here can be dropped when it is cancelled. */
  readonly #queued = new Set<QueuedCall>()
  #queuedBytes = 0
  readonly #clockOffsetMs = sharedClockOffsetMs()

  constructor(link: FrameLink, methods: readonly RelayedMethod[]) {
    this.#link = link
    this.#callers = new CallerNumbers(link)
    this.methods = methods.map(({ path, kind }, tag) => this.#methodOf(path, kind, tag))
    link.onDrain(() => this.#sendQueued())
  }

  /** The connection is closed. */
  forget(socket: Duplex): void {
    this.#callers.forget(socket)
  }

  /** Takes a frame that is about calls; false = it is about something else. */
  onFrame(head: FrameHead, bytes: Uint8Array, start: number, end: number): boolean {
    switch (head.kind) {
      case TO_THREAD.REPLY:
        this.#take(head.id).call.reply(bytes.subarray(start, end))
        return true
      case TO_THREAD.SEND: {
        const contentEnd = start + head.number
        const parts = [bytes.subarray(start, contentEnd)]
        const view = new DataView(bytes.buffer, bytes.byteOffset)
        for (let at = contentEnd; at < end; at += 4) {
          this.#calls[view.getUint32(at, true)]?.call.sendEncoded(parts)
        }
        return true
      }
      case TO_THREAD.END: {
        const { call, pieces } = this.#take(head.id)
        if (pieces === undefined) call.end()
        else pieces.end(undefined)
        return true
      }
      case TO_THREAD.FAIL: {
        const { call, pieces } = this.#take(head.id)
        const message = Buffer.from(bytes.subarray(start, end)).toString()
        const failure: RpcFailure = { status: head.tag as GrpcStatus, message }
        if (pieces === undefined) call.fail(failure)
        else pieces.end(failure)
        return true
      }
      case TO_THREAD.SYNC:
        this.#sync(head.id)
        return true
      case TO_THREAD.PIECES: {
        const relayed = this.#at(head.id)
        relayed.pieces = new RelayedPieces(head.number, () => this.#cancel(relayed, head.id))
        relayed.call.reply(relayed.pieces)
        return true
      }
      case TO_THREAD.PIECE:
        this.#at(head.id).pieces?.add(bytes.subarray(start, end))
        return true
      default:
        return false
    }
  }

  #methodOf(path: string, kind: RpcMethod['kind'], tag: number): RpcMethod {
    const codecs = { path, request: BYTES, response: BYTES }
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
      inParts: (response) =>
        (response as Uint8Array).length > COPIED_BYTES_MAX ? [response as Uint8Array] : undefined,
      inPieces: (response) => (response instanceof RelayedPieces ? response : undefined),
      handle: (_request, call, bytes) => this.#call(tag, call as unknown as Http2Call, bytes),
    }
  }

  #call(tag: number, call: Http2Call, request: Uint8Array): void {
    if (this.#link.waitingBytes === 0 && this.#queued.size === 0)
      this.#begin(TO_MEMBER.CALL, tag, call, request)
    else if (this.#isFull) call.fail(TOO_MANY)
    else {
      const queued = { tag, call, request: new Uint8Array(request) }
      this.#queued.add(queued)
      this.#queuedBytes += FRAME_HEAD_BYTES + request.length
      call.onCancel(() => this.#dequeue(queued))
      this.#sendQueued()
    }
  }

  #sendQueued(): void {
    if (this.#queued.size === 0) return
    for (const queued of this.#queued) {
      if (this.#link.waitingBytes > 0) return
      this.#dequeue(queued)
      this.#begin(TO_MEMBER.CALL, queued.tag, queued.call, queued.request)
    }
  }

  #dequeue(queued: QueuedCall): void {
    if (this.#queued.delete(queued)) this.#queuedBytes -= FRAME_HEAD_BYTES + queued.request.length
  }

  get #isFull(): boolean {
    return this.#link.waitingBytes + this.#queuedBytes > WAITING_BYTES_MAX
  }

  #open(tag: number, call: Http2Call): RequestListener<unknown> {
    if (this.#isFull) {
      call.fail(TOO_MANY)
      return { onRequest: () => undefined, onRequestsEnd: () => undefined }
    }
    const slot = this.#begin(TO_MEMBER.OPEN, tag, call, undefined)
    const relayed = this.#at(slot)
    const isOpen = (): boolean => this.#calls[slot] === relayed
    return {
      onRequest: (request) => {
        if (!isOpen()) return
        if (!this.#isFull) {
          this.#link.send(TO_MEMBER.REQUEST, slot, request as Uint8Array)
          return
        }
        this.#cancel(relayed, slot)
        call.fail(TOO_MANY)
      },
      onRequestsEnd: () => {
        if (isOpen()) this.#link.send(TO_MEMBER.REQUESTS_END, slot)
      },
    }
  }

  /** Hands a call to the member and returns its slot. */
  #begin(kind: number, tag: number, call: Http2Call, request: Uint8Array | undefined): number {
    const link = this.#link
    const caller = this.#callers.of(call)
    const slot = this.#free.pop() ?? this.#calls.length
    const relayed: RelayedCall = { call, pieces: undefined }
    this.#calls[slot] = relayed
    call.onCancel(() => this.#cancel(relayed, slot))
    const hasDeadline = call.deadlineMs !== Number.POSITIVE_INFINITY
    const writer = link.begin(kind, tag, slot, caller, hasDeadline ? HAS_DEADLINE : 0)
    if (hasDeadline) {
      writer.reserve(8)
      const { buffer, byteOffset } = writer.buffer
      const view = new DataView(buffer, byteOffset + writer.position, 8)
      view.setFloat64(0, call.deadlineMs + this.#clockOffsetMs)
      writer.position += 8
    }
    if (request !== undefined) writer.raw(request)
    link.end()
    return slot
  }

  /** The client wants no more; the slot stays taken until the member says so, too. */
  #cancel(relayed: RelayedCall, slot: number): void {
    if (this.#calls[slot] === relayed) this.#link.send(TO_MEMBER.CANCEL, slot)
  }

  /** The member asks whether the client reads: it does when no more than allowed waits for it. */
  #sync(slot: number): void {
    const relayed = this.#at(slot)
    const { call, pieces } = relayed
    const answer = (): void => {
      if (this.#calls[slot] === relayed) this.#link.send(TO_MEMBER.SYNCED, slot)
    }
    if (pieces !== undefined) pieces.whenRead(answer)
    else if (call.queuedBytes <= DEFAULT_GRPC_LIMITS.sendQueueBytesMax) answer()
    else call.onDrain(answer)
  }

  #at(slot: number): RelayedCall {
    const relayed = this.#calls[slot]
    invariant(relayed !== undefined, 'the member speaks of calls that it has', () => `${slot}`)
    return relayed
  }

  /** The member ended the call. */
  #take(slot: number): RelayedCall {
    const relayed = this.#at(slot)
    this.#calls[slot] = undefined
    this.#free.push(slot)
    return relayed
  }
}
