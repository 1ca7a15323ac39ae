import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'

/** The backend's files hold invalid data. The message says which data, and how to recover. */
export class UnreadableStore extends Error {
  override readonly name = 'UnreadableStore'

  constructor(what: string, cause: unknown) {
    const reason = cause instanceof Error ? cause.message : String(cause)
    super(`store: ${what} cannot be read: ${reason}; ${REPLACE_MEMBER_HINT}`, { cause })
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
