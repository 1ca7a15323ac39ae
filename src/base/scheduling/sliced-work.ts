import { runSteps, type Steps } from './steps.js'

/** A long computation, written as a generator that yields every few milliseconds of CPU time. */
export type SlicedWork<Result> = Generator<void, Result, void>

/** Items per slice, for work of up to a microsecond each. */
const SLICE_ITEMS = 4096

/** Visits the items in order. The list must not change between the slices. */
export function* forEachInSlices<Item>(
  items: Iterable<Item>,
  visit: (item: Item, at: number) => unknown,
): SlicedWork<void> {
  let at = 0
  for (const item of items) {
    if (at > 0 && at % SLICE_ITEMS === 0) yield
    visit(item, at++)
  }
}

/** Runs the computation to its end, without yielding to the event loop. */
export function runAtOnce<Result>(work: SlicedWork<Result>): Result {
  for (;;) {
    const next = work.next()
    if (next.done === true) return next.value
  }
}

/**
 * Runs one slice now, and each further one in a task passed to `defer`. `done` is called
 * synchronously if there is only one.
 */
export function runInSlices<Result>(
  work: SlicedWork<Result>,
  defer: (task: () => void) => void,
  done: (failure: Error | undefined, result: Result | undefined) => void,
): void {
  function* slices(): Steps<Result> {
    for (;;) {
      const next = work.next()
      if (next.done === true) return next.value
      yield (resume) => defer(() => resume(undefined, undefined))
    }
  }
  runSteps(slices(), done)
}
