import type { AuthObserver } from '../../core/auth/v3-auth-state.js'

/** Wraps an observer so that `enabled` is called when authentication is enabled. */
export const withEnabledCallback = (observer: AuthObserver, enabled: () => void): AuthObserver => ({
  authenticated: (user, simpleToken) => observer.authenticated(user, simpleToken),
  userChanged: (user) => observer.userChanged(user),
  disabled: () => observer.disabled(),
  enabled,
})
