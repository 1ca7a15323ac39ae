import type { V3Administrators } from '../../api/v2/authorization.js'
import { accessByIdentity, type IdentityOptions } from '../../api/v3/auth/identity.js'
import { v3Login } from '../../api/v3/auth/v3-login.js'
import type { ErrorCode } from '../../base/errors.js'
import { type PasswordContext, verifyPassword } from '../../platform/passwords/verify-password.js'
import type { CallContext } from '../../ports/rpc.js'

const DENIALS: readonly ErrorCode[] = ['AUTH_FAILED', 'NO_PASSWORD_USER', 'AUTH_NOT_ENABLED']

/** Lets the v2 API identify v3 users with the root role, by the rules of a v3 login or call. */
export function v3Administrators(
  context: PasswordContext & Pick<IdentityOptions, 'member' | 'tokens'>,
): V3Administrators {
  const { member, tokens } = context
  const access = accessByIdentity({ member, tokens, hasCertificateNames: false })
  return {
    checkPassword: (name, password, client) =>
      new Promise((resolve) =>
        // Any user's password is checked, so that the latency does not reveal who has the role.
        verifyPassword(context, v3Login(member, { name, password }), client, (refusal) => {
          if (refusal === undefined) resolve(member.auth.isAdmin(name) ? 'allowed' : 'denied')
          else resolve(DENIALS.includes(refusal) ? 'denied' : 'overloaded')
        }),
      ),
    nameOfToken: (token) => {
      const call = { metadata: (key: string) => (key === 'token' ? token : undefined) }
      const caller = access.authenticate(call as CallContext)
      const isAdmin = typeof caller !== 'string' && member.auth.isAdmin(caller.username)
      return isAdmin ? caller.username : undefined
    },
  }
}
