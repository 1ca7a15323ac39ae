import { invariant } from '../../base/invariant.js'
import { runSteps, type Steps } from '../../base/scheduling/steps.js'

/** Converts a callback-style operation into a promise. */
export function promised<T>(
  run: (done: (failure: Error | undefined, result: T | undefined) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    run((failure, result) => {
      if (failure !== undefined) reject(failure)
      else {
        invariant(result !== undefined, 'a successful operation has a result')
        resolve(result)
      }
    })
  })
}

/** Like `promised`, for an operation without a result. */
export const promisedVoid = (
  run: (done: (failure: Error | undefined) => void) => void,
): Promise<true> => promised((done) => run((failure) => done(failure, true)))

/** Runs a procedure, as a promise. */
export const settled = <Result>(steps: Steps<Result>): Promise<Result> =>
  new Promise((resolve, reject) => {
    runSteps(steps, (failure, result) => (failure ? reject(failure) : resolve(result as Result)))
  })
