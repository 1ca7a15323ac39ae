import { failureText } from '../base/failure-text.js'
import { STATUS } from '../net/grpc/status.js'
import { monotonicMs, sleep } from '../platform/timers.js'
import { ClientError } from './client-error.js'
import { deadlineOf, withDeadline } from './deadline.js'

/** Returns the current password, for example from a file or a secret store. */
export type PasswordSource = () => string | Promise<string>

export interface User {
  readonly name: string
  readonly password: string | PasswordSource
}

/** The fields of an AuthenticateRequest. */
export interface Credentials {
  readonly name: string
  readonly password: string
}

/** How long a password function may take, ms. */
const PASSWORD_TIMEOUT_MS = 10_000
/** Minimum interval between the logins that wait for the end of a rotation, ms. */
const ROTATION_RETRY_MS = 250

/** The user's name and current password. The error does not show what the function returned. */
export async function credentialsOf({ name, password }: User): Promise<Credentials> {
  if (typeof password === 'string') return { name, password }
  try {
    const deadline = deadlineOf({ timeoutMs: PASSWORD_TIMEOUT_MS })
    const current = await withDeadline(deadline, Promise.resolve().then(password))
    if (typeof current === 'string' && current !== '') return { name, password: current }
    throw new TypeError('it must return a string that is not empty')
  } catch (cause) {
    const message = `etcdclient: the password function failed: ${failureText(cause)}`
    throw new ClientError({ status: STATUS.UNAUTHENTICATED, message }, cause)
  }
}

/**
 * Creates the function that logs in and resolves to a token.
 *
 * A rotation changes the password in the cluster and in its source at different times. Once a
 * password function has worked, its failure or a wrong password therefore counts as an outage,
 * which watches, leases and locks outlast.
 */
export function createLogin(
  user: User,
  authenticate: (credentials: Credentials) => Promise<string>,
  closing: AbortSignal,
): () => Promise<string> {
  let mayBeRotating = false
  let retryAtMs = 0
  return async () => {
    if (retryAtMs > monotonicMs()) await sleep(retryAtMs - monotonicMs(), closing)
    try {
      const token = await authenticate(await credentialsOf(user))
      mayBeRotating = typeof user.password === 'function'
      return token
    } catch (thrown) {
      const { code, message } = ClientError.from(thrown)
      if (!mayBeRotating || (code !== 'AUTH_FAILED' && code !== 'UNAUTHENTICATED')) throw thrown
      retryAtMs = monotonicMs() + ROTATION_RETRY_MS
      const waiting = `etcdclient: waiting for a valid password: ${message}`
      throw new ClientError(
        { status: STATUS.UNAVAILABLE, message: waiting, isUnsent: true },
        thrown,
      )
    }
  }
}
