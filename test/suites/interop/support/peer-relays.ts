import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import type { Adapt } from './cluster.js'
import { freePort } from './ports.js'

/** Passes a cluster's peer connections through relays, to cut a member off without root. */
export class PeerRelays {
  readonly #servers: Server[] = []
  /** Peer connections, with the name of the receiver and the first request, which has the dialer's id. */
  readonly #links = new Map<Socket, string>()
  #isolated: RegExp | undefined

  readonly adapt: Adapt = async (options) => {
    const port = await freePort()
    const relay = createServer((socket) => {
      socket.on('error', () => undefined)
      socket.once('data', (first) => {
        const link = `${options.name} ${first}`
        if (this.#isolated?.test(link)) return void socket.destroy()
        this.#links.set(socket, link)
        const target = connect(port, '127.0.0.1').on('error', () => socket.destroy())
        target.setNoDelay().write(first)
        socket.on('close', () => target.destroy())
        socket.setNoDelay().pipe(target).pipe(socket)
      })
    })
    await once(relay.listen(Number(new URL(options.peerUrl).port), '127.0.0.1'), 'listening')
    this.#servers.push(relay)
    return { ...options, listenPeerUrl: `http://127.0.0.1:${port}` }
  }

  /** `id` is the member's id in hexadecimal. */
  isolate(name: string, id: string): void {
    this.#isolated = new RegExp(`^${name} |x-server-from: ${id}`, 'i')
    for (const [socket, link] of this.#links) if (this.#isolated.test(link)) socket.destroy()
  }

  heal(): void {
    this.#isolated = undefined
  }

  close(): void {
    for (const server of this.#servers) server.close()
  }
}
