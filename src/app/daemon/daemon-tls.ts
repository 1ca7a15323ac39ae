import { join } from 'node:path'
import type { ConnectionOptions, TLSSocket } from 'node:tls'
import { addressProblem, namesOf } from '../../platform/certificate-names.js'
import { outgoingTls } from '../../platform/outgoing-tls.js'
import { selfSignedCertificate } from '../../platform/self-signed.js'
import { TlsIdentity, type TlsOptions } from '../../platform/tls.js'
import type { Log } from '../../ports/log.js'
import type { ServerConfig, TlsConfig } from '../config/server-config.js'
import { isSecure, type ServerUrl } from '../config/server-url.js'
import { hostsOf } from './addresses.js'

/** The certificates of both sides; undefined where nothing is listened to, or dialled, over TLS. */
export interface Identities {
  readonly client: TlsIdentity | undefined
  readonly peer: TlsIdentity | undefined
}

/** One side of the process that may speak TLS. */
export interface TlsSide {
  readonly tls: TlsConfig
  /** Where a certificate of its own making is kept. */
  readonly directory: string
  /**
   * What is listened on, or dialled; without a secure one the side has no identity. Nor has it one
   * without a certificate: something in front of the member speaks TLS for it then.
   */
  readonly urls: readonly ServerUrl[]
  /** What clients call it by: more names for a certificate of its own making. */
  readonly advertised: readonly ServerUrl[]
}

/** One side's options, with a certificate made now when it is to make its own. */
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
    const made = await selfSignedCertificate({
      directory: side.directory,
      hosts: hostsOf([...side.urls, ...side.advertised]),
      validityYears: config.selfSignedCertValidityYears,
      nowMs: Date.now(),
    })
    certFile = made.certFile
    keyFile = made.keyFile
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
 * Whether a peer with a good certificate may stay; a text says why not. As etcd does, a certificate
 * with alternative names must be for the address that it comes from.
 */
export function peerAdmission(
  tls: TlsConfig,
): ((socket: TLSSocket) => Promise<string | undefined>) | undefined {
  if (tls.skipClientSanVerification || tls.isAuto) return undefined
  return async (socket) => {
    const names = namesOf(socket.getPeerCertificate())
    // A member that was not asked for a certificate has shown none.
    return names && addressProblem(names, socket.remoteAddress ?? '')
  }
}

/**
 * The options of each connection to another member; undefined = no TLS of its own. A member without
 * a certificate, as behind a proxy that speaks TLS for it, still trusts `--peer-trusted-ca-file`.
 */
export function diallingOf(
  config: ServerConfig,
  peer: TlsIdentity | undefined,
): (() => ConnectionOptions) | undefined {
  if (peer !== undefined) return () => peer.clientOptions()
  const { trustedCaFile } = config.peerTls
  if (trustedCaFile === '' || !config.initialAdvertisePeerUrls.some(isSecure)) return undefined
  return outgoingTls({
    certFile: '',
    keyFile: '',
    trustedCaFile,
    skipVerification: false,
    minVersion: config.tlsVersionMin,
    maxVersion: config.tlsVersionMax,
    cipherSuites: config.cipherSuites,
  })
}
