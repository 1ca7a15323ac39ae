// Goal: a violated assumption throws InvariantViolation with a useful message. Method: both
// outcomes of each helper.
import { describe, expect, test } from 'vitest'
import { exhaustive, InvariantViolation, invariant } from '../../src/base/invariant.js'

describe('invariant', () => {
  test('does not evaluate the detail while the condition holds', () => {
    expect(() =>
      invariant(true, 'unused', () => {
        throw new Error('the detail was made')
      }),
    ).not.toThrow()
  })

  test('throws its message, with the detail when there is one', () => {
    expect(() => invariant(false, 'it must hold')).toThrow(new InvariantViolation('it must hold'))
    expect(() => invariant(false, 'it must hold', () => '1 > 2')).toThrow('it must hold: 1 > 2')
  })
})

describe('exhaustive', () => {
  test('names the variant that no case handles', () => {
    expect(() => exhaustive('left' as never)).toThrow('unreachable variant: left')
    expect(() => exhaustive({ kind: 'odd' } as never)).toThrow('unreachable variant: odd')
    expect(() => exhaustive(null as never)).toThrow('unreachable variant: null')
  })
})
