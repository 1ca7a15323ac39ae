import { constants } from 'node:crypto'
import {
  type ConnectionOptions,
  checkServerIdentity,
  connect,
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type SecureVersion,
  type TLSSocket,
} from 'node:tls'

import { opensslCipherName } from '../base/net/cipher-suites.js'
import type { Log } from '../ports/log.js'
import { endOf } from './certificate-end.js'
import { nameProblem, namesOf } from './certificate-names.js'
import { ClientVerdict, type Refusal } from './client-verdict.js'
import { connectTls } from './connect-tls.js'
import { type CertificatePair, ReloadedPair } from './reloaded-pair.js'
import { RevocationList } from './revocation-list.js'
import { systemAuthorities } from './system-authorities.js'
import { type Trust, trustIn } from './trusted-authorities.js'

export type TlsVersion = 'TLS1.2' | 'TLS1.3'

/**
 * One side's TLS set-up: which files identify us, whom we trust, whom we let in. Paths; '' = not
 * given.
 */
export interface TlsOptions {
  readonly certFile: string
  readonly keyFile: string
  /** Identity used when we dial; the server's own when ''. */
  readonly clientCertFile: string
  readonly clientKeyFile: string
  readonly trustedCaFile: string
  /**
   * Whether a client must show a certificate signed by the trusted CA. A trusted CA alone asks for
   * it too.
   */
  readonly clientCertAuth: boolean
  readonly minVersion: TlsVersion
  /** undefined = the newest. */
  readonly maxVersion: TlsVersion | undefined
  /** Go names of TLS 1.2 suites; empty = the default list. */
  readonly cipherSuites: readonly string[]
  /**
   * Names of the certificate we accept when dialling self-signed peers (auto TLS) are not checked.
   */
  readonly skipServerVerification: boolean
  /** Names of which the certificate of a server that we dial must carry one; default any. */
  readonly allowedCommonNames?: readonly string[]
  readonly allowedHostnames?: readonly string[]
  /** A list of revoked certificates, read again when it changed; default none. */
  readonly revocationListFile?: string
  /**
   * How often the certificates of open connections are judged again, ms. Those that ended or were
   * revoked since are closed. Default 0: never, as in etcd.
   */
  readonly recheckIntervalMs?: number
  /** Gets a warning when files that changed cannot be used. */
  readonly log?: Log | undefined
}

/** TLS 1.3 chooses among its own suites; etcd's flag is about the older ones. */
const isBefore13 = (name: string): boolean => !name.startsWith('TLS_')
const TLS13_SUITES = 'TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256'

export const secureVersion = (version: TlsVersion): SecureVersion =>
  version.replace('TLS', 'TLSv') as SecureVersion

/** What Go offers by itself, but for its suites of CBC. */
const DEFAULT_SUITES = [
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'ECDHE-ECDSA-CHACHA20-POLY1305',
  'ECDHE-RSA-CHACHA20-POLY1305',
]

/** OpenSSL's cipher list for Go's suite names; none = the default list. */
export function opensslCiphers(goNames: readonly string[]): string {
  const known = goNames.flatMap((name) => opensslCipherName(name) ?? []).filter(isBefore13)
  return [TLS13_SUITES, ...(goNames.length === 0 ? DEFAULT_SUITES : known)].join(':')
}

/**
 * As in Go. A client could show another certificate in a second handshake on its connection, and no
 * one would judge that.
 */
const ONE_HANDSHAKE = constants.SSL_OP_NO_RENEGOTIATION
/** A resumed session would let in a certificate that has expired or was revoked since. */
const JUDGED_ANEW = constants.SSL_OP_NO_TICKET
/** Any text: it keeps sessions of another listener apart, and OpenSSL wants one. */
const SESSION_CONTEXT = 'etcd'

/** What a handshake takes, with the files that it was made of. */
interface MadeContext {
  readonly pair: CertificatePair
  readonly trust: Trust
  readonly context: SecureContext
}

/**
 * The certificates of one listener and of the connections dialled in its name. Certificate, key and
 * trusted authorities are read again when their files change.
 */
export class TlsIdentity {
  readonly options: TlsOptions
  readonly #pair: ReloadedPair
  readonly #clientPair: ReloadedPair
  readonly #trust: () => Trust
  #server: MadeContext | undefined
  #client: MadeContext | undefined
  readonly #verdict: ClientVerdict

