/** Why reading or changing users and roles failed. */
import {
  createV2AuthError,
  type V2AuthError,
  type V2AuthErrorCode,
} from '../../base/v2/auth-errors.js'
import type { V2Error } from '../../base/v2/errors.js'

type AuthProblem =
  | { readonly kind: 'refused'; readonly refusal: V2AuthError }
  /** An error of the v2 store for which the auth API has no message of its own. */
  | { readonly kind: 'store'; readonly error: V2Error }
  /** The client gets an internal error; the reason goes to the server log. */
  | { readonly kind: 'internal'; readonly reason: string }

/** Aborts a request about users and roles; the handler turns `problem` into the response. */
export class AuthFailure extends Error {
  override readonly name = 'AuthFailure'
  readonly problem: AuthProblem

  constructor(problem: AuthProblem) {
    super(problem.kind)
    this.problem = problem
  }

  static refused(code: V2AuthErrorCode, ...names: readonly string[]): AuthFailure {
    return new AuthFailure({ kind: 'refused', refusal: createV2AuthError(code, ...names) })
  }

  static internal(reason: string): AuthFailure {
    return new AuthFailure({ kind: 'internal', reason })
  }
}
