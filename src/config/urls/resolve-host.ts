import { isError } from '../../base/any-realm.js'
import { joinHostPort } from '../../base/net/host-port.js'
import { networkErrorText } from '../../net/peer/http/dial.js'
import { resolveHost } from '../../platform/dns/resolve-host.js'
import { sleep } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import type { ResolveHost } from './initial-cluster.js'
import { splitHostPort } from './server-url.js'

/** How long etcd retries resolving the URLs of a new cluster. */
const RESOLVE_DEADLINE_MS = 30_000
const RETRY_INTERVAL_MS = 1000

/** The error worded as in Go, without the `dial tcp` prefix. */
function reasonOf(error: unknown): string {
  const known = isError(error) ? error : new Error(String(error))
  return networkErrorText(known).replace(/^dial tcp: /, '')
}

/**
 * Resolves through DNS, retrying every second for 30 s, then rejects with the last error. Each
 * failure is logged, so that an operator sees a mistyped name immediately.
 */
export const dnsResolver =
  (
    log: Log,
    options: Readonly<{ intervalMs?: number; find?: (host: string) => Promise<string> }> = {},
  ): ResolveHost =>
  async (hostAndPort) => {
    const { intervalMs = RETRY_INTERVAL_MS } = options
    const find = options.find ?? resolveHost
    const split = splitHostPort(hostAndPort)
    if (split.kind === 'refused') throw new Error(split.reason)
    const { host, port } = split.value
    const attemptsMax = RESOLVE_DEADLINE_MS / RETRY_INTERVAL_MS
    for (let attempt = 1; ; attempt += 1) {
      try {
        const address = await find(host)
        return joinHostPort(address, port)
      } catch (thrown) {
        const error = reasonOf(thrown)
        const fields = { host: hostAndPort, 'retry-interval': `${intervalMs / 1000}s`, error }
        if (attempt >= attemptsMax) {
          log.warn('failed to resolve URL Host; returning', fields)
          throw new Error(error, { cause: thrown })
        }
        log.warn('failed to resolve URL Host', fields)
        await sleep(intervalMs)
      }
    }
  }
