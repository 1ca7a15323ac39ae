import type { ErrorCode } from '../../../../src/base/errors.js'
import { ANONYMOUS, type Caller } from '../../../../src/core/auth/authorize.js'
import { InternalAuthenticateRequest } from '../../../../src/wire/raft-request.js'
import type { PermissionChecker } from '../checkers/permissions.js'
import type { SimulatedNode } from '../node.js'

/** The caller, as identified by the member that serves the call. */
export interface ServedUser {
  readonly username: string
  readonly permissions: PermissionChecker
  /** Called whenever the member needs the caller. The result may differ each time. */
  identify(): Caller | ErrorCode
}

/**
 * A user who authenticates at one member, and sends the token to any member until it is rejected.
 */
export class Session {
  readonly #username: string
  readonly #permissions: PermissionChecker
  #token: string | undefined

  constructor(username: string, permissions: PermissionChecker) {
    this.#username = username
    this.#permissions = permissions
  }

  /** Runs `go` once authentication has succeeded or failed. */
  enter(node: SimulatedNode, go: (user: ServedUser) => void): void {
    const { member, tokens } = node
    if (member === undefined || tokens === undefined) return
    const user: ServedUser = {
      username: this.#username,
      permissions: this.#permissions,
      identify: () => this.#identify(node),
    }
    if (!member.auth.isEnabled) {
      go(user)
      return
    }
    if (this.#token === undefined) {
      const simpleToken = tokens.newSimpleToken()
      const name = this.#username
      const encoded = InternalAuthenticateRequest.encode({ name, simpleToken })
      member.propose('authenticate', encoded, (outcome) => {
        if (outcome.kind === 'applied')
          this.#token = (outcome.response as { readonly token: string }).token
        go(user)
      })
    } else if (tokens.read(this.#token, 0).kind === 'ahead') member.linearize(() => go(user))
    else go(user)
  }

  #identify({ member, tokens }: SimulatedNode): Caller | ErrorCode {
    if (member === undefined || !member.auth.isEnabled) return ANONYMOUS
    const reading = tokens?.read(this.#token ?? '', member.auth.revision)
    if (reading?.kind === 'caller') {
      this.#permissions.onToken(member, this.#token ?? '')
      return reading.caller
    }
    if (reading?.kind === 'invalid') this.#token = undefined
    return 'INVALID_AUTH_TOKEN'
  }
}
