import { join } from 'node:path'
import type { ConnectionOptions, TLSSocket } from 'node:tls'
import { failureText } from '../../base/failure-text.js'
import type { ServerConfig, TlsConfig } from '../../config/server-config.js'
import { isSecure, type ServerUrl } from '../../config/urls/server-url.js'
import { addressProblem, namesOf } from '../../platform/tls/certificate-names.js'
import { outgoingTls } from '../../platform/tls/outgoing-tls.js'
import { selfSignedCertificate } from '../../platform/tls/self-signed.js'
import { TlsIdentity, type TlsOptions } from '../../platform/tls/tls.js'
import type { Log } from '../../ports/log.js'
import { hostsOf } from '../listeners/listen-address.js'

/** The TLS identities for clients and peers; undefined for a side that does not use TLS. */
export interface Identities {
  readonly client: TlsIdentity | undefined
  readonly peer: TlsIdentity | undefined
}

/** The TLS settings of one side: client or peer. */
interface TlsSide {
  readonly tls: TlsConfig
  /** Where a self-signed certificate is stored. */
  readonly directory: string
  /**
   * The URLs that are listened on or dialed. The side has no identity if none is secure, or if it
   * has no certificate because a proxy terminates TLS for it.
   */
  readonly urls: readonly ServerUrl[]
  /** Advertised URLs, whose hosts a self-signed certificate also covers. */
  readonly advertised: readonly ServerUrl[]
}

/** Creates the identity of one side, generating a self-signed certificate for auto-TLS. */
export async function identityOf(
  config: ServerConfig,
  side: TlsSide,
  log: Log,
): Promise<TlsIdentity | undefined> {
  const { tls } = side
  if (!side.urls.some(isSecure)) return undefined
  let { certFile, keyFile } = tls
  if (!tls.isAuto && certFile === '' && keyFile === '') return undefined
  if (tls.isAuto) {
    const generated = await selfSignedCertificate({
      directory: side.directory,
      hosts: hostsOf([...side.urls, ...side.advertised]),
      validityYears: config.selfSignedCertValidityYears,
      nowMs: Date.now(),
    })
    certFile = generated.certFile
    keyFile = generated.keyFile
  }
  const options: TlsOptions = {
    certFile,
    keyFile,
    clientCertFile: tls.clientCertFile,
    clientKeyFile: tls.clientKeyFile,
    trustedCaFile: tls.trustedCaFile,
    clientCertAuth: tls.certAuth,
    minVersion: config.tlsVersionMin,
    maxVersion: config.tlsVersionMax,
    cipherSuites: config.cipherSuites,
    skipServerVerification: tls.isAuto,
    allowedCommonNames: tls.allowedCommonNames,
    allowedHostnames: tls.allowedHostnames,
    revocationListFile: tls.revocationListFile,
    recheckIntervalMs: config.certificateRecheckIntervalMs,
    log,
  }
  return new TlsIdentity(options)
}

export async function createIdentities(config: ServerConfig, log: Log): Promise<Identities> {
  const peerSide = {
    tls: config.peerTls,
    directory: join(config.dataDir, 'fixtures', 'peer'),
    urls: [...config.listenPeerUrls, ...config.initialAdvertisePeerUrls],
    advertised: [],
  }
  const clientSide = {
    tls: config.clientTls,
    directory: join(config.dataDir, 'fixtures', 'client'),
    urls: [...config.listenClientUrls, ...config.listenClientHttpUrls, ...config.listenMetricsUrls],
    advertised: config.advertiseClientUrls,
  }
  const peer = await identityOf(config, peerSide, log)
  return { peer, client: await identityOf(config, clientSide, log) }
}

/**
 * Returns a check of peers with a valid certificate, which yields the reason for a rejection. As in
 * etcd, a certificate with subject alternative names must match the peer's address.
 */
export function peerAdmission(
  tls: TlsConfig,
): ((socket: TLSSocket) => Promise<string | undefined>) | undefined {
  if (tls.skipClientSanVerification || tls.isAuto) return undefined
  return async (socket) => {
    const names = namesOf(socket.getPeerCertificate())
    // A peer that was not asked for a certificate has presented none.
    return names && addressProblem(names, socket.remoteAddress ?? '')
  }
}

/**
 * The TLS options for connections to peers; undefined if none are configured. As in etcd, the peer
 * flags apply to `https` peers even if this member does not serve TLS itself, as during a migration
 * to TLS or behind a TLS-terminating proxy.
 */
export function peerDialOptions(
  config: ServerConfig,
  peer: TlsIdentity | undefined,
  log: Log,
): (() => ConnectionOptions) | undefined {
  if (peer !== undefined) return () => peer.clientOptions()
  const { clientCertFile, clientKeyFile, isAuto, trustedCaFile } = config.peerTls
  const certFile = clientCertFile || config.peerTls.certFile
  if (certFile === '' && trustedCaFile === '' && !isAuto) return undefined
  try {
    return outgoingTls({
      certFile,
      keyFile: (clientCertFile && clientKeyFile) || config.peerTls.keyFile,
      trustedCaFile,
      skipVerification: isAuto,
      minVersion: config.tlsVersionMin,
      maxVersion: config.tlsVersionMax,
      cipherSuites: config.cipherSuites,
      log,
    })
  } catch (error) {
    if (config.initialAdvertisePeerUrls.some(isSecure)) throw error
    // A cluster without TLS works even if its flags name files that do not exist.
    log.warn('cannot load the peer TLS files; connections to https peers will not use them', {
      error: failureText(error),
    })
    return undefined
  }
}