  /** Throws when a file cannot be read or certificate and key do not belong together. */
  constructor(options: TlsOptions) {
    const { certFile, keyFile, clientCertFile, clientKeyFile, log } = options
    this.options = options
    this.#pair = new ReloadedPair(certFile, keyFile, log)
    this.#clientPair =
      clientCertFile === ''
        ? this.#pair
        : new ReloadedPair(clientCertFile, clientKeyFile || keyFile, log)
    const { revocationListFile: list = '' } = options
    const needsOthers = options.clientCertAuth || !options.skipServerVerification
    const others = needsOthers ? systemAuthorities : () => undefined
    this.#trust = trustIn(options.trustedCaFile, others, log)
    this.#verdict = new ClientVerdict({
      trust: this.#trust,
      allowedCommonNames: options.allowedCommonNames ?? [],
      allowedHostnames: options.allowedHostnames ?? [],
      revocationList: list === '' ? undefined : new RevocationList(list, log),
    })
    this.serverContext()
    this.#clientPair.current()
  }

  get asksForClientCertificate(): boolean {
    return this.options.clientCertAuth || this.options.trustedCaFile !== ''
  }

  /**
   * What the next handshake is to use: the same object until new files are taken up. Files that are
   * not whole, or do not match, leave the last good ones in use.
   */
  serverContext(): SecureContext {
    const pair = this.#pair.current()
    const trust = this.#trust()
    if (this.#server?.pair !== pair || this.#server.trust !== trust) {
      const ca = this.asksForClientCertificate ? trust.pem : undefined
      const options: SecureContextOptions = {
        ...pair,
        ...this.#common(),
        ...(ca === undefined ? {} : { ca }),
        sessionIdContext: SESSION_CONTEXT,
        secureOptions: this.asksForClientCertificate ? ONE_HANDSHAKE | JUDGED_ANEW : ONE_HANDSHAKE,
      }
      this.#server = { pair, trust, context: createSecureContext(options) }
    }
    return this.#server.context
  }

  /**
   * Why a client that completed its handshake is refused, or `undefined`. Where no certificate is
   * asked for, each client is welcome.
   */
  refusal(socket: TLSSocket): Refusal | undefined {
    return this.asksForClientCertificate ? this.#verdict.refusal(socket) : undefined
  }

  /** Why a client that came in at `sinceMs` may not stay: its certificate ended or was revoked. */
  lapse(socket: TLSSocket, sinceMs: number): string | undefined {
    return this.#verdict.lapse(socket, sinceMs)
  }

  /** Options for one connection that we dial, with the newest good pair of files. */
  clientOptions(): ConnectionOptions {
    const { skipServerVerification } = this.options
    const pair = this.#clientPair.current()
    const options = {
      ...pair,
      ...this.#common(),
      rejectUnauthorized: !skipServerVerification,
      checkServerIdentity: this.#checkServer,
    }
    const trust = this.#trust()
    if (this.#client?.pair !== pair || this.#client.trust !== trust) {
      const ca = trust.pem
      const context = createSecureContext({ ...options, ...(ca === undefined ? {} : { ca }) })
      this.#client = { pair, trust, context }
    }
    return { ...options, secureContext: this.#client.context }
  }

  /** Makes a connection with `clientOptions`, to servers with a certificate for any use too. */
  readonly connect = (options: ConnectionOptions): TLSSocket => {
    if (this.options.skipServerVerification) return connect(options)
    return connectTls(options, () => this.#trust().anchors)
  }

  /** When the first of the own certificates ends, ms since 1970, with its file. */
  firstEnd(): { readonly file: string; readonly endMs: number } {
    const { certFile, clientCertFile } = this.options
    const server = { file: certFile, endMs: endOf(this.#pair.current()) }
    const client = { file: clientCertFile, endMs: endOf(this.#clientPair.current()) }
    return client.endMs < server.endMs ? client : server
  }

  /** As etcd does, whom we dial must carry one of the names that we let in. */
  readonly #checkServer: NonNullable<ConnectionOptions['checkServerIdentity']> = (
    host,
    certificate,
  ) => {
    const { allowedCommonNames = [], allowedHostnames = [] } = this.options
    const wrongHost = checkServerIdentity(host, certificate)
    const names = namesOf(certificate)
    if (wrongHost !== undefined || names === undefined) return wrongHost
    const problem = nameProblem(names, { allowedCommonNames, allowedHostnames })
    return problem === undefined ? undefined : new Error(problem)
  }

  #common(): SecureContextOptions {
    const { minVersion, maxVersion, cipherSuites } = this.options
    return {
      minVersion: secureVersion(minVersion),
      ...(maxVersion === undefined ? {} : { maxVersion: secureVersion(maxVersion) }),
      ciphers: opensslCiphers(cipherSuites),
      // As in Go, each certificate of the file is an anchor, an intermediate authority too.
      allowPartialTrustChain: true,
    }
  }
}
