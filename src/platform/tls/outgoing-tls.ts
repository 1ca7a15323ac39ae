import { type ConnectionOptions, createSecureContext, type SecureContext } from 'node:tls'
import { isBytes } from '../../base/any-realm.js'
import type { Log } from '../../ports/log.js'
import { decodePem } from '../fs/text-file.js'
import { withoutCas } from './connect-tls.js'
import { opensslCiphers } from './openssl-ciphers.js'
import { pemForOpenssl } from './pem.js'
import { type CertificatePair, ReloadedPair } from './reloaded-pair.js'
import { systemCas } from './system-cas.js'
import { secureVersion, type TlsVersion } from './tls.js'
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
  /** Receives warnings about the files. */
  readonly log?: Log
}

/** JavaScript callers may pass other forms that Node.js accepts, such as an array. */
const normalized = (pem: string | Buffer): string =>
  typeof pem === 'string' || isBytes(pem) ? pemForOpenssl(decodePem(pem)) : pem

/** The options for `connectTls` from PEM data. Without `ca`, the system's CAs are trusted. */
export function outgoingPem(pem: {
  readonly ca: string | Buffer | undefined
  readonly cert: string | Buffer | undefined
  readonly key: string | Buffer | undefined
}): ConnectionOptions {
  // An empty `ca` is an empty file, which trusts nobody.
  const ca = pem.ca === '' ? '' : pem.ca || systemCas()
  const options = {
    ciphers: opensslCiphers([]),
    ca,
    ...(pem.cert === undefined ? {} : { cert: normalized(pem.cert) }),
    ...(pem.key === undefined ? {} : { key: normalized(pem.key) }),
  }
  return { ca, secureContext: createSecureContext(withoutCas(options)) }
}

/**
 * Returns a function that gives the options for `connectTls`. Certificate, key and CAs are
 * reloaded when their files change. Throws if a file cannot be read initially, or if certificate
 * and key do not match.
 */
export function outgoingTls(options: OutgoingTlsOptions): () => ConnectionOptions {
  const { certFile, keyFile, trustedCaFile, maxVersion, log } = options
  const pair =
    certFile === '' && keyFile === '' ? undefined : new ReloadedPair(certFile, keyFile, log)
  pair?.current()
  const trustNow = trustIn(trustedCaFile, systemCas, log)
  const common: ConnectionOptions = {
    rejectUnauthorized: !options.skipVerification,
    minVersion: secureVersion(options.minVersion),
    ciphers: opensslCiphers(options.cipherSuites),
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
    const dialled = { ...common, ...presented, ca: trust.pem }
    if (cached === undefined || cached.presented !== presented || cached.trust !== trust)
      cached = { presented, trust, context: createSecureContext(withoutCas(dialled)) }
    return { ...dialled, secureContext: cached.context }
  }
}
