import { isError } from '../../../base/any-realm.js'
import type { Completion, CompletionWith } from '../../../ports/key-value-engine.js'

const toError = (thrown: unknown): Error => (isError(thrown) ? thrown : new Error(String(thrown)))

/**
 * Calls `done` with a promise's outcome outside the promise chain, so that an exception from `done`
 * is uncaught and stops the process.
 */
export function complete<T>(promise: Promise<T>, done: CompletionWith<T>, otherwise: T): void {
  promise.then(
    (result) => setImmediate(done, undefined, result),
    (thrown: unknown) => setImmediate(done, toError(thrown), otherwise),
  )
}

export function completeVoid(promise: Promise<unknown>, done: Completion): void {
  promise.then(
    () => setImmediate(done, undefined),
    (thrown: unknown) => setImmediate(done, toError(thrown)),
  )
}
