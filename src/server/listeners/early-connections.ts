import type { Socket } from 'node:net'
import { closeAfter } from '../../platform/sockets/accepted-sockets.js'
import { type FirstBytes, TLS_HANDSHAKE } from '../../platform/sockets/protocol-detection.js'

const PROBE = /^GET \/(livez|readyz|console)[ /?]/
/** Enough to match `PROBE`. */
const PROBE_BYTES = 'GET /console/'.length
/** A TLS record header ends with the length of the record (RFC 8446 5.1). */
const RECORD_HEADER_BYTES = 5

/** How a listener responds to probes before it serves. */
export interface ProbeService {
  /** Responds to one request and closes the connection. */
  readonly respond: (socket: Socket) => void
  readonly isPlainAllowed: boolean
  /**
   * Starts a TLS handshake for HTTP/1.1, and adds the decrypted socket as an early connection.
   * Undefined without TLS.
   */
  readonly decrypt: ((socket: Socket, head: Buffer) => void) | undefined
}

type Release = (socket: Socket, isDecrypted: boolean) => void

function isComplete(head: Buffer): boolean {
  if (head[0] !== TLS_HANDSHAKE) return head.length >= PROBE_BYTES || head.includes('\n')
  if (head.length < RECORD_HEADER_BYTES) return false
  return head.length >= RECORD_HEADER_BYTES + head.readUInt16BE(RECORD_HEADER_BYTES - 2)
}

/**
 * Whether a ClientHello offers HTTP/2 alone, as gRPC clients do. ALPN prefixes each name with its
 * length. Random bytes that match by chance only make a probe wait.
 */
const offersOnlyHttp2 = (hello: Buffer): boolean =>
  hello.includes('\x02h2') && !hello.includes('\x08http/1.1')

/**
 * The connections that arrive before a listener serves. They wait, as in etcd, so a gRPC client
 * uses its other endpoints meanwhile. Only `/livez`, `/readyz` and the console's page get a
 * response.
 */
export class EarlyConnections {
  readonly #firstBytes: FirstBytes
  readonly #timeoutMs: number
  readonly #waiting = new Map<Socket, { cancelDeadline: () => void; isDecrypted: boolean }>()
  #probes: ProbeService | undefined
  #release: Release | undefined

  constructor(firstBytes: FirstBytes, timeoutMs: number) {
    this.#firstBytes = firstBytes
    this.#timeoutMs = timeoutMs
  }

  add(socket: Socket, isDecrypted = false): void {
    const probes = this.#probes
    if (probes === undefined || this.#release !== undefined) {
      this.#wait(socket, isDecrypted)
      return
    }
    this.#firstBytes.readHead(socket, isComplete, (head) => {
      const isTls = !isDecrypted && head[0] === TLS_HANDSHAKE
      if (this.#release === undefined && isTls && probes.decrypt && !offersOnlyHttp2(head)) {
        probes.decrypt(socket, head)
        return
      }
      socket.unshift(head)
      const isProbe = PROBE.test(head.toString('latin1', 0, PROBE_BYTES))
      if (this.#release !== undefined) this.#wait(socket, isDecrypted)
      else if (isProbe && (isDecrypted || probes.isPlainAllowed)) probes.respond(socket)
      else this.#wait(socket, isDecrypted)
    })
  }

  serveProbes(probes: ProbeService): void {
    this.#probes = probes
    for (const [socket, isDecrypted] of this.#takeWaiting()) this.add(socket, isDecrypted)
  }

  /** Passes on the waiting connections, and later those that are still being inspected. */
  release(release: Release): void {
    this.#release = release
    for (const [socket, isDecrypted] of this.#takeWaiting()) {
      // A client thread takes over a socket with one chunk of its bytes. From Node.js 26 on, `read`
      // joins chunks only if it is given a size.
      if (socket.readableLength > 0) socket.unshift(socket.read(socket.readableLength))
      release(socket, isDecrypted)
    }
  }

  #wait(socket: Socket, isDecrypted: boolean): void {
    if (this.#release !== undefined) {
      this.#release(socket, isDecrypted)
      return
    }
    this.#waiting.set(socket, { cancelDeadline: closeAfter(socket, this.#timeoutMs), isDecrypted })
    socket.once('close', () => this.#waiting.delete(socket))
  }

  #takeWaiting(): (readonly [Socket, boolean])[] {
    const all = [...this.#waiting]
    this.#waiting.clear()
    for (const [, { cancelDeadline }] of all) cancelDeadline()
    return all.flatMap(([socket, { isDecrypted }]) =>
      socket.destroyed ? [] : [[socket, isDecrypted] as const],
    )
  }
}
