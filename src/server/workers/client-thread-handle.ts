import type { Socket } from 'node:net'
import { MessageChannel, type Worker } from 'node:worker_threads'
import type { ClientTable } from '../../net/clients/client-table.js'
import type { CallMemory } from '../../net/grpc/call-memory.js'
import { startWorker } from '../../platform/start-worker.js'
import type { RpcMethod } from '../../ports/rpc.js'
import { SocketChannel } from '../../runtime/socket-transfer.js'
import { CallDispatcher } from './call-dispatcher.js'
import { TO_MAIN, TO_WORKER } from './frame-kinds.js'
import { FrameLink } from './frame-link.js'
import { RingReader, RingWriter, ringMemory } from './ring-buffer.js'
import type { SharedCallMetricsOptions } from './shared-call-metrics.js'
import { ThreadConnections } from './thread-connections.js'
import {
  type FromThread,
  portWakeup,
  type ShutdownStep,
  type ThreadChannels,
  type ThreadSettings,
  type ToThread,
} from './thread-messages.js'
import type { TunnelEnd, TunnelInfo } from './tunnel-end.js'
import { Tunnels } from './tunnels.js'

/** Ring size in each direction. Frames that do not fit are queued by the writer. */
const RING_BYTES = 1 << 20

/** Counts the workers' open connections toward the connection limit of the process. */
interface ConnectionCounter {
  add(): void
  remove(): void
}

/** What the worker threads serve, and the callbacks for their reports. */
export interface ThreadService {
  readonly settings: Omit<ThreadSettings, 'counts' | 'budget'>
  /** In the order of `settings.methods`. */
  readonly methods: readonly RpcMethod[]
  readonly limit: ConnectionCounter | undefined
  /** Its budget must allow threads. Default: no memory budget. */
  readonly memory?: CallMemory | undefined
  /** Default: the clients of the threads are not listed. */
  readonly clients?: ClientTable | undefined
  readonly onTunnel: (end: TunnelEnd, info: TunnelInfo) => void
  readonly onReport: (message: FromThread) => void
  readonly onSlow: (path: string, tookMs: number, remoteAddress: string) => void
  readonly onError: (error: unknown) => void
}

/** A new connection whose first bytes have been read. */
export interface NewConnection {
  readonly socket: Socket
  readonly initialBytes: Uint8Array
  /** One of PROTOCOL. */
  readonly protocol: number
  /** Serves the connection on the main thread. */
  readonly serveOnMainThread: () => void
}

/** Notified of the failures of one client thread. */
interface ClientThreadEvents {
  /** Called once, with the reason why the thread exited, unless it was closed. */
  readonly onEnd: (reason: unknown) => void
  /** One connection was closed because its descriptor did not reach the thread. */
  readonly onLost: (reason: string) => void
}

/** The main thread's handle of one worker thread. States: starting → serving → ended. */
export class ClientThreadHandle {
  /** Resolves once the thread accepts connections, or has exited. */
  readonly settled: Promise<void>
  readonly #worker: Worker
  readonly #sockets: SocketChannel
  readonly #incoming: RingReader
  readonly #outgoing: RingWriter
  readonly #wakeup: MessageChannel
  readonly #events: ClientThreadEvents
  #settle: () => void = () => undefined
  #service: ThreadService | undefined
  #link: FrameLink | undefined
  #dispatcher: CallDispatcher | undefined
  #tunnels: Tunnels | undefined
  #clients: ThreadConnections | undefined
  #state: 'starting' | 'serving' | 'ended' = 'starting'
  #takenCount = 0
  /** Connections that the thread has, or that are in transit to it. */
  #connections = 0
  #onShutdownStep: ((hasBoundedCalls: boolean) => void) | undefined

