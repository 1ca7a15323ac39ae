import { createCipheriv, createHmac } from 'node:crypto'
import type { Server, TLSSocket } from 'node:tls'
import { underlyingSocket } from '../../runtime/tls-internals.js'
import { setTimeout } from '../timers.js'

/** Alerts that end a handshake (RFC 8446 6). */
export const ALERT = {
  handshakeFailure: 40,
  badCertificate: 42,
  certificateRevoked: 44,
  certificateExpired: 45,
  unknownCa: 48,
  certificateRequired: 116,
} as const
export type Alert = (typeof ALERT)[keyof typeof ALERT]

const FATAL = 2
const ALERT_RECORD = 21
const APPLICATION_RECORD = 23
const TAG_BYTES = 16
/** How long a rejected client has to read the alert, ms. */
const LINGER_MS = 1000

interface Suite {
  readonly hash: 'sha256' | 'sha384'
  readonly cipher: 'aes-128-gcm' | 'aes-256-gcm' | 'chacha20-poly1305'
  readonly keyBytes: number
}

const SUITES: Readonly<Record<string, Suite>> = {
  TLS_AES_128_GCM_SHA256: { hash: 'sha256', cipher: 'aes-128-gcm', keyBytes: 16 },
  TLS_AES_256_GCM_SHA384: { hash: 'sha384', cipher: 'aes-256-gcm', keyBytes: 32 },
  TLS_CHACHA20_POLY1305_SHA256: { hash: 'sha256', cipher: 'chacha20-poly1305', keyBytes: 32 },
}

/** HKDF-Expand-Label of RFC 8446 7.1, for outputs no longer than one hash. */
function expandLabel(hash: string, secret: Uint8Array, label: string, bytes: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`)
  const info = [Buffer.from([0, bytes, name.length]), name, Buffer.from([0, 1])]
  return createHmac(hash, secret).update(Buffer.concat(info)).digest().subarray(0, bytes)
}

/** Encrypts an alert as the first record under the server's TLS 1.3 traffic secret. */
function firstAlert(suite: Suite, secret: Uint8Array, alert: number): Buffer {
  const key = expandLabel(suite.hash, secret, 'key', suite.keyBytes)
  const nonce = expandLabel(suite.hash, secret, 'iv', 12)
  const content = Buffer.from([FATAL, alert, ALERT_RECORD])
  const header = Buffer.from([APPLICATION_RECORD, 3, 3, 0, content.length + TAG_BYTES])
  // The Node.js typings have an overload per cipher, but all three have the same API.
  const cipher = createCipheriv(suite.cipher as 'aes-128-gcm', key, nonce, {
    authTagLength: TAG_BYTES,
  })
  cipher.setAAD(header, { plaintextLength: content.length })
  return Buffer.concat([header, cipher.update(content), cipher.final(), cipher.getAuthTag()])
}

/**
 * Rejects connections of a TLS server during the handshake, with an alert that gives the reason.
 * Node.js has no API for this: it completes each handshake, after which the socket can only be
 * closed. But while `secureConnection` is emitted, the server's last flight has not been sent, so
 * an alert written to the underlying socket is the next record that the client reads. Up to TLS 1.2
 * the alert is plaintext. TLS 1.3 requires encrypting it with the secret from the `keylog` event.
 */
export class HandshakeAlerts {
  readonly #secrets = new WeakMap<TLSSocket, Buffer>()

  constructor(server: Server) {
    server.on('keylog', (line, socket) => {
      const [label, , secret = ''] = line.toString('latin1').trim().split(' ')
      if (label === 'SERVER_TRAFFIC_SECRET_0') this.#secrets.set(socket, Buffer.from(secret, 'hex'))
    })
  }

  /** Discards the traffic secret, which only a rejection needs. */
  accept(socket: TLSSocket): void {
    this.#secrets.delete(socket)
  }

  /**
   * Closes the connection with this alert. Works only while `secureConnection` is emitted. If
   * Node.js does not expose the underlying socket, the connection is closed without an alert.
   */
  reject(socket: TLSSocket, alert: Alert): void {
    const underlying = underlyingSocket(socket)
    const record = this.#record(socket, alert)
    this.#secrets.delete(socket)
    socket.on('error', () => undefined)
    if (underlying === undefined || record === undefined) {
      socket.destroy()
      return
    }
    underlying.on('error', () => undefined)
    underlying.end(record)
    // Drain the client's data: closing with unread data would reset the connection, and the client
    // would not see the alert.
    socket.resume()
    const timer = setTimeout(() => socket.destroy(), LINGER_MS)
    socket.once('close', () => clearTimeout(timer))
  }

  #record(socket: TLSSocket, alert: Alert): Buffer | undefined {
    if (socket.getProtocol() !== 'TLSv1.3')
      return Buffer.from([ALERT_RECORD, 3, 3, 0, 2, FATAL, alert])
    const suite = SUITES[socket.getCipher().standardName]
    const secret = this.#secrets.get(socket)
    return suite && secret && firstAlert(suite, secret, alert)
  }
}
