import { type ClientOptions, EtcdClient } from '../../../../client/client.js'
import type { ClientChannel } from '../../../../net/grpc/client-channel.js'

/** Maximum number of cached clients. Per-endpoint commands need one for each endpoint. */
const CLIENTS_MAX = 16

/** A transport that reuses the connections and the auth token of an existing client. */
const channelOf = (client: EtcdClient): ClientChannel => ({
  unary: (method, request, options) => client.call(method, request, options),
  stream: (method, options) => client.stream(method, options),
})

/**
 * Gives each command its own client, whose `close` cancels that command's calls. Clients with equal
 * settings share a connection and an auth token, which outlive them.
 */
export class SharedClients {
  readonly #clients = new Map<string, EtcdClient>()

  readonly connect = (options: ClientOptions): EtcdClient => {
    const { log, ...settings } = options
    const name = JSON.stringify(settings)
    const known = this.#clients.get(name) ?? new EtcdClient(settings)
    // Re-insert, to keep the map in least-recently-used order.
    this.#clients.delete(name)
    this.#clients.set(name, known)
    const [oldest] = this.#clients
    if (this.#clients.size > CLIENTS_MAX && oldest !== undefined) {
      this.#clients.delete(oldest[0])
      void oldest[1].close()
    }
    const { endpoints = [] } = options
    return new EtcdClient({ endpoints, log, transport: channelOf(known) })
  }

  async close(): Promise<void> {
    await Promise.all([...this.#clients.values()].map((client) => client.close()))
  }
}
