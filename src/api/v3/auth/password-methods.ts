/** The methods that set a password. The receiving member hashes it and proposes the hash. */
import { isCallerGone } from '../../../base/caller-gone.js'
import type { CheckOutcome, HashOutcome } from '../../../ports/passwords.js'
import type { RpcFailure, RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import * as rpc from '../../../wire/rpc.js'
import { failureOf, replyWithOutcome, type ServiceContext, unary } from '../method.js'
import { whenAllowed } from './permission-checks.js'

/** The error text of Go's bcrypt; etcd has no error code for it. */
const TOO_LONG: RpcFailure = {
  status: 2,
  message: 'bcrypt: password length exceeds 72 bytes',
}

/** The cost of a bcrypt hash, such as 10 for `$2a$10$…`; NaN for any other text. */
const costOf = (hash: string): number => Number(/^\$2[a-z]?\$(\d\d)\$/.exec(hash)?.[1])

/** The password fields of the Raft entry. */
interface ProposedPassword {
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
        const requested = { operation: 'authUserAdd', request } as const
        whenAllowed(context, call, { requested, encoded, caller }, (allowed) => {
          const propose = (password: ProposedPassword): void => {
            const proposed = rpc.AuthUserAddRequest.encode({ ...request, ...password })
            member.propose('authUserAdd', proposed, replyWithOutcome(context, call), allowed, call)
          }
          if (request.options?.noPassword === true) propose({ password: '', hashedPassword: '' })
          else withPassword(context, { password: request.password }, call, propose)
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
        const requested = { operation: 'authUserChangePassword', request } as const
        whenAllowed(context, call, { requested, encoded, caller }, (allowed) => {
          const propose = (password: ProposedPassword): void => {
            const proposed = rpc.AuthUserChangePasswordRequest.encode({ ...request, ...password })
            member.propose(
              'authUserChangePassword',
              proposed,
              replyWithOutcome(context, call),
              allowed,
              call,
            )
          }
          const { name, password } = request
          const storedHash = member.auth.user(name)?.passwordHash
          if (password === '') propose(request)
          else withPassword(context, { password, storedHash }, call, propose)
        })
      },
    ),
  ]
}

/**
 * Passes the password fields of the Raft entry to `proceed`, or fails the call. etcd 3.4 knows only
 * the plaintext field, and would create a user without a password from a hash. So while the cluster
 * version is below 3.5, the entry carries the plaintext and each member hashes it.
 *
 * An unchanged password keeps `storedHash`, because a new hash ends the user's streams. The
 * exception is a hash of a lower cost, since setting a password again is the way to raise its cost.
 */
function withPassword(
  { member, passwords }: Pick<ServiceContext, 'member' | 'passwords'>,
  { password, storedHash }: Readonly<{ password: string; storedHash?: string | undefined }>,
  call: Pick<UnaryCall<unknown>, 'fail' | 'isCancelled' | 'isAbandoned'>,
  proceed: (proposed: ProposedPassword) => void,
): void {
  const { version } = member.membership
  if (version !== undefined && version.major === 3 && version.minor < 5) {
    proceed({ password, hashedPassword: '' })
    return
  }
  const finish = (outcome: HashOutcome): void => {
    if (isCallerGone(call)) call.fail(failureOf('CANCELED'))
    else if (outcome.kind === 'hash')
      proceed({ password: '', hashedPassword: Buffer.from(outcome.hash).toString('base64') })
    else if (outcome.kind === 'too-long') call.fail(TOO_LONG)
    else call.fail(failureOf(outcome.kind === 'busy' ? 'TOO_MANY_REQUESTS' : 'INTERNAL'))
  }
  const onHashed = (hashed: HashOutcome): void => {
    if (hashed.kind === 'hash' && storedHash && costOf(storedHash) >= costOf(hashed.hash)) {
      const onChecked = (outcome: CheckOutcome): void => {
        if (outcome.kind !== 'checked') finish(outcome)
        else finish(outcome.isRight ? { kind: 'hash', hash: storedHash } : hashed)
      }
      passwords.check(storedHash, password, onChecked, call)
    } else finish(hashed)
  }
  passwords.hash(password, onHashed, call)
}
