import type { Login } from '../../../platform/passwords/verify-password.js'
import type { ServedMember } from '../served-member.js'

/** The login of a v3 user, for `verifyPassword`. */
export const v3Login = (
  member: Pick<ServedMember, 'auth'>,
  { name, password }: Pick<Login, 'name' | 'password'>,
): Login => ({
  name,
  password,
  account: () => {
    const { auth } = member
    if (!auth.isEnabled) return 'AUTH_NOT_ENABLED'
    if (auth.isUnavailable) return 'STOPPED'
    const user = auth.user(name)
    return user?.noPassword === true ? 'NO_PASSWORD_USER' : { passwordHash: user?.passwordHash }
  },
})
