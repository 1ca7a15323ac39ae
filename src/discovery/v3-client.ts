import { EtcdClient } from '../client/client.js'
import type { V3DiscoveryConfig } from '../config/server-config.js'
import type { Log } from '../ports/log.js'

/** Whether an endpoint uses TLS if its scheme leaves that open, as `unix://` does. */
const prefersTls = ({
  certFile,
  keyFile,
  caFile,
  isInsecureTransport,
}: V3DiscoveryConfig): boolean =>
  certFile !== '' || keyFile !== '' || caFile !== '' || !isInsecureTransport

function withScheme(endpoint: string, config: V3DiscoveryConfig): string {
  if (/^(https?|unixs?):/.test(endpoint)) return endpoint
  return `${prefersTls(config) ? 'https' : 'http'}://${endpoint}`
}

/** Creates a client of the discovery cluster. Throws if a certificate cannot be read. */
export function createServiceClient(config: V3DiscoveryConfig, log: Log): EtcdClient {
  const { certFile, keyFile, caFile, skipTlsVerify, user, password } = config
  const { dialTimeoutMs, keepAliveTimeMs, keepAliveTimeoutMs } = config
  const hasTls = prefersTls(config) || skipTlsVerify
  return new EtcdClient({
    endpoints: config.endpoints.map((endpoint) => withScheme(endpoint.trim(), config)),
    tls: hasTls ? { certFile, keyFile, caFile, skipVerify: skipTlsVerify } : undefined,
    user,
    password,
    log,
    dialTimeoutMs,
    keepAliveTimeMs,
    keepAliveTimeoutMs,
  })
}
