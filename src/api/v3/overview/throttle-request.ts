import { isIP, SocketAddress } from 'node:net'
import { unmapIpv4 } from '../../../base/net/unmap-ipv4.js'
import type { ThrottleRequest } from '../../../wire/overviewpb.js'

/** The request must fit into the path of a request to a peer. */
const NAME_LENGTH_MAX = 1000

/** The request with its host as the table of clients writes it, or the reason why it is invalid. */
export function parseThrottleRequest(request: ThrottleRequest): ThrottleRequest | string {
  const { user, host } = request
  if ((user === '') === (host === '')) return 'a throttle needs either a user or a host'
  if ((user || host).length > NAME_LENGTH_MAX) return 'the name to throttle is too long'
  if (host === '' || host === '@') return request
  const [address = '', ...zone] = host.replace(/^\[(.*)\]$/, '$1').split('%')
  if (isIP(address) === 0)
    return 'the host to throttle must be an IP address without a port, or @ for unix sockets'
  const canonical = new SocketAddress({ address, family: isIP(address) === 4 ? 'ipv4' : 'ipv6' })
  return { ...request, host: [unmapIpv4(canonical.address), ...zone].join('%') }
}
