import { isIP } from 'node:net'

/**
 * The `servername` option of a TLS connection to this host. As in Go, an address is not sent, nor
 * the final dot of a name: Go's servers reject a handshake that has one.
 */
export const serverNameOption = (host: string): { readonly servername?: string } =>
  isIP(host) === 0 ? { servername: host.replace(/\.$/, '') } : {}
