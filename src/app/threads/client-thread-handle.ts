import type { Socket } from 'node:net'
import { MessageChannel, Worker } from 'node:worker_threads'
import { holdSocket, SocketLine } from '../../platform/socket-line.js'
import type { RpcMethod } from '../../ports/rpc.js'
import { RingReader, RingWriter, ringMemory } from './byte-ring.js'
import { CallDispatcher } from './call-dispatcher.js'
import { TO_MEMBER, TO_THREAD } from './frame-kinds.js'
import { FrameLink } from './frame-link.js'
import type { SharedCountsOptions } from './shared-counts.js'
import {
  type FromThread,
  portBell,
  type ThreadPlaces,
  type ThreadSettings,
  type ToThread,
} from './thread-messages.js'
import type { TunnelEnd, TunnelText } from './tunnel-end.js'
import { Tunnels } from './tunnels.js'

/** Of each direction. What has no room waits in the memory of its writer. */
const RING_BYTES = 1 << 20

/** Counts the workers' open connections toward the connection limit of the process. */
export interface ConnectionCounter {
  add(): void
  remove(): void
}

/** What the threads serve, and who takes what they report. */
export interface ThreadService {
  readonly settings: Omit<ThreadSettings, 'counts'>
  /** In the order of `settings.methods`. */
  readonly methods: readonly RpcMethod[]
  readonly limit: ConnectionCounter | undefined
  readonly onTunnel: (end: TunnelEnd, text: TunnelText) => void
  readonly onReport: (message: FromThread) => void
  readonly onSlow: (path: string, tookMs: number, remoteAddress: string) => void
  readonly onError: (error: unknown) => void
}

/** A connection whose first bytes were read. */
export interface Arrival {
  readonly socket: Socket
  readonly head: Uint8Array
  /** One of PROTOCOL. */
  readonly protocol: number
  /** Serves it in the member's thread. */
  readonly serveHere: () => void
}

/** Notified of the failures of one client thread. */
export interface ClientThreadEvents {
  /** Called once, with the reason why the thread exited, unless it was closed. */
  readonly onEnd: (reason: unknown) => void
  /** One connection was closed because its descriptor did not reach the thread. */
  readonly onLost: (reason: string) => void
}

/** One client thread, as the main thread sees it. States: starting → serving → ended. */
export class ClientThreadHandle {
  /** Resolves once the thread takes connections, or has ended. */
  readonly settled: Promise<void>
  readonly #worker: Worker
  readonly #sockets: SocketLine
  readonly #incoming: RingReader
  readonly #outgoing: RingWriter
  readonly #bell: MessageChannel
  readonly #events: ClientThreadEvents
  #settle: () => void = () => undefined
  #service: ThreadService | undefined
  #link: FrameLink | undefined
  #dispatcher: CallDispatcher | undefined
  #tunnels: Tunnels | undefined
  #state: 'starting' | 'serving' | 'ended' = 'starting'
  #takenCount = 0
  /** Connections that the thread has, or that are in transit to it. */
  #connections = 0
  /** Connections that came while it starts, each with what lets it read again. */
  readonly #held: Readonly<{ arrival: Arrival; letGo: () => void }>[] = []
  #drained: (() => void) | undefined

