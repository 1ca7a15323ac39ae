import type { Settings } from '../sources/settings.js'

/** How a new member discovers its peers. Validation allows at most one method. */
export function discoveryConfig(settings: Settings) {
  const url = settings.get('discovery')
  if (url !== '') {
    return {
      kind: 'v2',
      url,
      proxy: settings.get('discovery-proxy'),
      /** What to do if the cluster is already full. */
      fallback: settings.get('discovery-fallback'),
    } as const
  }
  const domain = settings.get('discovery-srv')
  if (domain !== '') {
    return { kind: 'dns', domain, service: settings.get('discovery-srv-name') } as const
  }
  const endpoints = settings.get('discovery-endpoints')
  if (endpoints.length === 0) return { kind: 'none' } as const
  return {
    kind: 'v3',
    service: {
      token: settings.get('discovery-token'),
      endpoints,
      dialTimeoutMs: settings.get('discovery-dial-timeout'),
      requestTimeoutMs: settings.get('discovery-request-timeout'),
      keepAliveTimeMs: settings.get('discovery-keepalive-time'),
      keepAliveTimeoutMs: settings.get('discovery-keepalive-timeout'),
      isInsecureTransport: settings.get('discovery-insecure-transport'),
      skipTlsVerify: settings.get('discovery-insecure-skip-tls-verify'),
      certFile: settings.get('discovery-cert'),
      keyFile: settings.get('discovery-key'),
      caFile: settings.get('discovery-cacert'),
      user: settings.get('discovery-user'),
      password: settings.get('discovery-password'),
    },
  } as const
}
