import { invariant } from '../../base/invariant.js'

/** Converts a callback-style operation into a promise. */
export function promised<T>(
  run: (done: (failure: Error | undefined, result: T | undefined) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    run((failure, result) => {
      if (failure !== undefined) reject(failure)
      else {
        invariant(result !== undefined, 'what succeeded has a result')
        resolve(result)
      }
    })
  })
}

/** Like `promised`, for an operation without a result. */
export const promisedVoid = (
  run: (done: (failure: Error | undefined) => void) => void,
): Promise<true> => promised((done) => run((failure) => done(failure, true)))
