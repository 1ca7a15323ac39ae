import type { Member } from '../../../../src/member/member.js'
import type { AuthModel } from '../linearizability/auth-model.js'
import type { World } from '../world/world.js'

/**
 * No response or event contains a key that its user had no permission for, at the member's auth
 * revision when it was sent. No token outlives its user, the user's password, or authentication.
 */
export class PermissionChecker {
  readonly #world: World
  readonly #auth: AuthModel

  constructor(world: World, auth: AuthModel) {
    this.#world = world
    this.#auth = auth
  }

  /** A member accepts a token. */
  onToken({ appliedIndex }: Member, token: string): void {
    const endedIndex = this.#auth.endOf(token)
    if (endedIndex !== undefined && endedIndex <= appliedIndex)
      this.#world.fail(
        'permissions',
        `${token} was invalidated by entry ${endedIndex}, but is still accepted`,
      )
  }

  /** A member sends keys to a user. */
  onGiven({ auth }: Member, username: string, keys: readonly string[]): void {
    const denied = keys.find((key) => !this.#auth.mayRead(auth, username, key))
    if (denied !== undefined)
      this.#world.fail(
        'permissions',
        `${username} received the forbidden key ${denied} at auth revision ${auth.revision}`,
      )
  }
}
