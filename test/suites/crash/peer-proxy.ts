import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { pause } from '../interop/support/until.js'

/** What happens to bytes in transit between two members. */
export type Flow =
  | { readonly kind: 'pass' }
  /** Data is held back until the fault ends, as with packet loss, and is then delivered. */
  | { readonly kind: 'hold' }
  /** Connections between the two are closed, and refused. */
  | { readonly kind: 'cut' }
  /**
   * A connection is reset instead of carrying a chunk, whenever `isDue` says so. The chunk can be the response to a
   * request that has arrived. Without streams, which the proxy sees only without TLS, each message is a request.
   */
  | { readonly kind: 'reset'; readonly isDue: () => boolean; readonly allowsStreams: boolean }
  | { readonly kind: 'delay'; readonly ms: number }
  | { readonly kind: 'slow'; readonly bytesPerSecond: number }

/** A header in every Raft request between members. The value is hexadecimal. */
const SENDER = /^x-server-from: *([0-9a-f]+)\r$/im
/** The sender is identified within this many bytes, or never. */
const HEAD_BYTES_MAX = 8192
/** The polling interval for held flows, and the pacing interval for slow ones, in milliseconds. */
const LOOK_MS = 20
const PASS: Flow = { kind: 'pass' }

/**
 * The network between members: each advertises a proxy port that forwards to its own. A request
 * header identifies the sender, so each direction between each pair can be disturbed independently,
 * whichever side dialled.
 */
export class PeerProxy {
  /** By member name. */
  readonly #servers = new Map<string, Server>()
  readonly #connections = new Set<Connection>()
  /** By `from>to`, ids in hexadecimal. */
  readonly #flows = new Map<string, Flow>()
  /** Member ids and their names. A member that was added again has a new id. */
  readonly #ids = new Map<string, string>()

  /**
   * Opens a port that leads to a member's own. TLS hides the header, and a connection that starts with a probe has none
   * but may carry Raft messages later. For those, `ownerOf` names the member that a local port belongs to. It is called
   * only during faults.
   */
  async open(
    name: string,
    ports: Readonly<{ listen: number; target: number; isTls: boolean }>,
    ownerOf: (port: number) => string,
  ): Promise<void> {
    const server = createServer((socket) => {
      const connection = new Connection(socket, {
        target: ports.target,
        isTls: ports.isTls,
        ownerOf,
        isDisturbed: () => this.#flows.size > 0,
        flow: (from, to) => this.#flowBetween(from, to),
        targetName: name,
        onEnd: (ended) => this.#connections.delete(ended),
      })
      // A connection between partitioned members is closed in its constructor.
      if (!socket.destroyed) this.#connections.add(connection)
    })
    this.#servers.set(name, server)
    await listen(server, ports.listen)
  }

  /** Closes a member's port to new connections. Returns a function that opens it again. */
  refuse(name: string): () => Promise<void> {
    const server = this.#servers.get(name)
    if (server === undefined) throw new Error(`the proxy has no port for ${name}`)
    const { port } = server.address() as AddressInfo
    server.close()
    return () => listen(server, port)
  }

  /** Records a member's current id. */
  name(name: string, id: string): void {
    this.#ids.set(id, name)
  }

  /** Disturbs what `from` sends to `to`, by their names. */
  set(from: string, to: string, flow: Flow): void {
    this.#flows.set(`${from}>${to}`, flow)
    for (const connection of this.#connections) connection.maybeCut()
  }

  /** Removes all faults. */
  heal(): void {
    this.#flows.clear()
  }

  /** Each argument is a member name, or an id from a request, which is resolved to a name. */
  #flowBetween(from: string, to: string): Flow {
    const nameOf = (one: string): string => this.#ids.get(one) ?? one
    return this.#flows.get(`${nameOf(from)}>${nameOf(to)}`) ?? PASS
  }

