// Goal: concurrent callers share one further run, and none gets a result from a run that began
// before its request.
import { expect, test } from 'vitest'
import { SingleFlight } from '../../../src/base/scheduling/single-flight.js'

test('callers that arrive during a run share the next one', () => {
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
