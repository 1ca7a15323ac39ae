/** Auth.Authenticate: exchanges a password for a token. */

import { isCallerGone } from '../../../base/caller-gone.js'
import type { ErrorCode } from '../../../base/errors.js'
import { ANONYMOUS } from '../../../core/auth/authorize.js'
import { setTimeout } from '../../../platform/timers.js'
import type { CheckOutcome, HashOutcome, PasswordCaller } from '../../../ports/passwords.js'
import type { RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import { InternalAuthenticateRequest } from '../../../wire/raft-request.js'
import * as rpc from '../../../wire/rpc.js'
import { failureOfProposal, failureWithoutEffect } from '../failures.js'
import { failureOf, type ServiceContext, unary } from '../method.js'
import type { Attempt } from './login-throttle.js'

/** Attempts of one login. It is retried if users change during it, or if the leader is lost. */
const ATTEMPTS_MAX = 10
/**
 * Retries and retry interval (ms) while there is no leader. Go's client ends its watches if it gets
 * no token for a new connection.
 */
const LEADER_ATTEMPTS_MAX = 20
const LEADER_PAUSE_MS = 250
/** The login was sent to a leader that was lost. Retrying it is safe. */
const LEADER_LOST: readonly ErrorCode[] = [
  'LEADER_CHANGED',
  'TIMEOUT_LEADER_FAILURE',
  'TIMEOUT_CONNECTION_LOST',
]
/** Hashed for an unknown user, so that the rejection takes as long as for a wrong password. */
const ANY_PASSWORD = 'any'
/** The error for a password that was not checked. */
const FAILURES = {
  busy: 'TOO_MANY_REQUESTS',
  cancelled: 'CANCELED',
  failed: 'INTERNAL',
  'too-long': 'INTERNAL',
} as const

type Context = Pick<ServiceContext, 'member' | 'passwords' | 'tokens' | 'logins'>
type Credentials = Pick<rpc.AuthenticateRequest, 'name' | 'password'>
type Call = UnaryCall<Encodable<typeof rpc.AuthenticateResponse>>

/** Called with the error, or with `undefined` if the password is correct. */
type Checked = (refusal: ErrorCode | undefined) => void

export function authenticateMethod(context: ServiceContext): RpcMethod {
  return unary(
    context,
    '/etcdserverpb.Auth/Authenticate',
    { request: rpc.AuthenticateRequest, response: rpc.AuthenticateResponse },
    ({ name, password }, call: Call) =>
      linearizeWithRetry(context, call, (failure) => {
        if (failure === undefined) admit(context, { name, password }, call)
        else call.fail(failureWithoutEffect(call, failure))
      }),
  )
}

/** Checks the password after the backoff that earlier wrong passwords impose. */
function admit(context: Context, credentials: Credentials, call: Call): void {
  const { logins, member } = context
  const { name } = credentials
  const { remoteAddress } = call
  const attempt = attemptOf(context, credentials)
  if (member.auth.isEnabled && logins.isKnownWrong(name, remoteAddress, attempt)) {
    call.fail(failureOf('AUTH_FAILED'))
    return
  }
  const waitMs = logins.waitMs(name, remoteAddress)
  const proceed = (): void => {
    if (!call.isCancelled) authenticate(context, credentials, call)
  }
  if (waitMs === undefined) call.fail(failureOf('TOO_MANY_REQUESTS'))
  else if (waitMs === 0) proceed()
  else setTimeout(proceed, waitMs).unref()
}

/** Like `linearize`, but waits for an election. */
function linearizeWithRetry(
  context: Context,
  call: Call,
  done: (failure: ErrorCode | undefined) => void,
  attemptsLeft = LEADER_ATTEMPTS_MAX,
): void {
  context.member.linearize((failure) => {
    const isTransient = failure === 'LEADER_CHANGED' || failure === 'NO_LEADER'
    if (!isTransient || attemptsLeft === 0 || call.isCancelled) done(failure)
    else
      setTimeout(
        () => linearizeWithRetry(context, call, done, attemptsLeft - 1),
        LEADER_PAUSE_MS,
      ).unref()
  })
}

const attemptOf = ({ member }: Context, { name, password }: Credentials): Attempt => ({
  password,
  passwordHash: member.auth.user(name)?.passwordHash ?? '',
})

function authenticate(
  context: Context,
  credentials: Credentials,
  call: Call,
  attemptsLeft = ATTEMPTS_MAX,
): void {
  const { member, tokens, logins } = context
  const { name } = credentials
  const { revision } = member.auth
  const attempt = attemptOf(context, credentials)
  const { remoteAddress } = call
  const wasThrottled = logins.isThrottled(name, remoteAddress)
  // Check the throttle again before the password check. Otherwise a burst of guesses, all queued
  // before the first has failed, would escape the backoff.
  const mustBackOff = (): boolean => !wasThrottled && logins.isThrottled(name, remoteAddress)
  const caller: PasswordCaller = {
    remoteAddress,
    requestBytes: name.length + credentials.password.length,
    get isCancelled() {
      return isCallerGone(call) || mustBackOff()
    },
  }
  checkPassword(context, credentials, caller, (refusal) => {
    if (refusal === 'CANCELED' && !isCallerGone(call)) {
      admit(context, credentials, call)
      return
    }
    if (refusal !== undefined) {
      if (refusal === 'AUTH_FAILED') logins.failed(name, remoteAddress, attempt)
      call.fail(failureOf(refusal))
      return
    }
    logins.succeeded(name, remoteAddress)
    // The entry carries no password. Every member that applies it learns the token.
    const simpleToken = tokens.newSimpleToken()
    const entry = InternalAuthenticateRequest.encode({ name, simpleToken })
    const onApplied: Parameters<typeof member.propose>[2] = (outcome) => {
      const current = member.auth.revision
      const isLost = outcome.kind === 'failed' && LEADER_LOST.includes(outcome.code)
      if (isLost && attemptsLeft > 1)
        linearizeWithRetry(context, call, (failure) => {
          if (failure === undefined) authenticate(context, credentials, call, attemptsLeft - 1)
          else call.fail(failureOf(failure))
        })
      else if (outcome.kind === 'failed') call.fail(failureOfProposal(call, outcome))
      else if (current === revision) {
        const { token: simple } = outcome.response as { readonly token: string }
        const issued = tokens.issue({ username: name, authRevision: current }, simple)
        const header = member.header(outcome.revision)
        if (issued.kind === 'token') call.reply({ header, token: issued.token })
        else call.fail(issued.failure)
      } else if (attemptsLeft > 1) authenticate(context, credentials, call, attemptsLeft - 1)
      else call.fail(failureOf('AUTH_OLD_REVISION'))
    }
    member.propose('authenticate', entry, onApplied, ANONYMOUS, call)
  })
}

function checkPassword(
  { member, passwords }: Context,
  { name, password }: Credentials,
  caller: PasswordCaller,
  done: Checked,
): void {
  if (!member.auth.isEnabled) {
    done('AUTH_NOT_ENABLED')
    return
  }
  const user = member.auth.user(name)
  if (user === undefined) {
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
