import { unpooled } from '../../base/bytes/buffer-pool.js'
import { invariant } from '../../base/invariant.js'
import { CANCELLED } from '../../net/grpc/call-failures.js'
import type { CallMemory } from '../../net/grpc/call-memory.js'
import { DEFAULT_GRPC_LIMITS } from '../../net/grpc/limits.js'
import type { RpcMethod } from '../../ports/rpc.js'
import type { FrameHeader } from './frame-header.js'
import { type CallerIdentity, HAS_DEADLINE, sharedClockOffsetMs, TO_MAIN } from './frame-kinds.js'
import type { FrameLink } from './frame-link.js'
import type { ThreadConnections } from './thread-connections.js'
import { WorkerCall, type WorkerCallHost } from './worker-call.js'
import { WorkerCaller } from './worker-caller.js'

const DEADLINE_BYTES = 8

/** Runs on the main thread, and dispatches the calls of one worker thread to their handlers. */
export class CallDispatcher implements WorkerCallHost {
  readonly limits = DEFAULT_GRPC_LIMITS
  // The worker thread records the metrics and enforces the deadlines.
  readonly observer = undefined
  readonly deadlines = undefined
  readonly nowMs = (): number => performance.now()
  readonly link: FrameLink
  readonly memory: CallMemory | undefined
  readonly onError: (error: unknown) => void
  readonly #methods: readonly RpcMethod[]
  readonly #connections: ThreadConnections | undefined
  readonly #callers: (WorkerCaller | undefined)[] = []
  readonly #calls: (WorkerCall | undefined)[] = []
  readonly #clockOffsetMs = sharedClockOffsetMs()

  constructor(
    options: Readonly<{
      link: FrameLink
      /** In the same order as on the worker, because frames identify a method by its index. */
      methods: readonly RpcMethod[]
      memory?: CallMemory | undefined
      /** Default: the calls are not counted for their clients. */
      connections?: ThreadConnections
      onError: (error: unknown) => void
    }>,
  ) {
    this.link = options.link
    this.memory = options.memory
    this.#methods = options.methods
    this.#connections = options.connections
    this.onError = options.onError
  }

  /** Handles a call frame. Returns false for any other kind. */
  onFrame(header: FrameHeader, bytes: Uint8Array, start: number, end: number): boolean {
    const { kind, id } = header
    switch (kind) {
      case TO_MAIN.CALL: {
        const from = header.flags === HAS_DEADLINE ? start + DEADLINE_BYTES : start
        const call = this.#begin(header, bytes, start)
        const body = header.body?.[0]
        if (body === undefined) call.onRequest(bytes, from, end)
        else call.onRequest(unpooled(body), 0, body.length)
        return true
      }
      case TO_MAIN.OPEN:
        this.#begin(header, bytes, start)
        return true
      case TO_MAIN.REQUEST:
        this.#calls[id]?.onRequest(bytes, start, end)
        return true
      case TO_MAIN.REQUESTS_END:
        this.#calls[id]?.onHalfClose()
        return true
      case TO_MAIN.CANCEL:
        this.#calls[id]?.abort(CANCELLED)
        return true
      case TO_MAIN.SYNCED:
        this.#calls[id]?.onSynced()
        return true
      case TO_MAIN.CALLER: {
        const json = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString()
        const caller = JSON.parse(json) as CallerIdentity
        this.#callers[id] = new WorkerCaller(caller, this.#connections?.get(caller.connection))
        return true
      }
      case TO_MAIN.RELEASE_CALLER:
        this.#callers[id] = undefined
        return true
      default:
        return false
    }
  }

  release(slot: number): void {
    this.#calls[slot] = undefined
  }

  /** Cancels all calls, because the worker has exited. */
  cancelAll(): void {
    for (const call of this.#calls.slice()) call?.abort(CANCELLED)
  }

  #begin(header: FrameHeader, bytes: Uint8Array, start: number): WorkerCall {
    const { id: slot, tag, flags, number } = header
    const method = this.#methods[tag]
    const caller = this.#callers[number]
    invariant(method !== undefined && caller !== undefined, 'a call has a method and a caller')
    invariant(this.#calls[slot] === undefined, 'the slot of a new call is free')
    let deadlineMs = Number.POSITIVE_INFINITY
    if (flags === HAS_DEADLINE) {
      const view = new DataView(bytes.buffer, bytes.byteOffset + start, DEADLINE_BYTES)
      deadlineMs = view.getFloat64(0) - this.#clockOffsetMs
    }
    const call = new WorkerCall(this, method, caller, slot, deadlineMs)
    this.#calls[slot] = call
    call.start()
    return call
  }
}
