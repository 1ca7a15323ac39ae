import { isSocket, type ServerUrl } from '../../config/urls/server-url.js'
import type { ListenAddress } from './bind.js'

/** The address to listen on for a URL. */
export function listenAddressOf(url: ServerUrl): ListenAddress {
  if (isSocket(url)) return { kind: 'unix', path: url.host + url.path }
  const colon = url.host.lastIndexOf(':')
  const host = url.host.slice(0, colon).replace(/^\[(.*)\]$/, '$1')
  return { kind: 'tcp', host, port: Number(url.host.slice(colon + 1)) }
}

/** The distinct hosts of `urls`, which a self-signed certificate must cover. */
export function hostsOf(urls: readonly ServerUrl[]): readonly string[] {
  const hosts = urls
    .filter((url) => !isSocket(url))
    .map((url) => url.host.slice(0, url.host.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1'))
  return [...new Set(hosts)].sort()
}
