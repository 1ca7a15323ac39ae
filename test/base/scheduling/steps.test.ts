// Goal: a procedure resumes inside the callback that it waits for. Method: complete the operation by hand.
import { expect, test, vi } from 'vitest'
import { runSteps, type Steps, startSteps, wait } from '../../../src/base/scheduling/steps.js'

function start(procedure: (read: Steps<number>) => Steps<number>) {
  const [operation, done] = [vi.fn(), vi.fn()]
  runSteps(procedure(wait<number>(operation)), done)
  expect(done).not.toHaveBeenCalled()
  return { complete: operation.mock.calls[0]?.[0], outcomes: done.mock.calls }
}

function* double(read: Steps<number>) {
  return 2 * (yield* read)
}

test('a procedure continues synchronously with the result of an operation', () => {
  const { complete, outcomes } = start(double)
  complete(undefined, 21)
  expect(outcomes).toEqual([[undefined, 42]])
})

test('a failure that the procedure does not catch is its outcome', () => {
  const { complete, outcomes } = start(double)
  const failure = new Error('disk error')
  complete(failure)
  expect(outcomes).toEqual([[failure, undefined]])
})

test('a procedure can catch the failure of an operation', () => {
  const { complete, outcomes } = start(function* (read) {
    try {
      return yield* read
    } catch {
      return -1
    }
  })
  complete(new Error('disk error'))
  expect(outcomes).toEqual([[undefined, -1]])
})

test.each([true, false])('a started procedure fails its caller; it ends first: %s', (endsFirst) => {
  const [background, failure] = [vi.fn(), new Error('disk error')]
  const { complete, outcomes } = start(function* (read) {
    const started = startSteps(wait(background))
    const result = yield* read
    yield* started
    return result
  })
  const ends = [() => background.mock.calls[0]?.[0](failure), () => complete(undefined, 1)]
  for (const end of endsFirst ? ends : ends.toReversed()) {
    expect(outcomes).toEqual([])
    end()
  }
  expect(outcomes).toEqual([[failure, undefined]])
})
