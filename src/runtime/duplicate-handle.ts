/** `dup(2)`, which Node.js lacks: the thread sends a descriptor to itself. */
import { Socket } from 'node:net'
import { isMainThread } from 'node:worker_threads'
import { type Handle, receiveHandles, SocketChannel } from './socket-transfer.js'
import { isRuntimeTuningEnabled } from './tuning.js'

type Done = (duplicate: Handle | undefined) => void

/** A channel whose two ends are in this thread. States: opening → open → failed. */
class Loopback {
  readonly #channel: SocketChannel
  /** Keeps the process alive only while a request is pending. */
  readonly #receiver: Socket
  /** At most one request per listener, by id. */
  readonly #pending = new Map<number, Done>()
  #lastId = 0
  #isOpen = false

  constructor() {
    const onOpen = (): void => {
      this.#isOpen = true
    }
    this.#channel = new SocketChannel(onOpen, () => this.#fail())
    this.#receiver = receiveHandles(this.#channel.address, (id, handle) => this.#settle(id, handle))
      .on('error', () => undefined)
      .once('close', () => this.#fail())
      .unref()
  }

  duplicate(handle: Handle, done: Done): boolean {
    if (!this.#isOpen) return false
    const id = (this.#lastId + 1) >>> 0
    this.#lastId = id
    this.#pending.set(id, done)
    this.#receiver.ref()
    this.#channel.sendDuplicate(handle, id, (error) => error && this.#settle(id, undefined))
    return true
  }

  #settle(id: number, duplicate: Handle | undefined): void {
    const done = this.#pending.get(id)
    this.#pending.delete(id)
    if (this.#pending.size === 0) this.#receiver.unref()
    done?.(duplicate)
  }

  #fail(): void {
    // An open channel keeps its descriptor: see `loopback`.
    if (!this.#isOpen) this.#channel.close()
    this.#isOpen = false
    for (const id of this.#pending.keys()) this.#settle(id, undefined)
  }
}

/**
 * Opened at the first use, for all listeners of the process, and never closed. Two handles own the
 * sender's descriptor, and Node.js closes both when a thread ends. The second close could hit
 * another thread's file, so only the main thread has a channel. Nor has a `vm` context one: Jest
 * loads this module in a new context for each test file, and each would leak a channel. Null if
 * there is none.
 */
let loopback: Loopback | null | undefined

function openLoopback(): Loopback | null {
  // The objects of Node.js's own modules belong to the main context.
  const isMainContext = isMainThread && Socket instanceof Function
  try {
    return process.platform === 'linux' && isMainContext ? new Loopback() : null
  } catch {
    // The permission model of Node.js may forbid Unix sockets.
    return null
  }
}

/**
 * Gives `done` a new handle for the same socket, normally in the next event-loop iteration, or
 * undefined if the socket was closed or no descriptor is free. Child processes do not inherit it.
 * Returns false, without calling `done`, while the channel is opening or if there can be none.
 */
export function duplicateHandle(handle: Handle, done: Done): boolean {
  if (!isRuntimeTuningEnabled()) return false
  if (loopback === undefined) loopback = openLoopback()
  return loopback?.duplicate(handle, done) === true
}
