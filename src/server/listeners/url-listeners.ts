import { isSecure, type ServerUrl } from '../../config/urls/server-url.js'
import { withPortOf } from './bound-urls.js'
import { listenAddressOf } from './listen-address.js'
import { Listener, type ListenerOptions, type Probes, type Services } from './listener.js'

interface Binding {
  readonly listener: Listener
  /** The schemes of the URLs that share this address. */
  readonly schemes: Set<'plain' | 'secure'>
}

/** The listeners for a list of URLs: one per address, which http and https may share. */
export class UrlListeners {
  readonly #bindings = new Map<string, Binding>()
  readonly #boundUrls: ServerUrl[] = []

  /**
   * Binds the URLs in order. Connections wait until `serve`. Rejects with the first error;
   * addresses that are already bound stay bound until `stopAccepting`.
   */
  async bind(
    urls: readonly ServerUrl[],
    options: Pick<ListenerOptions, 'log' | 'side' | 'limit' | 'memory' | 'reusePort'>,
  ): Promise<void> {
    for (const url of urls) {
      const address = listenAddressOf(url)
      const key = JSON.stringify(address)
      let binding = this.#bindings.get(key)
      if (binding === undefined) {
        const listener = new Listener({ ...options, address })
        binding = { listener, schemes: new Set() }
        // Register it before listening, so that it is closed even if that fails.
        this.#bindings.set(key, binding)
        await listener.listen()
      }
      binding.schemes.add(isSecure(url) ? 'secure' : 'plain')
      this.#boundUrls.push(withPortOf(url, binding.listener.boundAddress))
    }
  }

  /** The URLs in their given order, with the actual port in place of port 0. */
  get boundUrls(): readonly ServerUrl[] {
    return this.#boundUrls
  }

  /** The bound `host:port` of each listener. */
  get boundAddresses(): readonly string[] {
    return [...this.#bindings.values()].map(({ listener }) => listener.boundAddress)
  }

  /** Responds to probes until `serve`, with the schemes that each address will serve. */
  serveProbes({ respond, identity }: Omit<Probes, 'isPlainAllowed'>): void {
    for (const { listener, schemes } of this.#bindings.values()) {
      listener.serveProbes({
        respond,
        isPlainAllowed: schemes.has('plain'),
        identity: schemes.has('secure') ? identity : undefined,
      })
    }
  }

  /** Serves plaintext, TLS or both on each address, according to its URLs. */
  serve({ plain, secure, keyed }: Services): void {
    for (const { listener, schemes } of this.#bindings.values()) {
      listener.serve({
        plain: schemes.has('plain') ? plain : undefined,
        secure: schemes.has('secure') ? secure : undefined,
        keyed,
      })
    }
  }

  /** Stops accepting at once, and resolves when the ports are free. May be called again. */
  async stopAccepting(): Promise<void> {
    await Promise.all([...this.#bindings.values()].map(({ listener }) => listener.stopAccepting()))
  }

  /** Resolves when all written data has been sent, or after `graceMs`. */
  async finishWriting(graceMs: number): Promise<void> {
    const all = [...this.#bindings.values()].map(({ listener }) => listener.finishWriting(graceMs))
    await Promise.all(all)
  }

  destroyConnections(): void {
    for (const { listener } of this.#bindings.values()) listener.destroyConnections()
  }
}
