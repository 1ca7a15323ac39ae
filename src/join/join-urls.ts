/** Interprets the addresses of `--join`, which may be client or peer URLs, or only `host:port`. */
import type { ClientTls } from '../client/transport/tls.js'
import type { ServerConfig } from '../config/server-config.js'
import { isSecure } from '../config/urls/server-url.js'

/** The address as a peer URL. Without a scheme, it uses TLS if this member's peer URLs do. */
export function asPeerUrl(
  address: string,
  { initialAdvertisePeerUrls }: Pick<ServerConfig, 'initialAdvertisePeerUrls'>,
): string {
  if (/^(?:https?|unixs?):(?!\d+$)/i.test(address)) return address
  return `${initialAdvertisePeerUrls.some(isSecure) ? 'https' : 'http'}://${address}`
}

/**
 * The TLS options for a client endpoint; undefined = plaintext. As with `etcdctl --endpoints`, an
 * address without a scheme uses TLS only if TLS is configured, here for this member's client port.
 * As a client, this member presents the certificate of that port.
 */
export function clientTlsFor(
  endpoint: string,
  config: Pick<ServerConfig, 'advertiseClientUrls' | 'clientTls' | 'peerTls'>,
): ClientTls | undefined {
  const { advertiseClientUrls, clientTls, peerTls } = config
  const { clientCertFile, clientKeyFile, isAuto, trustedCaFile } = clientTls
  const certFile = clientCertFile || clientTls.certFile
  const keyFile = (clientCertFile && clientKeyFile) || clientTls.keyFile
  const isConfigured =
    certFile !== '' || trustedCaFile !== '' || isAuto || advertiseClientUrls.some(isSecure)
  if (!isConfigured && !/^(?:https|unixs):/i.test(endpoint)) return undefined
  return {
    caFile: trustedCaFile || peerTls.trustedCaFile,
    ...(certFile === '' ? {} : { certFile, keyFile }),
    skipVerify: isAuto,
  }
}
