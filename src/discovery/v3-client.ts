import { EtcdClient } from '../client/client.js'
import type { V3DiscoveryConfig } from '../config/server-config.js'
import type { Log } from '../ports/log.js'

/** Adds a missing scheme: https, unless the flags name no certificates and allow plain text. */
function withScheme(endpoint: string, config: V3DiscoveryConfig): string {
  const { certFile, keyFile, caFile, isInsecureTransport } = config
  const hasFiles = certFile !== '' || keyFile !== '' || caFile !== ''
  if (/^(https?|unixs?):/.test(endpoint)) return endpoint
  return `${hasFiles || !isInsecureTransport ? 'https' : 'http'}://${endpoint}`
}

/** Creates a client of the discovery cluster. Throws if a certificate cannot be read. */
export function createServiceClient(config: V3DiscoveryConfig, log: Log): EtcdClient {
  const { certFile, keyFile, caFile, skipTlsVerify, user, password } = config
  const { dialTimeoutMs, keepAliveTimeMs, keepAliveTimeoutMs } = config
  return new EtcdClient({
    endpoints: config.endpoints.map((endpoint) => withScheme(endpoint.trim(), config)),
    tls: { certFile, keyFile, caFile, skipVerify: skipTlsVerify },
    user,
    password,
    log,
    dialTimeoutMs,
    keepAliveTimeMs,
    keepAliveTimeoutMs,
  })
}
