import { type ConnectionOptions, createSecureContext, type SecureContext } from 'node:tls'
import { decodePem } from '../fs/text-file.js'
import { type CertificatePair, ReloadedPair } from './reloaded-pair.js'
import { systemCas } from './system-cas.js'
import { opensslCiphers, secureVersion, type TlsVersion } from './tls.js'
import { type Trust, trustIn } from './trusted-cas.js'

/** TLS options of a pure client, which has no listener. Files are paths; '' = not given. */
interface OutgoingTlsOptions {
  /** The client certificate; '' = none. */
  readonly certFile: string
  readonly keyFile: string
  /** The trusted CAs; '' = the system's. */
  readonly trustedCaFile: string
  /** Whether to trust any server. */
  readonly skipVerification: boolean
  readonly minVersion: TlsVersion
  /** undefined = the newest. */
  readonly maxVersion: TlsVersion | undefined
  /** Go names of TLS 1.2 suites; empty = the default list. */
  readonly cipherSuites: readonly string[]
}

/** JavaScript callers may pass other forms that Node.js accepts, such as an array of CAs. */
const normalized = (pem: string | Buffer): string =>
  typeof pem === 'string' || pem instanceof Uint8Array ? decodePem(pem) : pem

/** A gRPC client's TLS context from PEM data. Without `ca`, the system's CAs are trusted. */
export function outgoingContext(pem: {
  readonly ca: string | Buffer | undefined
  readonly cert: string | Buffer | undefined
  readonly key: string | Buffer | undefined
}): SecureContext {
  const ca = (pem.ca && normalized(pem.ca)) ?? systemCas()
  return createSecureContext({
    ciphers: opensslCiphers([]),
    // As in Go, every certificate in the file is a trust anchor, even an intermediate CA.
    allowPartialTrustChain: true,
    ...(ca === undefined ? {} : { ca }),
    ...(pem.cert === undefined ? {} : { cert: normalized(pem.cert) }),
    ...(pem.key === undefined ? {} : { key: normalized(pem.key) }),
  })
}

/**
 * Returns a function that gives the options for one connection. Certificate, key and CAs are
 * reloaded when their files change. Throws if a file cannot be read initially, or if certificate
 * and key do not match.
 */
export function outgoingTls(options: OutgoingTlsOptions): () => ConnectionOptions {
  const { certFile, keyFile, trustedCaFile, maxVersion } = options
  const pair = certFile === '' && keyFile === '' ? undefined : new ReloadedPair(certFile, keyFile)
  pair?.current()
  const trustNow = trustIn(trustedCaFile, systemCas)
  const common: ConnectionOptions = {
    rejectUnauthorized: !options.skipVerification,
    minVersion: secureVersion(options.minVersion),
    ciphers: opensslCiphers(options.cipherSuites),
    allowPartialTrustChain: true,
    ...(maxVersion === undefined ? {} : { maxVersion: secureVersion(maxVersion) }),
  }
  let cached:
    | {
        readonly presented: CertificatePair | undefined
        readonly trust: Trust
        context: SecureContext
      }
    | undefined
  return () => {
    const presented = pair?.current()
    const trust = trustNow()
    const dialled = {
      ...common,
      ...presented,
      ...(trust.pem === undefined ? {} : { ca: trust.pem }),
    }
    if (cached === undefined || cached.presented !== presented || cached.trust !== trust)
      cached = { presented, trust, context: createSecureContext(dialled) }
    return { ...dialled, secureContext: cached.context }
  }
}