  close(): void {
    for (const server of this.#servers.values()) server.close()
    for (const connection of this.#connections) connection.destroy()
  }
}

async function listen(server: Server, port: number): Promise<void> {
  await once(server.listen(port, '127.0.0.1'), 'listening')
}

interface ConnectionOptions {
  readonly target: number
  readonly targetName: string
  readonly isTls: boolean
  readonly ownerOf: (port: number) => string
  readonly isDisturbed: () => boolean
  readonly flow: (from: string, to: string) => Flow
  readonly onEnd: (connection: Connection) => void
}

class Connection {
  readonly #options: ConnectionOptions
  readonly #inside: Socket
  #outside: Socket | undefined
  #sender: string | undefined
  #head: Buffer = Buffer.alloc(0)
  #isOver = false

  constructor(inside: Socket, options: ConnectionOptions) {
    this.#inside = inside
    this.#options = options
    inside.setNoDelay(true)
    this.#watch(inside)
    if (options.isTls) {
      this.#connect()
      return
    }
    const onHead = (bytes: Buffer): void => {
      this.#head = Buffer.concat([this.#head, bytes])
      const text = this.#head.toString('latin1')
      if (!text.includes('\r\n\r\n') && this.#head.length < HEAD_BYTES_MAX) return
      inside.off('data', onHead)
      inside.pause()
      this.#sender = SENDER.exec(text)?.[1]
      this.#connect()
    }
    inside.on('data', onHead)
  }

  #watch(socket: Socket): void {
    socket.on('error', () => this.destroy())
    socket.on('close', () => this.destroy())
  }

  #connect(): void {
    if (this.maybeCut()) return
    const outside = connect(this.#options.target, '127.0.0.1')
    outside.setNoDelay(true)
    this.#outside = outside
    this.#watch(outside)
    void this.#carry(this.#inside, outside, () => this.#flow('request'))
    void this.#carry(outside, this.#inside, () => this.#flow('response'))
  }

  #flow(direction: 'request' | 'response'): Flow {
    const { targetName, ownerOf, isDisturbed, flow } = this.#options
    if (!isDisturbed()) return PASS
    this.#sender ??= ownerOf(this.#inside.remotePort ?? 0)
    const sender = this.#sender
    return direction === 'request' ? flow(sender, targetName) : flow(targetName, sender)
  }

  /** Closes the connection if either direction is cut, and returns whether it did. */
  maybeCut(): boolean {
    const isStream = this.#head.includes('GET /raft/stream')
    const isCut = (flow: Flow): boolean =>
      flow.kind === 'cut' || (flow.kind === 'reset' && isStream && !flow.allowsStreams)
    if (!isCut(this.#flow('request')) && !isCut(this.#flow('response'))) return false
    this.destroy()
    return true
  }

  async #carry(from: Socket, to: Socket, flow: () => Flow): Promise<void> {
    const first = from === this.#inside ? this.#head : Buffer.alloc(0)
    if (first.length > 0) await this.#pass(first, to, flow)
    try {
      for await (const bytes of from) {
        await this.#pass(bytes as Buffer, to, flow)
        if (this.#isOver) return
      }
    } catch {
      // A lost connection is expected here.
    }
    to.end()
  }

  async #pass(bytes: Buffer, to: Socket, flow: () => Flow): Promise<void> {
    let left = bytes
    while (left.length > 0 && !this.#isOver) {
      const now = flow()
      if (now.kind === 'hold') {
        await pause(LOOK_MS)
        continue
      }
      if (now.kind === 'reset' && now.isDue()) return this.destroy()
      if (now.kind === 'delay') await pause(now.ms)
      const portion =
        now.kind === 'slow'
          ? Math.max(1, Math.floor((now.bytesPerSecond * LOOK_MS) / 1000))
          : left.length
      if (now.kind === 'slow') await pause(LOOK_MS)
      const hasRoom = to.write(left.subarray(0, portion))
      left = left.subarray(portion)
      if (!hasRoom && !this.#isOver) await this.#drained(to)
    }
  }

  #drained(socket: Socket): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        socket.off('drain', finish)
        socket.off('close', finish)
        resolve()
      }
      socket.on('drain', finish)
      socket.on('close', finish)
    })
  }

  destroy(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#inside.destroy()
    this.#outside?.destroy()
    this.#options.onEnd(this)
  }
}
