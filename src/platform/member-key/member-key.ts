/** Mutual TLS between members that know each other by their public keys, without a CA. */
import {
  constants,
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
} from 'node:crypto'
import type { Socket } from 'node:net'
import {
  type ConnectionOptions,
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type SecureContextOptions,
  type Server,
  type TLSSocket,
} from 'node:tls'
import { HANDSHAKE_TIMEOUT_MS } from '../sockets/protocol-detection.js'
import { certificateFor } from './key-certificate.js'

/** The ALPN name of HTTP/1.1 between member keys. It sets such a handshake apart from others. */
export const KEY_PROTOCOL = 'etcd-member-key/1'
const WRONG_KEY = 'the process at this peer URL does not have the recorded key of the member'

const provedKeys = new WeakMap<Socket, string>()

/** The fingerprint of the key that the caller on this connection has proved; undefined if none. */
export const provedKeyOf = (socket: Socket): string | undefined => provedKeys.get(socket)

const fingerprintOf = (publicKey: KeyObject): string =>
  createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('base64url')

function remoteKeyOf(socket: TLSSocket): string | undefined {
  try {
    const certificate = socket.getPeerX509Certificate()
    return certificate && fingerprintOf(certificate.publicKey)
  } catch {
    // The certificate has a key that Node.js cannot represent.
    return undefined
  }
}

/** A new private key, as PEM. */
export const generateKeyPem = (): string =>
  generateKeyPairSync('ec', { namedCurve: 'P-256' })
    .privateKey.export({ type: 'pkcs8', format: 'pem' })
    .toString()

/** The private key of a data directory. */
export class MemberKey {
  /** The SHA-256 of the public key, in base64url. */
  readonly fingerprint: string
  readonly #options: SecureContextOptions
  readonly #context: SecureContext

  /** Throws if `pem` is not a usable private key. */
  constructor(pem: string) {
    const privateKey = createPrivateKey(pem)
    this.fingerprint = fingerprintOf(createPublicKey(privateKey))
    this.#options = {
      key: pem,
      cert: certificateFor(privateKey),
      ca: [],
      minVersion: 'TLSv1.3',
      // The cheapest cipher on CPUs with AES instructions comes first.
      ciphers: 'TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256',
      secureOptions: constants.SSL_OP_NO_TICKET,
    }
    this.#context = createSecureContext(this.#options)
  }

  /**
   * Connects to a process that must prove one of `keys`, or any key if that is undefined. A failure
   * destroys the socket with an error, before any written data is sent.
   */
  connect(target: ConnectionOptions, keys: readonly string[] | undefined): TLSSocket {
    const socket = connect({
      ...target,
      secureContext: this.#context,
      ALPNProtocols: [KEY_PROTOCOL],
      rejectUnauthorized: false,
    })
    return socket.prependOnceListener('secureConnect', () => {
      const key = socket.alpnProtocol === KEY_PROTOCOL ? remoteKeyOf(socket) : undefined
      if (key === undefined || keys?.includes(key) === false) socket.destroy(new Error(WRONG_KEY))
    })
  }

  /** A server that accepts every caller with a key. `provedKeyOf` tells which key that is. */
  createServer(onSecure: (socket: TLSSocket) => void): Server {
    const options = {
      ...this.#options,
      ALPNProtocols: [KEY_PROTOCOL],
      requestCert: true,
      rejectUnauthorized: false,
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
      noDelay: true,
    }
    const server = createServer(options, (socket) => {
      const key = remoteKeyOf(socket)
      if (key === undefined) socket.destroy()
      else {
        provedKeys.set(socket, key)
        onSecure(socket)
      }
    })
    return server.on('tlsClientError', (_, socket) => socket.destroy())
  }
}