  /** Throws if the thread cannot be created. */
  constructor(program: URL, events: ClientThreadEvents) {
    this.#events = events
    this.settled = new Promise((resolve) => {
      this.#settle = resolve
    })
    const [toMember, toThread] = [ringMemory(RING_BYTES), ringMemory(RING_BYTES)]
    this.#incoming = new RingReader(toMember)
    this.#outgoing = new RingWriter(toThread)
    this.#bell = new MessageChannel()
    this.#sockets = new SocketLine(
      () => {
        if (this.#state === 'starting') this.#state = 'serving'
        this.#passHeld()
        this.#settle()
      },
      (error) => this.#end(error),
    )
    const { port2: bell } = this.#bell
    const places: ThreadPlaces = { toMember, toThread, bell, sockets: this.#sockets.address }
    try {
      this.#worker = new Worker(program, { workerData: places, transferList: [bell] })
    } catch (error) {
      this.#release()
      throw error
    }
    this.#worker.on('message', (message: FromThread) => {
      if (message.kind === 'drained') this.#drained?.()
      else this.#service?.onReport(message)
    })
    this.#worker.once('error', (error) => this.#end(error))
    this.#worker.once('exit', (code) => {
      this.#end(new Error(`it ended with code ${code}`))
      // Only now are the thread's descriptors closed.
      while (this.#connections > 0) this.#onClosed()
    })
  }

  /** Connections that the thread has, or that wait for it. */
  get connectionCount(): number {
    return this.#connections + this.#held.length
  }

  /** Connections that it was given so far. */
  get takenCount(): number {
    return this.#takenCount
  }

  /** `counts` is where it counts; only this thread does. */
  serve(service: ThreadService, counts: SharedCountsOptions): void {
    if (this.#state === 'ended') return
    const { methods, onError, onTunnel } = service
    this.#service = service
    const link = new FrameLink({
      incoming: this.#incoming,
      outgoing: this.#outgoing,
      bell: portBell(this.#bell.port1),
      onFrame: (head, bytes, start, end) => {
        if (dispatcher.onFrame(head, bytes, start, end)) return
        if (head.kind === TO_MEMBER.CLOSED) this.#onClosed()
        else if (head.kind === TO_MEMBER.LOST) this.#onLost('no free file descriptor')
        else if (head.kind === TO_MEMBER.SLOW) {
          const who = Buffer.from(bytes.subarray(start, end)).toString()
          service.onSlow(methods[head.tag]?.path ?? '', head.number, who)
        } else tunnels.onFrame(head, bytes, start, end)
      },
    })
    const dispatcher = new CallDispatcher({ link, methods, onError })
    const tunnels = new Tunnels(link, onTunnel)
    this.#link = link
    this.#dispatcher = dispatcher
    this.#tunnels = tunnels
    this.#tell({ kind: 'serve', settings: { ...service.settings, counts } })
    link.start()
  }

  /** Gives the thread a connection, once it has started. If it never does, see `serveHere`. */
  take(arrival: Arrival): void {
    const { socket } = arrival
    if (this.#state === 'starting') this.#held.push({ arrival, letGo: holdSocket(socket) })
    else if (this.#state === 'ended') arrival.serveHere()
    else this.#handOver(arrival)
  }

  refuseNew(): void {
    this.#tell({ kind: 'refuse-new' })
  }

  /** Resolves when its calls have finished, or it has ended. */
  async drain(graceMs: number, writingMs: number): Promise<void> {
    if (this.#state !== 'serving') return
    const drained = new Promise<void>((resolve) => {
      this.#drained = resolve
    })
    this.#tell({ kind: 'drain', graceMs, writingMs })
    await drained
  }

  async close(): Promise<void> {
    this.#release()
    await this.#worker.terminate()
  }

  #tell(message: ToThread): void {
    this.#worker.postMessage(message)
  }

  #handOver({ socket, head, protocol }: Arrival): void {
    const id = this.#takenCount++ >>> 0
    const onSent = (error: Error | undefined): void => {
      if (this.#state === 'ended') return
      if (error === undefined) this.#link?.send(TO_THREAD.CONNECTION, id, head, 0, protocol)
      else this.#onLost(error.message)
    }
    if (!this.#sockets.send(socket, id, onSent)) {
      socket.destroy()
      return
    }
    this.#connections++
    this.#service?.limit?.add()
  }

  #onLost(reason: string): void {
    this.#onClosed()
    this.#events.onLost(reason)
  }

  #passHeld(): void {
    for (const { arrival, letGo } of this.#held.splice(0)) {
      if (arrival.socket.destroyed) continue
      letGo()
      this.take(arrival)
    }
  }

  #onClosed(): void {
    this.#connections--
    this.#service?.limit?.remove()
  }

  #end(reason: unknown): void {
    if (this.#state === 'ended') return
    this.#release()
    void this.#worker.terminate()
    this.#events.onEnd(reason)
  }

  /** Its connections are gone, and all that they asked for. */
  #release(): void {
    if (this.#state === 'ended') return
    this.#state = 'ended'
    this.#link?.close()
    this.#sockets.close()
    this.#bell.port1.close()
    this.#dispatcher?.cancelAll()
    this.#tunnels?.destroyAll()
    this.#passHeld()
    this.#drained?.()
    this.#settle()
  }
}
