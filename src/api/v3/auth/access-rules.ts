import { ANONYMOUS } from '../../../core/auth/authorize.js'
import type { Access } from '../access.js'
import type { ServedMember } from '../served-member.js'
import { checkInvite, inviteOfCaller } from './invites.js'
import { requiredPermission } from './method-permissions.js'

type AuthorizingMember = Pick<ServedMember, 'auth' | 'authorize'>

/** Authorization by the member's auth state, with every caller anonymous. */
export function accessByMemberRules(member: AuthorizingMember): Access {
  return {
    authenticate: () => ANONYMOUS,
    isTokenAhead: () => false,
    authorize: (caller, path, request) => {
      if (!member.auth.isEnabled) return undefined
      const invite = inviteOfCaller(member, caller)
      if (invite !== undefined) return checkInvite(invite, path)
      const needed = requiredPermission(path, request)
      return needed === undefined ? undefined : member.authorize(caller, needed)
    },
  }
}
