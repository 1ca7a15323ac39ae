/**
 * Unwinds work that cannot continue because of a fatal failure, such as a corrupt row. The failure
 * has been reported and the member is stopping, so this must not reach an embedding program as an
 * uncaught exception.
 */
export class AbortedByFailure extends Error {
  override readonly name = 'AbortedByFailure'

  constructor(failure: Error) {
    super(failure.message, { cause: failure })
  }
}

/** Runs a task at the bottom of the call stack, and drops its AbortedByFailure. */
export function runAbortable(task: () => void): void {
  try {
    task()
  } catch (error) {
    if (!(error instanceof AbortedByFailure)) throw error
  }
}
