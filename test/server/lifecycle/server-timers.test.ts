import { afterEach, expect, test } from 'vitest'
import { ServerTimers } from '../../../src/server/lifecycle/server-timers.js'

// Goal: periodic work shares a timer, and what it asks for runs behind it. Method: real timers of a few milliseconds, and
// a scheduler that only notes what it is given.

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
        // No periodic work runs now: this is for a later turn.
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
