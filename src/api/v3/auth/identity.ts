/** Identifies the caller by its token, or by the common name of its client certificate. */
import { createHash } from 'node:crypto'
import { ANONYMOUS } from '../../../core/auth/authorize.js'
import type { Log } from '../../../ports/log.js'
import type { CallContext } from '../../../ports/rpc.js'
import type { Access, Caller } from '../access.js'
import type { ServedMember } from '../served-member.js'
import type { TokenProvider } from '../tokens/token-provider.js'
import { accessByMemberRules } from './access-rules.js'

export interface IdentityOptions {
  readonly member: Pick<ServedMember, 'auth' | 'authorize'>
  readonly tokens: Pick<TokenProvider, 'read'>
  /** Whether the common name of a client's certificate is a user (`--client-cert-auth`). */
  readonly hasCertificateNames: boolean
  readonly log?: Log
}

const SCHEME = 'Bearer '

/** Identifies a token in the server log without revealing it. */
const fingerprint = (token: string): string =>
  createHash('sha256').update(token).digest('hex').slice(0, 12)

/** As in etcd, `token` takes precedence over `authorization`; either may begin with `Bearer`. */
export function tokenOf(call: CallContext): string | undefined {
  const given = call.metadata('token') ?? call.metadata('authorization')
  return given?.startsWith(SCHEME) === true ? given.slice(SCHEME.length) : given
}

/** Authenticates by token or certificate, and authorizes by the member's auth state. */
export function accessByIdentity(options: IdentityOptions): Access {
  const { member, tokens, hasCertificateNames } = options
  const callerByCertificate = (call: CallContext): Caller => {
    if (!hasCertificateNames) return ANONYMOUS
    const { peerCertificate } = call
    // A gateway presents its own certificate, not its client's.
    const isOwn = peerCertificate !== undefined && call.metadata('grpcgateway-accept') === undefined
    if (!isOwn) return ANONYMOUS
    return { username: peerCertificate.commonName, authRevision: member.auth.revision }
  }
  return {
    ...accessByMemberRules(member),
    authenticate: (call) => {
      if (member.auth.isUnavailable) return 'STOPPED'
      // As in etcd, a certificate names the caller even while authentication is disabled, because
      // it may be enabled by the time the request is applied.
      const token = member.auth.isEnabled ? tokenOf(call) : undefined
      if (token === undefined) return callerByCertificate(call)
      const checked = tokens.read(token, member.auth.revision)
      if (checked.kind !== 'caller') {
        options.log?.warn('invalid auth token', { 'token-fingerprint': fingerprint(token) })
        return 'INVALID_AUTH_TOKEN'
      }
      const { caller } = checked
      // A JWT outlives a password change, so check the user. etcd keeps accepting such a token for
      // administrative calls.
      const isStill = member.auth.isAuthenticationValid(caller.username, caller.authRevision)
      return isStill ? caller : 'AUTH_OLD_REVISION'
    },
    isTokenAhead: (call) => {
      const token = member.auth.isEnabled ? tokenOf(call) : undefined
      return token !== undefined && tokens.read(token, member.auth.revision).kind === 'ahead'
    },
  }
}
