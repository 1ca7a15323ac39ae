/** Opens many connections at once, and counts events per event-loop iteration. */
import { connect, type NetConnectOpts, type Socket } from 'node:net'

interface Storm {
  readonly sockets: readonly Socket[]
  destroy(): void
}

/** Over loopback, the kernel queues all connections before the server's next iteration. */
export function connectAll(address: NetConnectOpts, count: number): Storm {
  const sockets = Array.from({ length: count }, () => connect(address).on('error', () => undefined))
  const destroy = (): void => {
    for (const socket of sockets) socket.destroy()
  }
  return { sockets, destroy }
}

/** Resolves in the next check phase of the event loop. */
export const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

export class IterationCounter {
  total = 0
  /** The most events in one iteration. */
  largestBatch = 0
  #batch = 0

  add(): void {
    this.total++
    if (this.#batch++ === 0) {
      setImmediate(() => {
        this.#batch = 0
      })
    }
    this.largestBatch = Math.max(this.largestBatch, this.#batch)
  }

  async reach(total: number): Promise<void> {
    while (this.total < total) await nextIteration()
  }
}
