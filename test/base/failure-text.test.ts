// Goal: no command treats an invariant violation as an ordinary failure.
import { expect, test } from 'vitest'
import { failureText } from '../../src/base/failure-text.js'
import { InvariantViolation } from '../../src/base/invariant.js'

test('failureText returns the message of an error or string', () => {
  expect(failureText(new Error('port taken'))).toBe('port taken')
  expect(failureText('broken')).toBe('broken')
})

test('failureText rethrows an InvariantViolation', () => {
  const contradiction = new InvariantViolation('twice one is three')
  expect(() => failureText(contradiction)).toThrow(contradiction)
})
