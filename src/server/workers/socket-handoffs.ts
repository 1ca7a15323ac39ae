import type { Socket } from 'node:net'
import { invariant } from '../../base/invariant.js'

/** What the main thread learned about a connection before it handed the socket over. */
export interface Handoff {
  readonly id: number
  /** One of PROTOCOL. */
  readonly protocol: number
  /** The bytes that the main thread has already read from the socket. */
  readonly initialBytes: Uint8Array
}

/** Called once per connection. `socket` is undefined if its descriptor was lost in transit. */
type HandoffListener = (handoff: Handoff, socket: Socket | undefined) => void

/**
 * Pairs each socket that a client thread receives with its metadata, by connection id. The two
 * travel on different channels, so either can arrive first. Both channels report every id, even
 * that of a lost descriptor, so no entry stays behind. The connection limit bounds their number.
 */
export class SocketHandoffs {
  readonly #onPaired: HandoffListener
  readonly #metadata = new Map<number, Handoff>()
  readonly #sockets = new Map<number, Socket | undefined>()

  constructor(onPaired: HandoffListener) {
    this.#onPaired = onPaired
  }

  /** Connections of which only the socket or only the metadata has arrived. */
  get pendingCount(): number {
    return this.#metadata.size + this.#sockets.size
  }

  onMetadata(handoff: Handoff): void {
    const { id } = handoff
    invariant(!this.#metadata.has(id), 'the metadata of a connection arrives once')
    const socket = this.#sockets.get(id)
    if (this.#sockets.delete(id)) this.#onPaired(handoff, socket)
    else this.#metadata.set(id, handoff)
  }

  onSocket(id: number, socket: Socket | undefined): void {
    invariant(!this.#sockets.has(id), 'the socket of a connection arrives once')
    const handoff = this.#metadata.get(id)
    this.#metadata.delete(id)
    if (handoff === undefined) this.#sockets.set(id, socket)
    else this.#onPaired(handoff, socket)
  }
}
