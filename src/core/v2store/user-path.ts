import { AUTH_USERS_PATH } from '../../base/v2/paths.js'
import { cleanPath } from './node-path.js'

/**
 * Where a v2 user is stored. Undefined if the name leads out of the users' directory, because a
 * key that a client has written must not pass for a user.
 */
export function v2UserPath(name: string): string | undefined {
  const path = cleanPath(AUTH_USERS_PATH + name)
  return path.startsWith(AUTH_USERS_PATH) ? path : undefined
}
