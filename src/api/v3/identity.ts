/** Who makes a call: by a token, or by the name in a client's certificate. */
import { createHash } from 'node:crypto'
import { NOBODY } from '../../core/auth/authorise.js'
import type { Log } from '../../ports/log.js'
import type { CallContext } from '../../ports/rpc.js'
import type { Access, Caller } from './access.js'
import { rulesOf } from './access-rules.js'
import type { ServedMember } from './served-member.js'
import type { TokenProvider } from './tokens/token-provider.js'

export interface IdentityOptions {
  readonly member: Pick<ServedMember, 'auth' | 'authorise'>
  readonly tokens: Pick<TokenProvider, 'read'>
  /** Whether the common name of a client's certificate is a user (`--client-cert-auth`). */
  readonly hasCertificateNames: boolean
  readonly log?: Log
}

const SCHEME = 'Bearer '

/** Enough to find who sends a token, and none to use it. */
const fingerprint = (token: string): string =>
  createHash('sha256').update(token).digest('hex').slice(0, 12)

/** As on etcd, `authorization` counts without a `token`, and either may begin with `Bearer`. */
export function tokenOf(call: CallContext): string | undefined {
  const given = call.metadata('token') ?? call.metadata('authorization')
  return given?.startsWith(SCHEME) === true ? given.slice(SCHEME.length) : given
}

/** Access by tokens and certificates, under the rules of the member. */
export function accessByIdentity(options: IdentityOptions): Access {
  const { member, tokens, hasCertificateNames } = options
  const certified = (call: CallContext): Caller => {
    const { peerCertificate } = call
    // A gateway shows its own certificate, not that of its client.
    const isOwn = peerCertificate !== undefined && call.metadata('grpcgateway-accept') === undefined
    if (!hasCertificateNames || !isOwn) return NOBODY
    return { username: peerCertificate.commonName, authRevision: member.auth.revision }
  }
  return {
    ...rulesOf(member),
    authenticate: (call) => {
      if (!member.auth.isEnabled) return NOBODY
      const token = tokenOf(call)
      if (token === undefined) return certified(call)
      const reading = tokens.read(token, member.auth.revision)
      if (reading.kind !== 'caller') {
        options.log?.warn('invalid auth token', { 'token-fingerprint': fingerprint(token) })
        return 'INVALID_AUTH_TOKEN'
      }
      const { caller } = reading
      // A JSON Web Token does not end by itself when its user gets another password. etcd lets it
      // administer on.
      const isStill = member.auth.isStill(caller.username, caller.authRevision)
      return isStill ? caller : 'AUTH_OLD_REVISION'
    },
    isTokenAhead: (call) => {
      const token = member.auth.isEnabled ? tokenOf(call) : undefined
      return token !== undefined && tokens.read(token, member.auth.revision).kind === 'ahead'
    },
  }
}
