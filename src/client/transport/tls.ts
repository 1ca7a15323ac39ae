import type { ConnectionOptions, TLSSocket } from 'node:tls'
import { connectTls } from '../../platform/tls/connect-tls.js'
import { outgoingPem, outgoingTls } from '../../platform/tls/outgoing-tls.js'

/** The client's certificate and trusted CAs, as paths of PEM files or as PEM data. */
export interface ClientTls {
  /** The CAs that may sign a server's certificate. Default: the system's CAs. */
  readonly caFile?: string | undefined
  /** The client certificate and its key, for mutual TLS. Set both or neither. */
  readonly certFile?: string | undefined
  readonly keyFile?: string | undefined
  /** The same three as PEM data. They take precedence over the files. */
  readonly ca?: string | Buffer | undefined
  readonly cert?: string | Buffer | undefined
  readonly key?: string | Buffer | undefined
  /** Skip the verification of the server's certificate. For tests only. */
  readonly skipVerify?: boolean | undefined
  /** The name that a server's certificate must have. Default: the endpoint's host. */
  readonly serverName?: string | undefined
}

/** Opens one TLS connection. */
export type TlsDialer = (options: ConnectionOptions) => TLSSocket

/**
 * Throws if a file cannot be read, or if the certificate and key do not match. Files that have
 * changed are reloaded for the next connection.
 */
export function tlsDialer(tls: ClientTls): TlsDialer {
  const { serverName = '' } = tls
  const current = [tls.ca, tls.cert, tls.key].some((pem) => pem !== undefined)
    ? fromPem(tls)
    : fromFiles(tls)
  const named = serverName === '' ? {} : { servername: serverName }
  return (options) => connectTls({ ...options, ...current(), ...named })
}

function fromPem({ ca, cert, key, skipVerify = false }: ClientTls): () => ConnectionOptions {
  const options = { ...outgoingPem({ ca, cert, key }), rejectUnauthorized: !skipVerify }
  return () => options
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
