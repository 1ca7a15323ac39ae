/** Lists the connections of the worker threads in the main thread's table of clients. */
import type { Socket } from 'node:net'
import type { ClientConnection, ConnectionOrigin } from '../../net/clients/client-connection.js'
import type { ClientTable } from '../../net/clients/client-table.js'
import { originOf } from '../listeners/connection-origin.js'
import type { FrameHeader } from './frame-header.js'
import { TO_MAIN } from './frame-kinds.js'
import type { FrameLink } from './frame-link.js'

const ids = new WeakMap<object, number>()
let reportedCount = 0

/** On a worker thread: reports an established connection now, and again when it closes. */
export function reportConnection(link: FrameLink, socket: Socket): void {
  if (socket.destroyed) return
  const id = reportedCount++ >>> 0
  ids.set(socket, id)
  link.send(TO_MAIN.CONNECTED, id, Buffer.from(JSON.stringify(originOf(socket))))
  socket.once('close', () => link.send(TO_MAIN.DISCONNECTED, id))
}

/** On a worker thread: the id under which a connection was reported. */
export const connectionIdOf = (socket: object): number | undefined => ids.get(socket)

/** On the main thread: the open connections of one worker thread. */
export class ThreadConnections {
  readonly #clients: ClientTable | undefined
  readonly #open = new Map<number | undefined, ClientConnection | undefined>()

  constructor(clients: ClientTable | undefined) {
    this.#clients = clients
  }

  get(id: number | undefined): ClientConnection | undefined {
    return this.#open.get(id)
  }

  /** Handles a report. Returns false for any other kind of frame. */
  onFrame({ kind, id }: FrameHeader, bytes: Uint8Array, start: number, end: number): boolean {
    if (kind === TO_MAIN.CONNECTED) {
      const json = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString()
      this.#open.set(id, this.#clients?.connect(JSON.parse(json) as ConnectionOrigin))
    } else if (kind === TO_MAIN.DISCONNECTED) {
      this.#open.get(id)?.close()
      this.#open.delete(id)
    } else return false
    return true
  }

  /** The worker thread has exited. */
  closeAll(): void {
    for (const connection of this.#open.values()) connection?.close()
    this.#open.clear()
  }
}
