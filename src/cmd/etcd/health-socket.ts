import type { ServerConfig } from '../../config/server-config.js'

/**
 * Also serves health and metrics on the unix socket named by HEALTH_SOCKET. A container's health
 * check uses it, because it needs neither TLS nor the member's configured addresses.
 */
export function withHealthSocket(
  config: ServerConfig,
  { HEALTH_SOCKET: path }: NodeJS.ProcessEnv,
): ServerConfig {
  if (path === undefined || path === '') return config
  const url = { text: `unix://${path}`, scheme: 'unix', host: '', path } as const
  return { ...config, listenMetricsUrls: [...config.listenMetricsUrls, url] }
}
