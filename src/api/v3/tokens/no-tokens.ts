import { errors } from '../../../base/errors.js'
import type { TokenProvider } from './token-provider.js'

/** `--auth-token ''`: no tokens are issued, and only certificates identify users. */
export const NO_TOKENS: TokenProvider = {
  newSimpleToken: () => '',
  issue: () => ({ kind: 'refused', failure: { status: 3, message: errors.AUTH_FAILED.message } }),
  read: () => ({ kind: 'invalid' }),
  authenticated: () => undefined,
  userChanged: () => undefined,
  disabled: () => undefined,
}
