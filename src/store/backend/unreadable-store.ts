import { isError } from '../../base/any-realm.js'
import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'

/** The backend's files hold invalid data. The message says which data, and how to recover. */
export class UnreadableStore extends Error {
  override readonly name = 'UnreadableStore'
  /** The message without advice. */
  readonly problem: string

  constructor(what: string, cause: unknown) {
    const reason = isError(cause) ? cause.message : String(cause)
    const problem = `store: ${what} cannot be read: ${reason}`
    super(`${problem}; ${REPLACE_MEMBER_HINT}`, { cause })
    this.problem = problem
  }
}

/**
 * Runs a function that decodes data from disk. Anything it throws, including an invariant
 * violation, is reported as invalid data and not as a bug.
 */
export function readStored<T>(what: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new UnreadableStore(what, error)
  }
}
