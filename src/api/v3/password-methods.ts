/** The methods that set a password: the asked member hashes it, and the log gets the hash. */
import { isCallerGone } from '../../base/caller-gone.js'
import type { HashOutcome } from '../../ports/passwords.js'
import type { RpcFailure, RpcMethod, UnaryCall } from '../../ports/rpc.js'
import * as rpc from '../../wire/rpc.js'
import { answerProposal, failureOf, type ServiceContext, unary } from './method.js'
import { whenAllowed } from './permission.js'

/** As Go's bcrypt says it; etcd has no code of its own for it. */
const TOO_LONG: RpcFailure = {
  status: 2,
  message: 'bcrypt: password length exceeds 72 bytes',
}

/** What the log gets for a password. */
interface LoggedPassword {
  readonly password: string
  readonly hashedPassword: string
}

export function passwordMethods(context: ServiceContext): RpcMethod[] {
  const { member } = context
  return [
    unary(
      context,
      '/etcdserverpb.Auth/UserAdd',
      { request: rpc.AuthUserAddRequest, response: rpc.AuthUserAddResponse },
      (request, call, encoded, caller) => {
        const asked = { operation: 'authUserAdd', request } as const
        whenAllowed(context, call, { asked, encoded, caller }, (allowed) => {
          const propose = (password: LoggedPassword): void => {
            const logged = rpc.AuthUserAddRequest.encode({ ...request, ...password })
            member.propose('authUserAdd', logged, answerProposal(context, call), allowed, call)
          }
          // Without a name it is refused when it is applied: nothing needs to be hashed.
          const needsNone = request.name === '' || request.options?.noPassword === true
          if (needsNone) propose({ password: '', hashedPassword: '' })
          else withPassword(context, request.password, call, propose)
        })
      },
    ),
    unary(
      context,
      '/etcdserverpb.Auth/UserChangePassword',
      {
        request: rpc.AuthUserChangePasswordRequest,
        response: rpc.AuthUserChangePasswordResponse,
      },
      (request, call, encoded, caller) => {
        const asked = { operation: 'authUserChangePassword', request } as const
        whenAllowed(context, call, { asked, encoded, caller }, (allowed) => {
          const propose = (password: LoggedPassword): void => {
            const logged = rpc.AuthUserChangePasswordRequest.encode({ ...request, ...password })
            member.propose(
              'authUserChangePassword',
              logged,
              answerProposal(context, call),
              allowed,
              call,
            )
          }
          if (request.password === '') propose(request)
          else withPassword(context, request.password, call, propose)
        })
      },
    ),
  ]
}

/**
 * Gives the log's form of a password to `go`, or fails the call. Members of etcd 3.4 know only the
 * password itself; from a hash they would make a user without one. While one of them is in the
 * cluster, every member hashes for itself.
 */
function withPassword(
  { member, passwords }: Pick<ServiceContext, 'member' | 'passwords'>,
  password: string,
  call: Pick<UnaryCall<unknown>, 'fail' | 'isCancelled' | 'isAbandoned'>,
  go: (logged: LoggedPassword) => void,
): void {
  const { version } = member.membership
  if (version !== undefined && version.major === 3 && version.minor < 5) {
    go({ password, hashedPassword: '' })
    return
  }
  const onHashed = (outcome: HashOutcome): void => {
    if (isCallerGone(call)) call.fail(failureOf('CANCELED'))
    else if (outcome.kind === 'hash')
      go({ password: '', hashedPassword: Buffer.from(outcome.hash).toString('base64') })
    else if (outcome.kind === 'too-long') call.fail(TOO_LONG)
    else call.fail(failureOf(outcome.kind === 'busy' ? 'TOO_MANY_REQUESTS' : 'INTERNAL'))
  }
  passwords.hash(password, onHashed, call)
}
