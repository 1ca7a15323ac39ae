import { expect, test } from 'vitest'
import { AbortedByFailure, runAbortable } from '../../src/base/aborted-by-failure.js'

const failure = new Error('corrupt row')
const runThrowing = (error: Error) => () =>
  runAbortable(() => {
    throw error
  })

test('runAbortable drops an AbortedByFailure, and rethrows any other error', () => {
  expect(runThrowing(new AbortedByFailure(failure))).not.toThrow()
  expect(runThrowing(failure)).toThrow(failure)
})

test('an AbortedByFailure has the message of the failure, and the failure as its cause', () => {
  expect(new AbortedByFailure(failure)).toMatchObject({ message: 'corrupt row', cause: failure })
})
