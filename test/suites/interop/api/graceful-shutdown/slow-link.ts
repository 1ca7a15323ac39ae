import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

/** What a connection delivers to its client before it stalls: handshakes and response headers. */
const PASSED_BYTES = 64 * 1024

/** A tunnel in which the rest of a large response stays in the socket buffers until `resume`. */
export class SlowLink {
  readonly #server = createServer((client) => this.#relay(client))
  readonly #sockets: Socket[] = []
  readonly #target: URL
  #isResumed = false

  constructor(targetUrl: string) {
    this.#target = new URL(targetUrl)
  }

  /** Resolves to the URL for clients. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return `${this.#target.protocol}//127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  resume(): void {
    this.#isResumed = true
    for (const socket of this.#sockets) socket.resume()
  }

  close(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #relay(client: Socket): void {
    const server = connect(Number(this.#target.port), this.#target.hostname)
    this.#sockets.push(client, server)
    client.on('error', () => server.destroy()).pipe(server)
    server.on('error', () => client.end()).on('end', () => client.end())
    server.on('data', (bytes) => {
      client.write(bytes)
      if (!this.#isResumed && server.bytesRead > PASSED_BYTES) server.pause()
    })
  }
}
