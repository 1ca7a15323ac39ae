import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import { isFromBrowser } from '../../net/http1/request/browser.js'
import type { PeerCertificate } from '../../ports/rpc.js'

const OVERVIEW_SERVICE = '/overviewpb.Overview/'
const ROOT: PeerCertificate = { commonName: 'root' }
/** The request comes from a web page, or through a proxy. */
const INDIRECT_HEADERS = ['origin', 'forwarded', 'via', 'x-forwarded-for', 'x-real-ip']

/** The common names in a connection's verified certificate chain, starting with the client's. */
export type CertificateNames = (socket: Duplex) => readonly string[]

/**
 * The certificate that identifies the caller of a gateway call, if any. As in etcd, none does in
 * general: browsers present theirs for any page, and proxies present theirs for all their clients.
 * The exception is an administrator's own read-only request to the Overview service. Only the name
 * `root` qualifies, because a proxy often has a member's certificate, whose user has the root role.
 */
export function rootCertificateOf(
  { headers, socket }: IncomingMessage,
  methodPath: string,
  namesOf: CertificateNames | undefined,
): PeerCertificate | undefined {
  if (!methodPath.startsWith(OVERVIEW_SERVICE)) return undefined
  if (INDIRECT_HEADERS.some((name) => name in headers)) return undefined
  if (isFromBrowser((name) => headers[name]?.toString())) return undefined
  return namesOf?.(socket)[0] === ROOT.commonName ? ROOT : undefined
}
