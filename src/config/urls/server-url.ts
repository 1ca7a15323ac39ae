import { isIP } from 'node:net'
import { splitHostPort } from '../../base/net/go-url.js'
import type { ServerUrl } from '../../base/net/server-url.js'

export { splitHostPort } from '../../base/net/go-url.js'
export * from '../../base/net/server-url.js'

/** Drops repeated URLs from a sorted list. */
export function uniqueUrls(urls: readonly ServerUrl[]): readonly ServerUrl[] {
  return urls.filter((url, index) => urls[index - 1]?.text !== url.text)
}

/** Whether the URL is served over TLS. */
export function isSecure(url: ServerUrl): boolean {
  return url.scheme === 'https' || url.scheme === 'unixs'
}

/** Whether the URL names a unix socket. */
export function isSocket(url: ServerUrl): boolean {
  return url.scheme === 'unix' || url.scheme === 'unixs'
}

/** Why these URLs cannot be bound, or `undefined`. The host must be an IP address or localhost. */
export function bindProblem(urls: readonly ServerUrl[]): string | undefined {
  for (const url of urls) {
    if (isSocket(url)) continue
    const split = splitHostPort(url.host)
    if (split.kind === 'refused') return split.reason
    const { host } = split.value
    if (host === 'localhost') continue
    if (isIP(host) === 0 || host.includes('%'))
      return `expected IP in URL for binding (${url.text})`
  }
  return undefined
}

/** Why these URLs cannot be advertised, or `undefined`: no one can connect to an empty host. */
export function advertiseProblem(urls: readonly ServerUrl[]): string | undefined {
  for (const url of urls) {
    if (isSocket(url)) continue
    const split = splitHostPort(url.host)
    if (split.kind === 'refused') return split.reason
    if (split.value.host === '') return `unexpected empty host (${url.text})`
  }
  return undefined
}
