// Goal: many callers cost one run more, and none gets a result that was begun before it asked.
import { expect, test } from 'vitest'
import { SingleFlight } from '../../../src/base/scheduling/single-flight.js'

test('who asks during a run shares the next one', () => {
  const ends: ((result: number) => void)[] = []
  const shared = new SingleFlight<number>((done) => ends.push(done))
  const heard: string[] = []
  for (const name of ['a', 'b', 'c']) shared.request((result) => heard.push(`${name}${result}`))
  expect(ends).toHaveLength(1)
  ends[0]?.(1)
  expect(heard).toEqual(['a1'])
  expect(ends).toHaveLength(2)
  ends[1]?.(2)
  expect(heard).toEqual(['a1', 'b2', 'c2'])
  shared.request((result) => heard.push(`d${result}`))
  ends[2]?.(3)
  expect(heard.at(-1)).toBe('d3')
})
