/** The one password check of a member, for v2 and v3 users and for every API. */

import { isCallerGone, type WaitingCaller } from '../../base/caller-gone.js'
import type { ErrorCode } from '../../base/errors.js'
import type { CheckOutcome, HashOutcome, PasswordCaller, Passwords } from '../../ports/passwords.js'
import { setTimeout } from '../timers.js'
import type { Attempt, LoginThrottle } from './login-throttle.js'

/** Hashed for an unknown user, so that the rejection takes as long as for a wrong password. */
const ANY_PASSWORD = 'any'
/** bcrypt reads 72 bytes, and cannot tell zero bytes from the empty password. */
const EMPTY_PASSWORD = /^\0*$|^\0{72}/
/** The error for a password that was not checked. */
const FAILURES = {
  busy: 'TOO_MANY_REQUESTS',
  cancelled: 'CANCELED',
  failed: 'INTERNAL',
  'too-long': 'INTERNAL',
} as const

export interface PasswordContext {
  readonly passwords: Passwords
  readonly logins: LoginThrottle
}

/** `passwordHash` is undefined for an unknown user. */
type Account = Readonly<{ passwordHash: string | undefined }>

export interface Login {
  /** Names the user in the throttle and the server log. All spellings of a user must share it. */
  readonly name: string
  readonly password: string
  /** The account as it is now, or why no password can be checked. Called again after a backoff. */
  readonly account: () => Account | ErrorCode
}

export type LoginClient = WaitingCaller & Readonly<{ remoteAddress: string }>

/** Called with `AUTH_FAILED` or another error, or with `undefined` if the password is correct. */
export type PasswordChecked = (refusal: ErrorCode | undefined) => void

const attemptOf = ({ password }: Login, account: Account | undefined): Attempt => ({
  password,
  passwordHash: account?.passwordHash ?? '',
})

/**
 * Checks the password after the backoff that earlier wrong passwords impose. An empty password is
 * always wrong, even if it was stored. `done` may be called synchronously.
 */
export function verifyPassword(
  context: PasswordContext,
  login: Login,
  client: LoginClient,
  done: PasswordChecked,
): void {
  const { logins } = context
  const { name } = login
  const { remoteAddress } = client
  const account = login.account()
  const attempt = attemptOf(login, typeof account === 'string' ? undefined : account)
  if (typeof account !== 'string' && logins.isKnownWrong(name, remoteAddress, attempt)) {
    done('AUTH_FAILED')
    return
  }
  const waitMs = logins.waitMs(name, remoteAddress, attempt)
  const proceed = (): void => {
    if (client.isCancelled === true) done('CANCELED')
    else checkAndRecord(context, login, client, done)
  }
  if (waitMs === undefined) done('TOO_MANY_REQUESTS')
  else if (waitMs === 0) proceed()
  else setTimeout(proceed, waitMs).unref()
}

function checkAndRecord(
  context: PasswordContext,
  login: Login,
  client: LoginClient,
  done: PasswordChecked,
): void {
  const { logins, passwords } = context
  const { name, password } = login
  const { remoteAddress } = client
  const account = login.account()
  if (typeof account === 'string') {
    done(account)
    return
  }
  const wasThrottled = logins.isThrottled(name, remoteAddress)
  // Check the throttle again before the password check. Otherwise a burst of guesses, all queued
  // before the first has failed, would escape the backoff.
  const mustBackOff = (): boolean => !wasThrottled && logins.isThrottled(name, remoteAddress)
  const caller: PasswordCaller = {
    remoteAddress,
    requestBytes: name.length + password.length,
    get isCancelled() {
      return isCallerGone(client) || mustBackOff()
    },
  }
  const record: PasswordChecked = (refusal) => {
    if (refusal === 'CANCELED' && !isCallerGone(client)) {
      verifyPassword(context, login, client, done)
      return
    }
    if (refusal === undefined) logins.succeeded(name, remoteAddress)
    else if (refusal === 'AUTH_FAILED')
      logins.failed(name, remoteAddress, attemptOf(login, account))
    done(refusal)
  }
  const onOutcome = (outcome: CheckOutcome | HashOutcome): void => {
    if (outcome.kind === 'checked') record(outcome.isRight ? undefined : 'AUTH_FAILED')
    else record(outcome.kind === 'hash' ? 'AUTH_FAILED' : FAILURES[outcome.kind])
  }
  if (EMPTY_PASSWORD.test(password)) record('AUTH_FAILED')
  else if (account.passwordHash === undefined) passwords.hash(ANY_PASSWORD, onOutcome, caller)
  else passwords.check(account.passwordHash, password, onOutcome, caller)
}
