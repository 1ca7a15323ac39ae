import { METHODS } from '../../../client/methods.js'
import type { Session } from './session.js'

/**
 * The token for fetching metrics: with authentication enabled, members show the series of tenants
 * only to authenticated clients. Undefined without credentials, or if the login fails.
 */
export async function metricsToken(
  session: Session,
  timeoutMs: number,
): Promise<string | undefined> {
  const { token, user: name, password } = await session.settings()
  if (token !== undefined || !name || !password) return token
  const login = (await session.client()).call(
    METHODS.authenticate,
    { name, password },
    { timeoutMs },
  )
  return login.then(
    (response) => response.token,
    () => undefined,
  )
}
