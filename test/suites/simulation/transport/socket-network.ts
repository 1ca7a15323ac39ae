import { socketError } from '../../../support/system-errors.js'
import type { SimulatedNetwork } from '../world/network.js'
import type { Prng } from '../world/prng.js'
import type { World } from '../world/world.js'
import type { Wire } from './pipe.js'
import { NO_SOCKET_FAULTS, type SocketFaults, type TransportOptions } from './transport-options.js'
import { type SocketOwner, VirtualSocket } from './virtual-socket.js'

/** A process with a peer port. */
export interface Listener extends SocketOwner {
  readonly isListening: boolean
  accept(socket: VirtualSocket): void
  /** Closes all sockets. With `isSilent`, their other ends are not notified. */
  exit(isSilent: boolean): void
}

const SYN_RETRY_US = 1_000_000
const STREAM_OUTAGE_MEAN_US = 1_500_000

/**
 * TCP between the simulated machines. Partitions, stalled links and latencies are those of the
 * message-level network, so the same faults apply to both.
 */
export class SocketNetwork implements Wire {
  readonly world: World
  readonly links: SimulatedNetwork
  readonly options: TransportOptions
  readonly prng: Prng
  faults: SocketFaults
  /** Chance that a machine fails together with its process, so that no connection is reset. */
  silentExitPerMille = 500
  /** By the machine's place. */
  readonly #listeners = new Map<number, Listener>()
  /** Machines that failed together with their process, until the next process starts. */
  readonly #silent = new Set<number>()
  /** Until when a machine's outgoing streams cannot be established, by its place. */
  readonly #outageEndsUs = new Map<number, number>()

  constructor(world: World, links: SimulatedNetwork, options: TransportOptions) {
    this.world = world
    this.links = links
    this.options = options
    this.prng = world.prng.fork('sockets')
    this.faults = options.faults
    if (options.faults.streamOutageMeanMs > 0) this.#scheduleOutage()
  }

  isSilent(place: number): boolean {
    return this.#silent.has(place)
  }

  /** Registers the process of a machine, in place of any earlier one. */
  listen(listener: Listener): void {
    this.#listeners.get(listener.place)?.exit(false)
    this.#listeners.set(listener.place, listener)
    this.#silent.delete(listener.place)
  }

  /** The process has exited. Its machine may have failed too. */
  onExit(place: number): void {
    const isSilent = this.prng.perMille(this.silentExitPerMille)
    if (isSilent) this.#silent.add(place)
    this.#listeners.get(place)?.exit(isSilent)
    this.#listeners.delete(place)
  }

  /** Starts a connection to the peer port of the machine with this URL. */
  connect(owner: SocketOwner, url: string): VirtualSocket {
    const client = new VirtualSocket({ owner, side: 'client' })
    const place = this.links.hostAt([url])?.place
    if (place === undefined) throw new Error(`no simulated machine has the URL ${url}`)
    const { links, world } = this
    const onSyn = (): void => {
      if (client.isClosed) return
      if (links.isRejecting(owner.place, place)) {
        client.fail(REFUSED)
        return
      }
      const isOpen = links.isFlowing(owner.place, place) && links.isFlowing(place, owner.place)
      if (!isOpen || this.isSilent(place)) {
        world.queue.after(SYN_RETRY_US, onSyn)
        return
      }
      const listener = this.#listeners.get(place)
      const isOut = client.isStreamRequest && world.nowUs < (this.#outageEndsUs.get(place) ?? 0)
      const returnUs = links.transitUs(place, owner.place)
      if (listener === undefined || !listener.isListening || isOut) {
        world.queue.after(returnUs, () => client.fail(REFUSED))
        return
      }
      const server = new VirtualSocket({ owner: listener, side: 'server' })
      VirtualSocket.join(client, server, this)
      listener.run(() => listener.accept(server))
      world.queue.after(returnUs, () => client.onConnected())
    }
    world.queue.after(links.transitUs(owner.place, place), onSyn)
    return client
  }

  /**
   * A firewall between two machines resets their connections and refuses new ones until the link is
   * healed. To each of them, the other's process seems to have exited.
   */
  reject(a: number, b: number): void {
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      this.links.reject(from, to)
      for (const socket of [...(this.#listeners.get(from)?.sockets ?? [])]) {
        if (socket.remotePlace === to) socket.onReset()
      }
    }
  }

  /** Ends all faults of connections. */
  calm(): void {
    this.faults = NO_SOCKET_FAULTS
    this.#outageEndsUs.clear()
  }

  /** Ends the run. Node.js frees the HTTP parser of a connection only when it is closed. */
  close(): void {
    for (const listener of this.#listeners.values()) listener.exit(true)
    this.#listeners.clear()
  }

  /** Like a proxy that ends long-lived responses, and lets short requests through. */
  #scheduleOutage(): void {
    const { prng, world } = this
    world.queue.after(prng.skewed(this.faults.streamOutageMeanMs * 1000), () => {
      if (this.faults.streamOutageMeanMs === 0) return
      this.#scheduleOutage()
      if (this.#listeners.size === 0) return
      const { place, sockets } = prng.pick([...this.#listeners.values()])
      world.mark('stream-outage')
      world.trace.event(place, 'stream-outage')
      this.#outageEndsUs.set(place, world.nowUs + prng.skewed(STREAM_OUTAGE_MEAN_US))
      for (const socket of [...sockets]) if (socket.isStreamWriter) socket.reset()
    })
  }
}

/** Shared, because capturing a stack costs more than the rest of a failed dial. */
const REFUSED = socketError('ECONNREFUSED', 'connect', { address: '127.0.0.1', port: 2380 })
