import type { AuthObserver } from '../../core/auth/v3-auth-state.js'
import type { Log } from '../../ports/log.js'

/** Warns an operator who enables v3 authentication that it does not cover v2 keys. */
export function warnOfUnprotectedV2Keys(log: Log): void {
  log.warn('v3 authentication does not protect v2 keys: every client can read and write them', {
    'close-with': '--enable-v2=false (with --config-file: enable-v2: false), or v2 authentication',
  })
}

/** Wraps an observer so that `enabled` is called when authentication is enabled. */
export const withEnabledCallback = (observer: AuthObserver, enabled: () => void): AuthObserver => ({
  authenticated: (user, simpleToken) => observer.authenticated(user, simpleToken),
  userChanged: (user) => observer.userChanged(user),
  disabled: () => observer.disabled(),
  enabled,
})