  /** Throws if the thread cannot be created. */
  constructor(program: URL, memoryLimitBytes: number, events: ClientThreadEvents) {
    this.#events = events
    this.settled = new Promise((resolve) => {
      this.#settle = resolve
    })
    const [toMain, toWorker] = [ringMemory(RING_BYTES), ringMemory(RING_BYTES)]
    this.#incoming = new RingReader(toMain)
    this.#outgoing = new RingWriter(toWorker)
    this.#wakeup = new MessageChannel()
    this.#sockets = new SocketChannel(
      () => {
        if (this.#state === 'starting') this.#state = 'serving'
        this.#settle()
      },
      (error) => this.#end(error),
    )
    const { port2: wakeupPort } = this.#wakeup
    const channels: ThreadChannels = {
      toMain,
      toWorker,
      wakeupPort,
      sockets: this.#sockets.address,
      memoryLimitBytes,
    }
    try {
      this.#worker = startWorker(program, { workerData: channels, transferList: [wakeupPort] })
    } catch (error) {
      this.#release()
      throw error
    }
    this.#worker.on('message', (message: FromThread) => {
      if (message.kind === 'shutdown-step') this.#onShutdownStep?.(message.hasBoundedCalls)
      else this.#service?.onReport(message)
    })
    this.#worker.once('error', (error) => this.#end(error))
    this.#worker.once('exit', (code) => {
      this.#end(new Error(`the thread exited with code ${code}`))
      // Only now are the thread's descriptors closed.
      while (this.#connections > 0) this.#onClosed()
    })
  }

  get connectionCount(): number {
    return this.#connections
  }

  /** Whether the thread can take connections. */
  get isServing(): boolean {
    return this.#state === 'serving'
  }

  /** Starts serving. The thread records its metrics in `counts`, which no other thread writes. */
  serve(service: ThreadService, counts: SharedCallMetricsOptions): void {
    if (this.#state === 'ended') return
    const { memory, methods, onError, onTunnel } = service
    this.#service = service
    const link = new FrameLink({
      incoming: this.#incoming,
      outgoing: this.#outgoing,
      budget: memory?.budget,
      wakeup: portWakeup(this.#wakeup.port1),
      onFrame: (header, bytes, start, end) => {
        if (dispatcher.onFrame(header, bytes, start, end)) return
        if (connections.onFrame(header, bytes, start, end)) return
        if (header.kind === TO_MAIN.CLOSED) this.#onClosed()
        else if (header.kind === TO_MAIN.LOST) this.#onLost('no free file descriptor')
        else if (header.kind === TO_MAIN.SLOW) {
          const address = Buffer.from(bytes.subarray(start, end)).toString()
          service.onSlow(methods[header.tag]?.path ?? '', header.number, address)
        } else tunnels.onFrame(header, bytes, start, end)
      },
    })
    const connections = new ThreadConnections(service.clients)
    const dispatcher = new CallDispatcher({ link, methods, memory, connections, onError })
    const tunnels = new Tunnels(link, (end, info) => {
      connections.get(info.connection)?.addHttpSocket(end)
      onTunnel(end, info)
    })
    this.#clients = connections
    this.#link = link
    this.#dispatcher = dispatcher
    this.#tunnels = tunnels
    const budget = memory?.budget.addThread()
    if (budget !== undefined) this.#worker.once('exit', () => memory?.budget.removeThread(budget))
    const message: ToThread = { kind: 'serve', settings: { ...service.settings, counts, budget } }
    this.#worker.postMessage(message)
    link.start()
  }

  /** Passes a connection to the thread, which must be serving. */
  take(connection: NewConnection): void {
    const { socket, protocol } = connection
    const id = this.#takenCount++ >>> 0
    const onSent = (error: Error | undefined): void => {
      if (this.#state === 'ended') return
      if (error === undefined)
        this.#link?.send(TO_WORKER.CONNECTION, id, connection.initialBytes, 0, protocol)
      else this.#onLost(error.message)
    }
    if (!this.#sockets.send(socket, id, onSent)) {
      socket.destroy()
      return
    }
    this.#connections++
    this.#service?.limit?.add()
  }

  onDrainStateChange(): void {
    if (this.#state !== 'ended') this.#link?.send(TO_WORKER.DRAIN_STATE, 0)
  }

  /**
   * Runs one step at a time, within `limitMs`. Resolves with whether the thread still has bounded
   * calls; with false if it has exited.
   */
  async runShutdownStep(step: ShutdownStep, limitMs: number): Promise<boolean> {
    if (this.#state !== 'serving' || this.#link === undefined) return false
    this.#link.send(TO_WORKER.SHUTDOWN, 0, undefined, Math.max(Math.ceil(limitMs), 0), step)
    return new Promise((resolve) => {
      this.#onShutdownStep = resolve
    })
  }

  async close(): Promise<void> {
    this.#release()
    await this.#worker.terminate()
  }

  #onLost(reason: string): void {
    this.#onClosed()
    this.#events.onLost(reason)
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

  /** Closes the channels to the thread, and cancels its calls and tunnels. */
  #release(): void {
    if (this.#state === 'ended') return
    this.#state = 'ended'
    this.#link?.close()
    this.#sockets.close()
    this.#wakeup.port1.close()
    this.#dispatcher?.cancelAll()
    this.#tunnels?.destroyAll()
    this.#clients?.closeAll()
    this.#onShutdownStep?.(false)
    this.#settle()
  }
}
