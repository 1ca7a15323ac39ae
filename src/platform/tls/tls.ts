import { constants, X509Certificate } from 'node:crypto'
import {
  type ConnectionOptions,
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type SecureVersion,
  type TLSSocket,
} from 'node:tls'

import type { Log } from '../../ports/log.js'
import { caExpiryOf, endOf } from './ca-expiry.js'
import { expiryOf } from './certificate-expiry.js'
import {
  certificatesIn,
  parseCertificates,
  warnOfUnusable,
  withMismatchedIssuer,
} from './certificate-file.js'
import { nameProblem, namesOf } from './certificate-names.js'
import { ClientVerifier, type VerificationFailure } from './client-verifier.js'
import { withoutCas } from './connect-tls.js'
import { opensslCiphers } from './openssl-ciphers.js'
import { hasIssuerCycle } from './peer-chain.js'
import { type CertificatePair, ReloadedPair } from './reloaded-pair.js'
import { RevocationList } from './revocation-list.js'
import { serverNameProblem } from './server-name.js'
import { systemCas } from './system-cas.js'
import { type Trust, trustIn } from './trusted-cas.js'

export type TlsVersion = 'TLS1.2' | 'TLS1.3'

/**
 * TLS options of one side: its own certificate, trusted CAs and allowed clients. Files are paths;
 * '' = not given.
 */
export interface TlsOptions {
  readonly certFile: string
  readonly keyFile: string
  /** Identity used when we dial; the server's own when ''. */
  readonly clientCertFile: string
  readonly clientKeyFile: string
  readonly trustedCaFile: string
  /** Whether clients must present a certificate from a trusted CA. `trustedCaFile` implies it. */
  readonly clientCertAuth: boolean
  readonly minVersion: TlsVersion
  /** undefined = the newest. */
  readonly maxVersion: TlsVersion | undefined
  /** Go names of TLS 1.2 suites; empty = the default list. */
  readonly cipherSuites: readonly string[]
  /** Skips verification of the servers that we dial, for self-signed peers (auto TLS). */
  readonly skipServerVerification: boolean
  /** The remote certificate must carry one of these names; default: any name. */
  readonly allowedCommonNames?: readonly string[]
  readonly allowedHostnames?: readonly string[]
  /** A CRL file, reloaded when it changes. It also applies to open connections. Default: none. */
  readonly revocationListFile?: string
  /**
   * How often the certificates of open connections are re-verified, ms. Connections with an expired
   * certificate are closed. Default 0: never, as in etcd.
   */
  readonly recheckIntervalMs?: number
  /** Receives a warning when changed files cannot be loaded. */
  readonly log?: Log | undefined
}

export const secureVersion = (version: TlsVersion): SecureVersion =>
  version.replace('TLS', 'TLSv') as SecureVersion

/**
 * As in Go. A client could present another certificate in a renegotiation, and it would not be
 * verified.
 */
const noRenegotiation = (): number => constants.SSL_OP_NO_RENEGOTIATION
/** A resumed session would admit a certificate that has since expired or been revoked. */
const noTickets = (): number => constants.SSL_OP_NO_TICKET
/** OpenSSL requires a session id context, to separate listeners. Any string will do. */
const SESSION_CONTEXT = 'etcd'

/** A secure context with the certificate pair and CAs that it was built from. */
interface CachedContext {
  readonly pair: CertificatePair
  readonly trust: Trust
  readonly context: SecureContext
}

/**
 * The certificates of one listener and of its outgoing connections. Certificate, key and trusted
 * CAs are reloaded when their files change.
 */
export class TlsIdentity {
  readonly options: TlsOptions
  readonly revocationList: RevocationList | undefined
  readonly #pair: ReloadedPair
  readonly #clientPair: ReloadedPair
  /** The CAs for the servers that we dial. */
  readonly #trust: () => Trust
  /** The CAs for clients: never those of the system, which issue certificates to anyone. */
  readonly #clientTrust: () => Trust
  #server: CachedContext | undefined
  #client: CachedContext | undefined
  #hasHadIssuerCycle = false
  readonly #verifier: ClientVerifier

