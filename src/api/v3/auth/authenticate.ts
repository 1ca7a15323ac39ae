/** Auth.Authenticate: exchanges a password for a token. */

import type { ErrorCode } from '../../../base/errors.js'
import { ANONYMOUS } from '../../../core/auth/authorize.js'
import { verifyPassword } from '../../../platform/passwords/verify-password.js'
import { setTimeout } from '../../../platform/timers.js'
import type { RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import { InternalAuthenticateRequest } from '../../../wire/raft-request.js'
import * as rpc from '../../../wire/rpc.js'
import { failureOfProposal, failureWithoutEffect } from '../failures.js'
import { failureOf, type ServiceContext, unary } from '../method.js'
import { v3Login } from './v3-login.js'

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

type Context = Pick<ServiceContext, 'member' | 'passwords' | 'tokens' | 'logins'>
type Credentials = Pick<rpc.AuthenticateRequest, 'name' | 'password'>
type Call = UnaryCall<Encodable<typeof rpc.AuthenticateResponse>>

export function authenticateMethod(context: ServiceContext): RpcMethod {
  return unary(
    context,
    '/etcdserverpb.Auth/Authenticate',
    { request: rpc.AuthenticateRequest, response: rpc.AuthenticateResponse },
    ({ name, password }, call: Call) =>
      linearizeWithRetry(context, call, (failure) => {
        if (failure === undefined) authenticate(context, { name, password }, call)
        else call.fail(failureWithoutEffect(call, failure))
      }),
  )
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

function authenticate(
  context: Context,
  credentials: Credentials,
  call: Call,
  attemptsLeft = ATTEMPTS_MAX,
): void {
  const { member, tokens } = context
  const { name } = credentials
  const { revision } = member.auth
  verifyPassword(context, v3Login(member, credentials), call, (refusal) => {
    if (refusal !== undefined) {
      call.fail(failureOf(refusal))
      return
    }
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
        call.meter?.identify(name, false)
        if (issued.kind === 'token') call.reply({ header, token: issued.token })
        else call.fail(issued.failure)
      } else if (attemptsLeft > 1) authenticate(context, credentials, call, attemptsLeft - 1)
      else call.fail(failureOf('AUTH_OLD_REVISION'))
    }
    member.propose('authenticate', entry, onApplied, ANONYMOUS, call)
  })
}
