import { isIP } from 'node:net'
import { decode } from '../../base/net/go-url-text.js'
import { type ServerUrl, splitHostPort } from './server-url.js'

/** Whether other machines can reach this IP address. */
function isReachable(host: string): boolean {
  if (isIP(host) === 4) return !host.startsWith('127.') && host !== '0.0.0.0'
  if (isIP(host) !== 6) return false
  // The URL parser normalizes IPv6 addresses, but does not support zones.
  const { hostname } = new URL(`http://[${host.replace(/%.*/, '')}]`)
  return hostname !== '[::]' && hostname !== '[::1]' && !hostname.startsWith('[::ffff:7f')
}

/**
 * The source address for peer connections: the first advertised non-loopback IP address. Peers then
 * see the address that our certificate names.
 */
export function memberLocalAddress(advertised: readonly ServerUrl[]): string | undefined {
  for (const url of advertised) {
    const split = splitHostPort(url.host)
    if (split.kind === 'value' && isReachable(split.value.host)) return decode(split.value.host)
  }
  return undefined
}
