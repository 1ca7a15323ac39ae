// Goal: the console reads a typed time of day as its most recent occurrence. Method: fixed times.
import { expect, test } from 'vitest'
import { lastTimeOfDay } from '../../../../console/data/keys/time-of-day.js'

test('a time of day means its most recent occurrence', () => {
  const now = new Date(2024, 5, 10, 14, 0, 0).getTime()
  expect(lastTimeOfDay('13:59', now)).toBe(new Date(2024, 5, 10, 13, 59).getTime())
  expect(lastTimeOfDay(' 14:05 ', now)).toBe(new Date(2024, 5, 9, 14, 5).getTime())
  expect(lastTimeOfDay('9:05:30', now)).toBe(new Date(2024, 5, 10, 9, 5, 30).getTime())
  for (const text of ['', '14:05:60', '24:00', '14', '14:60', 'now']) {
    expect(lastTimeOfDay(text, now)).toBeUndefined()
  }
})
