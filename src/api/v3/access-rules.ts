import { NOBODY } from '../../core/auth/authorise.js'
import type { Access } from './access.js'
import { inviteOfCaller, refusalOfInvite } from './invited-joins.js'
import { neededBefore } from './method-rights.js'
import type { ServedMember } from './served-member.js'

type AuthorizingMember = Pick<ServedMember, 'auth' | 'authorise'>

/** Authorization by the member's auth state, with every caller anonymous. */
export function rulesOf(member: AuthorizingMember): Access {
  return {
    authenticate: () => NOBODY,
    isTokenAhead: () => false,
    authorise: (caller, path, request) => {
      if (!member.auth.isEnabled) return undefined
      const needed = neededBefore(path, request)
      if (needed === undefined) return undefined
      const invite = inviteOfCaller(member, caller)
      return invite ? refusalOfInvite(invite, path) : member.authorise(caller, needed)
    },
  }
}

/** No authentication: every caller is anonymous and may do everything. */
export const OPEN_ACCESS: Access = {
  authenticate: () => NOBODY,
  isTokenAhead: () => false,
  authorise: () => undefined,
}
