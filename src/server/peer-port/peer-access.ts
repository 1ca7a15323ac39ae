/** What a caller of the peer port may do beyond the routes that etcd leaves open. */
import type { IncomingMessage } from 'node:http'
import type { TLSSocket } from 'node:tls'
import { accessByIdentity, type IdentityOptions } from '../../api/v3/auth/identity.js'
import type { ServerConfig } from '../../config/server-config.js'
import { isSecure } from '../../config/urls/server-url.js'
import type { Member } from '../../member/member.js'
import { verifiedCommonNames } from '../../platform/tls/client-verifier.js'
import type { CallContext } from '../../ports/rpc.js'
import type { OverviewScope } from '../overview/member-overview.js'

const PROMOTE_METHOD = '/etcdserverpb.Cluster/MemberPromote'

const hasPeerCertificate = ({ socket }: IncomingMessage): boolean =>
  verifiedCommonNames(socket as TLSSocket).length > 0

/**
 * Returns the check for a promotion. With authentication enabled, it needs a verified peer
 * certificate or, as in etcd, the token of an administrator.
 */
export function promotionAccess(
  member: Member,
  tokens: IdentityOptions['tokens'],
): (request: IncomingMessage) => Promise<boolean> {
  const access = accessByIdentity({ member, tokens, hasCertificateNames: false })
  return async (request) => {
    if (hasPeerCertificate(request)) return true
    const token = request.headers.authorization
    const call = { metadata: (key: string) => (key === 'token' ? token : undefined) } as CallContext
    if (access.isTokenAhead(call)) await new Promise((resolve) => member.linearize(resolve))
    const caller = access.authenticate(call)
    return typeof caller !== 'string' && access.authorize(caller, PROMOTE_METHOD, {}) === undefined
  }
}

/**
 * A caller without a peer certificate sees no more of the overview than the client port shows to a
 * client without credentials.
 */
export function overviewScope(
  request: IncomingMessage,
  { auth }: Pick<Member, 'auth'>,
  { clientTls, listenClientUrls }: ServerConfig,
): OverviewScope {
  if (hasPeerCertificate(request)) return 'all'
  if (clientTls.trustedCaFile !== '' && listenClientUrls.every(isSecure)) return 'none'
  return auth.isEnabled ? 'open-metrics' : 'all'
}
