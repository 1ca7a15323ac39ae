import type { Access } from '../../../src/api/v3/access.js'
import { ANONYMOUS } from '../../../src/core/auth/authorize.js'

/** No authentication: every caller is anonymous and may do everything. */
export const OPEN_ACCESS: Access = {
  authenticate: () => ANONYMOUS,
  isTokenAhead: () => false,
  authorize: () => undefined,
}
