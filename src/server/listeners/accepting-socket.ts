import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { failureText } from '../../base/failure-text.js'
import { joinHostPort } from '../../base/net/host-port.js'
import { spareDescriptorCheck } from '../../platform/process/open-files.js'
import { sleep } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import { AcceptBatcher, DUPLICATES_MAX } from '../../runtime/accept-batcher.js'
import { BacklogKeeper } from '../../runtime/backlog-keeper.js'
import { enableKeepAlive } from '../../runtime/tcp-keep-alive.js'
import { bind, type ListenAddress } from './bind.js'
import type { ConnectionLimit, Gate } from './connection-limit.js'

/** Delay between attempts to bind a lost port again, ms. */
const REBIND_PAUSE_MS = 1000

interface AcceptingSocketOptions {
  readonly address: ListenAddress
  readonly log: Log
  /** Default none. */
  readonly limit?: ConnectionLimit | undefined
  /** Sets SO_REUSEPORT. Default: false. */
  readonly reusePort?: boolean | undefined
  /** While this is true, one connection is accepted per event-loop iteration. Default: never. */
  readonly isThrottled?: (() => boolean) | undefined
  /** Receives a new connection, from which nothing has been read. */
  readonly onConnection: (socket: Socket) => void
}

/**
 * A listening socket that stops accepting at the connection limit. Further clients wait in the
 * kernel's accept queue. States: bound → accepting ↔ paused → closed.
 */
export class AcceptingSocket implements Gate {
  readonly #options: AcceptingSocketOptions
  readonly #server: Server
  readonly #batcher: AcceptBatcher
  #address: ListenAddress
  #boundAddress = ''
  #keeper: BacklogKeeper | undefined
  #isResuming = false
  #isClosed = false

  constructor(options: AcceptingSocketOptions) {
    this.#options = options
    this.#address = options.address
    this.#server = createServer({ noDelay: true, pauseOnConnect: true }, (socket) =>
      this.#accept(socket),
    )
    const { limit, isThrottled } = options
    const hasSpare =
      limit?.hasSpare.bind(limit, DUPLICATES_MAX) ?? spareDescriptorCheck(this.#server)
    this.#batcher = new AcceptBatcher(this.#server, () => hasSpare() && isThrottled?.() !== true)
  }

  /**
   * Binds the address and accepts. Rejects with the system error, such as "address already in use".
   */
  async listen(): Promise<void> {
    const { log, limit } = this.#options
    await bind(this.#server, this.#address, this.#options.reusePort)
    this.#server.on('error', (error) => log.warn('listener failed', { error: error.message }))
    this.#rememberAddress()
    limit?.join(this)
  }

  /** The bound `host:port` (with the actual port in place of 0), or the socket's path. */
  get boundAddress(): string {
    return this.#boundAddress
  }

  pause(): void {
    this.#batcher.closeDuplicates()
    // Closing a unix socket removes its file, so clients could not wait on it.
    if (this.#isClosed || this.#keeper !== undefined || this.#address.kind === 'unix') return
    this.#keeper = BacklogKeeper.hold(this.#server)
  }

  resume(): void {
    if (this.#keeper === undefined || this.#isResuming) return
    this.#isResuming = true
    this.#takeBack(this.#keeper)
      .catch((error: unknown) => {
        const fields = { address: this.#boundAddress, error: failureText(error) }
        this.#options.log.error('failed to accept connections again', fields)
      })
      .finally(() => {
        this.#isResuming = false
        this.#keeper = undefined
        // The queued connections may have reached the limit again.
        if (this.#options.limit?.isFull === true) this.pause()
      })
  }

  /** Stops accepting at once, and resolves when the port is free. May be called again. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#server.close()
    await Promise.all([this.#keeper?.drop(), this.#batcher.closeDuplicates()])
  }

  async #takeBack(keeper: BacklogKeeper): Promise<void> {
    const isBack = await keeper.release()
    if (isBack && this.#isClosed) this.#server.close()
    else if (!isBack) await this.#bindAgain()
  }

  /** Retries until the port is free: another program may have bound it meanwhile. */
  async #bindAgain(): Promise<void> {
    while (!this.#isClosed) {
      try {
        await bind(this.#server, this.#address, this.#options.reusePort)
        if (this.#isClosed) this.#server.close()
        return
      } catch (error) {
        const fields = { address: this.#boundAddress, error: failureText(error) }
        this.#options.log.error('failed to accept connections again; trying again', fields)
        await sleep(REBIND_PAUSE_MS)
      }
    }
  }

  #accept(socket: Socket): void {
    const { limit, onConnection } = this.#options
    socket.on('error', () => socket.destroy())
    if (limit !== undefined) {
      // If clients cannot wait in the accept queue, excess connections are closed.
      if (limit.isFull && this.#keeper === undefined) {
        socket.destroy()
        return
      }
      socket.once('close', () => limit.remove())
      limit.add()
    }
    enableKeepAlive(socket)
    onConnection(socket)
  }

  #rememberAddress(): void {
    const address = this.#server.address() as AddressInfo | string | null
    if (address === null || typeof address === 'string') this.#boundAddress = address ?? ''
    else {
      const { port } = address
      this.#boundAddress = joinHostPort(address.address, port)
      if (this.#address.kind === 'tcp') this.#address = { ...this.#address, port }
    }
  }
}
