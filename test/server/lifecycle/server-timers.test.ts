import { afterEach, expect, test } from 'vitest'
import { ServerTimers } from '../../../src/server/lifecycle/server-timers.js'

// Goal: periodic work shares a timer, and work that it defers runs after it. Method: real timers of
// a few milliseconds, and a scheduler that only records its tasks.

const given: (() => void)[] = []
const give = (work: () => void): void => void given.push(work)
const timers = new ServerTimers({ soon: give, next: give })
afterEach(() => timers.close())

test('callbacks with the same interval run together, before the work that they defer', async () => {
  const story: string[] = []
  const isOver = new Promise<void>((resolve) => {
    timers.every(5, () => {
      story.push('first')
      timers.soon(() => {
        story.push('behind')
        // No periodic work is running now, so this runs in a later event-loop iteration.
        timers.soon(resolve)
        timers.close()
      })
    })
  })
  timers.every(5, () => story.push('second'))
  while (given.length === 0) await new Promise((resolve) => setTimeout(resolve, 1))
  expect(story).toEqual(['first', 'second', 'behind'])
  given[0]?.()
  await isOver
})
