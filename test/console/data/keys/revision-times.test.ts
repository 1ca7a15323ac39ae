// Goal: a time of day maps to the cluster's revision at that time, if the browser recorded one.
// Method: fixed times.
import { expect, test } from 'vitest'
import { lastTimeOfDay, RevisionTimes } from '../../../../console/data/keys/revision-times.js'

const MINUTE = 60_000

test('revisions are recorded once a minute, and found by their time', () => {
  let stored: string | null = null
  const storage = {
    getItem: () => stored,
    setItem: (_: string, text: string) => {
      stored = text
    },
  }
  const times = new RevisionTimes(storage, '/')
  const noted = () =>
    times.observations().map(({ latestMs, revision }) => [latestMs / MINUTE, revision])
  expect(noted()).toEqual([])
  times.note(10 * MINUTE, 5)
  times.note(10 * MINUTE + 10, 6)
  times.note(12 * MINUTE, 9)
  expect(noted()).toEqual([
    [10, 5],
    [12, 9],
  ])
  // A recreated cluster starts at revision 1.
  times.note(14 * MINUTE, 1)
  expect(noted()).toEqual([[14, 1]])
  stored = JSON.stringify(Array.from({ length: 2880 }, (_, at) => [at * MINUTE, at]))
  times.note(2880 * MINUTE, 2880)
  expect(JSON.parse(stored ?? '')).toHaveLength(2880)
  stored = '{"a":[[1]]}'
  expect(noted()).toEqual([])
})

test('a time of day means its most recent occurrence', () => {
  const now = new Date(2024, 5, 10, 14, 0, 0).getTime()
  expect(lastTimeOfDay('13:59', now)).toBe(new Date(2024, 5, 10, 13, 59).getTime())
  expect(lastTimeOfDay(' 14:05 ', now)).toBe(new Date(2024, 5, 9, 14, 5).getTime())
  expect(lastTimeOfDay('9:05:30', now)).toBe(new Date(2024, 5, 10, 9, 5, 30).getTime())
  for (const text of ['', '14:05:60', '24:00', '14', '14:60', 'now']) {
    expect(lastTimeOfDay(text, now)).toBeUndefined()
  }
})
