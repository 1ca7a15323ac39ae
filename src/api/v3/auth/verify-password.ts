/** Checks the password of a v3 user, for a login or for a request to the v2 API. */

import { isCallerGone, type WaitingCaller } from '../../../base/caller-gone.js'
import type { ErrorCode } from '../../../base/errors.js'
import { setTimeout } from '../../../platform/timers.js'
import type { CheckOutcome, HashOutcome, PasswordCaller } from '../../../ports/passwords.js'
import type { ServedMember } from '../served-member.js'
import type { ServiceContext } from '../service-context.js'
import type { Attempt } from './login-throttle.js'

/** Hashed for an unknown user, so that the rejection takes as long as for a wrong password. */
const ANY_PASSWORD = 'any'
/** The error for a password that was not checked. */
const FAILURES = {
  busy: 'TOO_MANY_REQUESTS',
  cancelled: 'CANCELED',
  failed: 'INTERNAL',
  'too-long': 'INTERNAL',
} as const

export interface PasswordContext extends Pick<ServiceContext, 'passwords' | 'logins'> {
  readonly member: Pick<ServedMember, 'auth'>
}

type Credentials = Readonly<{ name: string; password: string }>
type Client = WaitingCaller & Readonly<{ remoteAddress: string }>

/** Called with the error, or with `undefined` if the password is correct. */
type Checked = (refusal: ErrorCode | undefined) => void

/** Checks the password after the backoff that earlier wrong passwords impose. */
export function verifyPassword(
  context: PasswordContext,
  credentials: Credentials,
  client: Client,
  done: Checked,
): void {
  const { logins, member } = context
  const { name } = credentials
  const { remoteAddress } = client
  const attempt = attemptOf(context, credentials)
  if (member.auth.isEnabled && logins.isKnownWrong(name, remoteAddress, attempt)) {
    done('AUTH_FAILED')
    return
  }
  const waitMs = logins.waitMs(name, remoteAddress)
  const proceed = (): void => {
    if (client.isCancelled === true) done('CANCELED')
    else checkAndRecord(context, credentials, client, done)
  }
  if (waitMs === undefined) done('TOO_MANY_REQUESTS')
  else if (waitMs === 0) proceed()
  else setTimeout(proceed, waitMs).unref()
}

const attemptOf = ({ member }: PasswordContext, { name, password }: Credentials): Attempt => ({
  password,
  passwordHash: member.auth.user(name)?.passwordHash ?? '',
})

function checkAndRecord(
  context: PasswordContext,
  credentials: Credentials,
  client: Client,
  done: Checked,
): void {
  const { logins } = context
  const { name } = credentials
  const attempt = attemptOf(context, credentials)
  const { remoteAddress } = client
  const wasThrottled = logins.isThrottled(name, remoteAddress)
  // Check the throttle again before the password check. Otherwise a burst of guesses, all queued
  // before the first has failed, would escape the backoff.
  const mustBackOff = (): boolean => !wasThrottled && logins.isThrottled(name, remoteAddress)
  const caller: PasswordCaller = {
    remoteAddress,
    requestBytes: name.length + credentials.password.length,
    get isCancelled() {
      return isCallerGone(client) || mustBackOff()
    },
  }
  checkPassword(context, credentials, caller, (refusal) => {
    if (refusal === 'CANCELED' && !isCallerGone(client)) {
      verifyPassword(context, credentials, client, done)
      return
    }
    if (refusal === undefined) logins.succeeded(name, remoteAddress)
    else if (refusal === 'AUTH_FAILED') logins.failed(name, remoteAddress, attempt)
    done(refusal)
  })
}

function checkPassword(
  { member, passwords }: PasswordContext,
  { name, password }: Credentials,
  caller: PasswordCaller,
  done: Checked,
): void {
  if (!member.auth.isEnabled) {
    done('AUTH_NOT_ENABLED')
    return
  }
  const user = member.auth.user(name)
  if (member.auth.isUnavailable) done('STOPPED')
  else if (user === undefined) {
    const onHashed = ({ kind }: HashOutcome): void =>
      done(kind === 'hash' ? 'AUTH_FAILED' : FAILURES[kind])
    passwords.hash(ANY_PASSWORD, onHashed, caller)
  } else if (user.noPassword) done('NO_PASSWORD_USER')
  else {
    const onChecked = (outcome: CheckOutcome): void => {
      if (outcome.kind !== 'checked') done(FAILURES[outcome.kind])
      else done(outcome.isRight ? undefined : 'AUTH_FAILED')
    }
    passwords.check(user.passwordHash, password, onChecked, caller)
  }
}
