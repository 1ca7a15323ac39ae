import { isError } from '../any-realm.js'

/** An operation that reports its outcome to a callback, once and never synchronously. */
export type Operation<Result> = (done: (failure: Error | undefined, result: Result) => void) => void

/**
 * A procedure that waits for callbacks, written as a generator. Unlike an async function, it
 * resumes inside the callback, so each event remains one synchronous step of the member.
 */
export type Steps<Result = void> = Generator<Operation<unknown>, Result, unknown>

/** Waits for an operation and returns its result, or throws its failure: `yield* wait(…)`. */
export function* wait<Result = void>(operation: Operation<Result>): Steps<Result> {
  return (yield operation) as Result
}

/** Runs a procedure. `done` is called synchronously if the procedure never waits. */
export function runSteps<Result>(
  steps: Steps<Result>,
  done: (failure: Error | undefined, result: Result | undefined) => void,
): void {
  const resume = (failure: Error | undefined, result: unknown): void => {
    let next: IteratorResult<Operation<unknown>, Result>
    try {
      next = failure === undefined ? steps.next(result) : steps.throw(failure)
    } catch (thrown) {
      done(isError(thrown) ? thrown : new Error(String(thrown)), undefined)
      return
    }
    if (next.done === true) done(undefined, next.value)
    else next.value(resume)
  }
  resume(undefined, undefined)
}

/**
 * Starts a procedure alongside the caller. The result waits for its end and throws its failure,
 * once: running the result again does nothing.
 */
export function startSteps(steps: Steps): Steps {
  let outcome: Readonly<{ failure: Error | undefined }> | undefined
  let onEnd: (() => void) | undefined
  runSteps(steps, (failure) => {
    outcome = { failure }
    onEnd?.()
  })
  function* join(): Steps {
    if (outcome === undefined)
      yield (done) => {
        onEnd = () => done(undefined, undefined)
      }
    if (outcome?.failure !== undefined) throw outcome.failure
  }
  return join()
}
