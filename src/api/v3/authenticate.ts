/** The method that gives a user a token for their password. */
import type { ErrorCode } from '../../base/errors.js'
import { NOBODY } from '../../core/auth/authorise.js'
import { setTimeout } from '../../platform/timers.js'
import type { RpcMethod, UnaryCall } from '../../ports/rpc.js'
import type { Encodable } from '../../wire/codec.js'
import { InternalAuthenticateRequest } from '../../wire/raft-request.js'
import * as rpc from '../../wire/rpc.js'
import type { Attempt } from './login-delays.js'
import { failureOf, type ServiceContext, unary } from './method.js'

/** How often a password is looked at again because users changed while it was. */
const ATTEMPTS_MAX = 10
/**
 * How often, and after how long each time, a member without a leader is asked again, ms. Go's
 * client ends its watches when it gets no token for a new connection.
 */
const LEADER_ATTEMPTS_MAX = 20
const LEADER_PAUSE_MS = 250
/** A login that came to a leader which is gone. To make it again does no harm. */
const LOST: readonly ErrorCode[] = [
  'LEADER_CHANGED',
  'TIMEOUT_LEADER_FAILURE',
  'TIMEOUT_CONNECTION_LOST',
]
/** Hashed where there is no user: such a name is refused no sooner than a wrong password. */
const ANY_PASSWORD = 'any'

type Context = Pick<ServiceContext, 'member' | 'passwords' | 'tokens' | 'logins'>
type Credentials = Pick<rpc.AuthenticateRequest, 'name' | 'password'>
type Call = UnaryCall<Encodable<typeof rpc.AuthenticateResponse>>

/** Ends with why the password is refused; `undefined` = it is the user's. */
type Checked = (refusal: ErrorCode | undefined) => void

export function authenticateMethod(context: ServiceContext): RpcMethod {
  return unary(
    context,
    '/etcdserverpb.Auth/Authenticate',
    { request: rpc.AuthenticateRequest, response: rpc.AuthenticateResponse },
    ({ name, password }, call: Call) =>
      whenInStep(context, call, (failure) => {
        if (failure === undefined) admit(context, { name, password }, call)
        else call.fail(failureOf(failure))
      }),
  )
}

/** Looks at a password as soon as the wrong ones before it allow. */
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
  const go = (): void => {
    if (!call.isCancelled) authenticate(context, credentials, call)
  }
  if (waitMs === undefined) call.fail(failureOf('TOO_MANY_REQUESTS'))
  else if (waitMs === 0) go()
  else setTimeout(go, waitMs).unref()
}

/** As `linearize`, but an election is waited for. */
function whenInStep(
  context: Context,
  call: Call,
  done: (failure: ErrorCode | undefined) => void,
  attemptsLeft = LEADER_ATTEMPTS_MAX,
): void {
  context.member.linearize((failure) => {
    const isPassing = failure === 'LEADER_CHANGED' || failure === 'NO_LEADER'
    if (!isPassing || attemptsLeft === 0 || call.isCancelled) done(failure)
    else
      setTimeout(() => whenInStep(context, call, done, attemptsLeft - 1), LEADER_PAUSE_MS).unref()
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
  checkPassword(context, credentials, (refusal) => {
    if (refusal !== undefined) {
      if (refusal === 'AUTH_FAILED') logins.failed(name, call.remoteAddress, attempt)
      call.fail(failureOf(refusal))
      return
    }
    logins.succeeded(name, call.remoteAddress)
    // The log gets no password, and each member that applies the entry knows the token.
    const simpleToken = tokens.newSimpleToken()
    const entry = InternalAuthenticateRequest.encode({ name, simpleToken })
    const onApplied: Parameters<typeof member.propose>[2] = (outcome) => {
      const current = member.auth.revision
      const isLost = outcome.kind === 'failed' && LOST.includes(outcome.code)
      if (isLost && attemptsLeft > 1)
        whenInStep(context, call, (failure) => {
          if (failure === undefined) authenticate(context, credentials, call, attemptsLeft - 1)
          else call.fail(failureOf(failure))
        })
      else if (outcome.kind === 'failed') call.fail(failureOf(outcome.code))
      else if (current === revision) {
        const { token: simple } = outcome.response as { readonly token: string }
        const given = tokens.give({ username: name, authRevision: current }, simple)
        const header = member.header(outcome.revision)
        if (given.kind === 'token') call.reply({ header, token: given.token })
        else call.fail(given.failure)
      } else if (attemptsLeft > 1) authenticate(context, credentials, call, attemptsLeft - 1)
      else call.fail(failureOf('AUTH_OLD_REVISION'))
    }
    member.propose('authenticate', entry, onApplied, NOBODY, call)
  })
}

function checkPassword(
  { member, passwords }: Context,
  { name, password }: Credentials,
  done: Checked,
): void {
  if (!member.auth.isEnabled) {
    done('AUTH_NOT_ENABLED')
    return
  }
  const user = member.auth.user(name)
  if (user === undefined) {
    passwords.hash(ANY_PASSWORD, ({ kind }) => done(kind === 'hash' ? 'AUTH_FAILED' : failed(kind)))
  } else if (user.noPassword) done('NO_PASSWORD_USER')
  else {
    passwords.check(user.passwordHash, password, (outcome) => {
      if (outcome.kind !== 'checked') done(failed(outcome.kind))
      else done(outcome.isRight ? undefined : 'AUTH_FAILED')
    })
  }
}

/** Of passwords that no thread looked at. */
const failed = (kind: 'busy' | 'failed' | 'too-long'): ErrorCode =>
  kind === 'busy' ? 'TOO_MANY_REQUESTS' : 'INTERNAL'
