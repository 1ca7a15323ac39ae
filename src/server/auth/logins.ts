import type { Metrics } from '../../api/ops/metrics.js'
import type { ServerConfig } from '../../config/server-config.js'
import { LoginThrottle } from '../../platform/passwords/login-throttle.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'

interface LoginOptions {
  readonly config: Pick<ServerConfig, 'authFailureDelayMs'>
  readonly clock: Clock
  readonly log: Log
  readonly metrics: Metrics
}

/** Creates the throttle for the passwords of v2 and v3 users, and its metrics. */
export function createLoginThrottle({ config, clock, log, metrics }: LoginOptions): LoginThrottle {
  const nowMs = (): number => clock.monotonicMs()
  const logins = new LoginThrottle(config.authFailureDelayMs, nowMs, (user, address) =>
    log.warn('invalid authentication was requested', {
      user,
      error: 'auth: authentication failed, invalid user ID or password',
      'remote-addr': address,
    }),
  )
  metrics.onScrape(() => {
    const { delayed, ...outcomes } = logins.counts
    metrics.set('etcd_server_authentications_delayed_total', delayed)
    for (const [outcome, count] of Object.entries(outcomes))
      metrics.set('etcd_server_authentications_total', count, { outcome })
  })
  return logins
}
