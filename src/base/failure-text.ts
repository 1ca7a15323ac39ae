import { isError } from './any-realm.js'
import { InvariantViolation } from './invariant.js'
import { systemMessage } from './system-error.js'

/** The message of a reportable failure. An InvariantViolation is rethrown. */
export function failureText(error: unknown): string {
  if (error instanceof InvariantViolation) throw error
  return isError(error) ? systemMessage(error) : String(error)
}
