import { createServer } from 'node:http'
import type { Socket } from 'node:net'
import type { LargeBytes } from '../../../../src/base/bytes/large-bytes.js'
import type { ClusterId, MemberId } from '../../../../src/base/ids.js'
import { HTTP_IDLE_MS } from '../../../../src/net/http1/serial-server.js'
import type { PeerTimers } from '../../../../src/net/peer/http/peer-timers.js'
import { PeerTransport } from '../../../../src/net/peer/peer-transport.js'
import type { Log } from '../../../../src/ports/log.js'
import type { PeerEvents, PeerNetwork, SnapshotBody } from '../../../../src/ports/peer-network.js'
import type { Message } from '../../../../src/wire/raftpb.js'
import type { SimulatedClock } from '../world/clock.js'
import type { Host } from '../world/network.js'
import type { Listener, SocketNetwork } from './socket-network.js'
import type { VirtualSocket } from './virtual-socket.js'

export interface SimulatedTransportOptions {
  readonly network: SocketNetwork
  readonly host: Host & {
    readonly clock: SimulatedClock
    readonly isPaused: boolean
    onDeath(task: () => void): unknown
  }
  readonly id: MemberId
  readonly clusterId: ClusterId
  readonly events: PeerEvents
  readonly log: Log
  readonly electionTimeoutMs: number
}

/** A promise of a process that has exited. */
const never = <T>(): Promise<T> => new Promise(() => undefined)

/** Runs the production peer transport, with Node's HTTP client and server, on virtual sockets. */
export function createSimulatedTransport(options: SimulatedTransportOptions): PeerNetwork {
  return new PeerProcess(options).transport
}

/** Shows the checkers what the member sends. */
class ObservedTransport extends PeerTransport {
  onSent: (message: Message) => void = () => undefined
  observeBody: (message: Message, body: SnapshotBody) => SnapshotBody = (_message, body) => body

  override send(messages: readonly Message[]): void {
    for (const message of messages) this.onSent(message)
    super.send(messages)
  }

  override sendSnapshot(message: Message, body: SnapshotBody, data?: LargeBytes): void {
    super.sendSnapshot(message, this.observeBody(message, body), data)
  }
}

/** The sockets, timers and HTTP server of one process. Nothing of it runs after the process exits. */
class PeerProcess implements Listener {
  readonly #options: SimulatedTransportOptions
  readonly #incarnation: number
  readonly #http = createServer({ keepAliveTimeout: HTTP_IDLE_MS })
  readonly sockets = new Set<VirtualSocket>()
  readonly transport: ObservedTransport
  #hasExited = false

  readonly timers: PeerTimers = {
    later: (delayMs, work) => {
      const { host, network } = this.#options
      // A timer that fires during a pause can still be cancelled.
      let isCancelled = false
      const fire = (): void => {
        if (!isCancelled) work()
      }
      const cancel = network.world.queue.after(host.clock.trueUs(delayMs), () => this.run(fire))
      return () => {
        isCancelled = true
        cancel()
      }
    },
    every: (intervalMs, work) => {
      const fire = (): void => {
        cancel = this.timers.later(intervalMs, fire)
        work()
      }
      let cancel = this.timers.later(intervalMs, fire)
      return () => cancel()
    },
  }

  constructor(options: SimulatedTransportOptions) {
    const { clusterId, electionTimeoutMs, host, id, log, network } = options
    this.#options = options
    this.#incarnation = host.incarnation
    this.transport = new ObservedTransport({
      id,
      clusterId,
      ownUrls: () => host.peerUrls,
      events: this.#events(),
      log,
      clock: host.clock,
      timers: this.timers,
      dialTimeoutMs: 1000 + electionTimeoutMs,
      sizes: network.options.sizes,
      timings: network.options.timings,
      connectPlain: (target) => {
        const url = 'path' in target ? target.path : `http://${target.host}:${target.port}`
        return network.connect(this, url) as unknown as Socket
      },
    })
    this.transport.onSent = (message) => network.links.onSent(host, message)
    this.transport.observeBody = (message, body) => this.#outgoingBody(message, body)
    this.#http.on('request', (request, response) => {
      response.sendDate = false
      if (request.url === '/raft') network.world.mark('message-posted')
      if (!this.transport.handlePeerRequest(request, response))
        network.world.fail('no-crash', `member ${host.place} has no route for ${request.url}`)
    })
    network.listen(this)
    host.onDeath(() => network.onExit(host.place))
  }

  get place(): number {
    return this.#options.host.place
  }

  get isListening(): boolean {
    return this.#options.host.isListening
  }

  accept(socket: VirtualSocket): void {
    if (!socket.destroyed) this.#http.emit('connection', socket)
  }

  /** The checkers need not run after an event of the transport that does not reach the member. */
  run(task: () => void): void {
    const { host } = this.#options
    if (this.#hasExited) return
    if (host.isPaused) {
      host.run(this.#incarnation, task)
      return
    }
    try {
      task()
    } catch (error) {
      host.run(this.#incarnation, () => {
        throw error
      })
    }
  }

  exit(isSilent: boolean): void {
    this.#hasExited = true
    for (const socket of [...this.sockets]) socket.abandon(isSilent)
    // The process may exit in the middle of a call of the transport.
    queueMicrotask(() => this.transport.stop())
  }

  #events(): PeerEvents {
    const { events, host, network } = this.#options
    const { world } = network
    return {
      deliver: (message) => {
        if (this.#hasExited || !host.isListening) return
        host.run(this.#incarnation, () => {
          const from = network.links.hostOf(message.from)?.place
          world.trace.event(host.place, message.type, from, message.index, message.term)
          events.deliver(message)
        })
      },
      unreachable: (id) => {
        if (!this.#hasExited) events.unreachable(id)
      },
      connectionRefused: (id) => {
        if (!this.#hasExited) events.connectionRefused(id)
      },
      snapshotSent: (id, outcome) => {
        if (this.#hasExited) return
        world.mark(outcome === 'finish' ? 'snapshot-posted' : 'snapshot-post-failed')
        events.snapshotSent(id, outcome)
      },
      removedFromCluster: () => {
        if (!this.#hasExited) events.removedFromCluster()
      },
      isRemoved: (id) => events.isRemoved(id),
      isMember: (id) => events.isMember(id),
      receiveSnapshot: (message, body, data) =>
        this.#hasExited ? never() : events.receiveSnapshot(message, this.#incomingBody(body), data),
      spoolSnapshotData: (chunks) =>
        this.#hasExited ? never() : events.spoolSnapshotData(this.#incomingBody(chunks)),
    }
  }

  #outgoingBody(message: Message, body: SnapshotBody): SnapshotBody {
    const { host, network } = this.#options
    network.links.onSnapshotSent(host, message)
    return {
      next: async () => {
        if (this.#hasExited) return never()
        const chunk = await body.next()
        if (chunk !== undefined) network.links.onSnapshotChunk(host, message, chunk)
        return chunk
      },
      close: () => {
        if (!this.#hasExited) body.close()
      },
    }
  }

  #incomingBody(body: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    const chunks = body[Symbol.asyncIterator]()
    const next = (): Promise<IteratorResult<Uint8Array>> =>
      chunks.next().finally(() => (this.#hasExited ? never() : undefined))
    return { [Symbol.asyncIterator]: () => ({ next }) }
  }
}