  /** Throws if a file cannot be read, or if certificate and key do not match. */
  constructor(options: TlsOptions) {
    const { certFile, keyFile, clientCertFile, clientKeyFile, log } = options
    this.options = options
    this.#pair = new ReloadedPair(certFile, keyFile, log)
    this.#clientPair =
      clientCertFile === ''
        ? this.#pair
        : new ReloadedPair(clientCertFile, clientKeyFile || keyFile, log)
    const { revocationListFile: list = '' } = options
    this.revocationList = list === '' ? undefined : new RevocationList(list, log)
    const { trustedCaFile, skipServerVerification } = options
    const noCas = (): string => ''
    this.#trust = trustIn(trustedCaFile, skipServerVerification ? noCas : systemCas, log)
    this.#clientTrust = trustedCaFile === '' ? trustIn('', noCas) : this.#trust
    this.#verifier = new ClientVerifier({
      trust: this.#clientTrust,
      hasHadIssuerCycle: () => this.#hasHadIssuerCycle,
      allowedCommonNames: options.allowedCommonNames ?? [],
      allowedHostnames: options.allowedHostnames ?? [],
      revocationList: this.revocationList,
    })
    this.serverContext()
    this.#clientPair.current()
  }

  get asksForClientCertificate(): boolean {
    return this.options.clientCertAuth || this.options.trustedCaFile !== ''
  }

  /** The CAs that clients are verified against, from the newest good file. */
  get clientCas(): Trust['anchors'] {
    return this.#clientTrust().anchors
  }

  /** The names in the certificates that we present, as a server and when we dial. */
  get ownNames(): string[] {
    return [this.#pair, this.#clientPair].flatMap((pair) => {
      const names = namesOf(new X509Certificate(pair.current().cert).toLegacyObject())
      return names === undefined ? [] : [names.commonName, ...names.dnsNames, ...names.ipAddresses]
    })
  }

  /**
   * The context for the next handshake: the same object until files are reloaded. If they are
   * incomplete or do not match, the last good ones stay in use.
   */
  serverContext(): SecureContext {
    const pair = this.#pair.current()
    const trust = this.#clientTrust()
    if (this.#server?.pair !== pair || this.#server.trust !== trust) {
      const { log, certFile, trustedCaFile } = this.options
      if (log !== undefined && trustedCaFile !== '')
        warnOfUnusable(log, certFile, withMismatchedIssuer(pair.cert, trust.pem))
      // OpenSSL needs these CAs only to tell clients their names. Its own verification result is
      // not used.
      const cas = this.asksForClientCertificate ? trust.anchors : undefined
      this.#hasHadIssuerCycle ||= hasIssuerCycle(cas ?? [])
      const options: SecureContextOptions = {
        ...pair,
        ...this.#common(),
        ...(cas === undefined ? {} : { ca: cas.map(String) }),
        sessionIdContext: SESSION_CONTEXT,
        secureOptions: this.asksForClientCertificate
          ? noRenegotiation() | noTickets()
          : noRenegotiation(),
      }
      this.#server = { pair, trust, context: createSecureContext(options) }
    }
    return this.#server.context
  }

  /**
   * Why a client that completed its handshake is rejected, or `undefined`. If no client certificate
   * is required, every client is accepted.
   */
  verifyClient(socket: TLSSocket): VerificationFailure | undefined {
    return this.asksForClientCertificate ? this.#verifier.verify(socket) : undefined
  }

  /** Why a connected client must be disconnected, or `undefined`. */
  reverifyClient(socket: TLSSocket): string | undefined {
    return this.#verifier.reverify(socket)
  }

  /** A cheap check, for many connections, of whether a client is revoked or its CA removed. */
  clientDistrustCheck(): (socket: TLSSocket) => boolean {
    return this.#verifier.distrustCheck()
  }

  /** The CAs for the servers that we dial, from the newest good file. */
  get serverTrust(): Trust {
    return this.#trust()
  }

  /** The options of `connectTls` for one connection, with the newest good pair of files. */
  clientOptions(): ConnectionOptions {
    const { skipServerVerification } = this.options
    const pair = this.#clientPair.current()
    const trust = this.#trust()
    const options = {
      ...pair,
      ...this.#common(),
      ca: trust.pem,
      rejectUnauthorized: !skipServerVerification,
      checkServerIdentity: this.#checkServer,
    }
    if (this.#client?.pair !== pair || this.#client.trust !== trust) {
      this.#client = { pair, trust, context: createSecureContext(withoutCas(options)) }
    }
    return { ...options, secureContext: this.#client.context }
  }

  /** The smallest RSA key among our own certificates and the CA file; undefined without any. */
  smallestRsaKey(): { readonly file: string; readonly bits: number } | undefined {
    const { certFile, clientCertFile, trustedCaFile } = this.options
    const files = [
      [certFile, parseCertificates(this.#pair.current().cert)],
      [clientCertFile || certFile, parseCertificates(this.#clientPair.current().cert)],
      [trustedCaFile, trustedCaFile === '' ? [] : this.#trust().parsed],
    ] as const
    const keys = files.flatMap(([file, certificates]) =>
      certificates.flatMap(({ rsa }) => rsa?.bits ?? []).map((bits) => ({ file, bits })),
    )
    return keys.sort((a, b) => a.bits - b.bits)[0]
  }

  /** The earliest expiry among our own certificates, ms since 1970, and its file. */
  earliestExpiry(): { readonly file: string; readonly endMs: number } {
    const { certFile, clientCertFile } = this.options
    const server = { file: certFile, endMs: expiryOf(this.#pair.current()) }
    const client = { file: clientCertFile, endMs: expiryOf(this.#clientPair.current()) }
    return client.endMs < server.endMs ? client : server
  }

  /**
   * When the trusted CA that signed our certificate expires, ms since 1970. If another CA signed
   * it, when the last trusted CA expires. Undefined without a CA file.
   */
  caExpiryMs(): number | undefined {
    if (this.options.trustedCaFile === '') return undefined
    const { anchors } = this.#trust()
    const [own, ...issuers] = certificatesIn(this.#pair.current().cert)
    if (own === undefined || anchors.length === 0) return undefined
    const lastMs = Math.max(...anchors.map(endOf))
    return Math.min(lastMs, caExpiryOf(own, [...issuers, ...anchors]) ?? lastMs)
  }

  /** As in etcd, the name allowlist also applies to the servers that we dial. */
  readonly #checkServer: NonNullable<ConnectionOptions['checkServerIdentity']> = (
    host,
    certificate,
  ) => {
    const { allowedCommonNames = [], allowedHostnames = [] } = this.options
    const wrongHost = serverNameProblem(host, certificate)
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
      // As in Go, every certificate in the file is a trust anchor, even an intermediate CA.
      allowPartialTrustChain: true,
    }
  }
}
