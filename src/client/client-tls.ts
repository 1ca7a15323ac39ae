import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls'
import { certificatesIn } from '../platform/certificate-path.js'
import { connectTls } from '../platform/connect-tls.js'
import { outgoingContext, outgoingTls } from '../platform/outgoing-tls.js'
import { serverNameProblem } from './server-name.js'

/** How a client proves who it is and whom it trusts: paths of PEM files, or PEM itself. */
export interface ClientTls {
  /** The authorities that a server's certificate must come from. Default: those of the machine. */
  readonly caFile?: string | undefined
  /** What the client shows a server that asks for a certificate; both or none. */
  readonly certFile?: string | undefined
  readonly keyFile?: string | undefined
  /** The same three as PEM. They overrule files. */
  readonly ca?: string | Buffer | undefined
  readonly cert?: string | Buffer | undefined
  readonly key?: string | Buffer | undefined
  /** Takes any server for the right one. For tests only. */
  readonly skipVerify?: boolean | undefined
  /** The name that a server's certificate must have. Default: the endpoint's host. */
  readonly serverName?: string | undefined
}

/** Makes one TLS connection to where `options` lead. */
export type TlsDialer = (options: ConnectionOptions) => TLSSocket

/**
 * Throws when a file cannot be read, or certificate and key do not belong together. Those of files
 * are read again for a new connection when they changed.
 */
export function tlsDialer(tls: ClientTls): TlsDialer {
  const { skipVerify = false, serverName = '' } = tls
  const current = [tls.ca, tls.cert, tls.key].some((pem) => pem !== undefined)
    ? fromPem(tls)
    : fromFiles(tls)
  const named = serverName === '' ? {} : { servername: serverName }
  return (options) => {
    const all = { ...options, ...current(), ...named, checkServerIdentity: serverNameProblem }
    return skipVerify ? connect(all) : connectTls(all, () => certificatesIn(String(all.ca ?? '')))
  }
}

function fromPem({ ca, cert, key, skipVerify = false }: ClientTls): () => ConnectionOptions {
  const secureContext = outgoingContext({ ca, cert, key })
  const common = { secureContext, rejectUnauthorized: !skipVerify }
  return () => (ca === undefined ? common : { ...common, ca })
}

function fromFiles(tls: ClientTls): () => ConnectionOptions {
  const { caFile = '', certFile = '', keyFile = '', skipVerify = false } = tls
  if ((certFile === '') !== (keyFile === ''))
    throw new Error(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`)
  return outgoingTls({
    certFile,
    keyFile,
    trustedCaFile: caFile,
    skipVerification: skipVerify,
    minVersion: 'TLS1.2',
    maxVersion: undefined,
    cipherSuites: [],
  })
}
