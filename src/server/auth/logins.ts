import type { Metrics } from '../../api/ops/metrics.js'
import { LoginThrottle } from '../../api/v3/auth/login-throttle.js'
import type { ServerConfig } from '../../config/server-config.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'

interface LoginOptions {
  readonly config: Pick<ServerConfig, 'authFailureDelayMs'>
  readonly clock: Clock
  readonly log: Log
  readonly metrics: Metrics
}

/** Creates the throttle for the passwords of v3 users, which both APIs share, and its metrics. */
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
