import type { IncomingMessage } from 'node:http'
import { accessByIdentity, type IdentityOptions } from '../../api/v3/auth/identity.js'
import { inviteOfCaller } from '../../api/v3/auth/invites.js'
import { etcdAuthorizationOf } from '../../net/http1/request/etcd-authorization.js'
import type { CallContext } from '../../ports/rpc.js'
import { verifiedNames } from '../workers/client-certificate-names.js'

/**
 * Returns the check for the tenant series of `/metrics` on the client port. They reveal role names
 * and key counts, so with authentication enabled they need a trusted certificate, or the token of
 * a user who is not an invite.
 */
export function tenantMetricsAccess(
  { member, tokens }: Pick<IdentityOptions, 'member' | 'tokens'>,
  requiresCertificates: boolean,
): (request: IncomingMessage) => boolean {
  const access = accessByIdentity({ member, tokens, hasCertificateNames: false })
  return (request) => {
    if (!member.auth.isEnabled) return true
    if (requiresCertificates && verifiedNames(request.socket).length > 0) return true
    const token = etcdAuthorizationOf(request) ?? request.headers.authorization
    if (token === undefined || token === '') return false
    const call = { metadata: (key: string) => (key === 'token' ? token : undefined) }
    const caller = access.authenticate(call as CallContext)
    return typeof caller !== 'string' && caller.username !== '' && !inviteOfCaller(member, caller)
  }
}
