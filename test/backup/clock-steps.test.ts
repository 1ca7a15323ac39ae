// Goal: a step of the wall clock is detected, within a run and between runs, but normal progress is
// not. Method: fake clocks.
import { expect, test } from 'vitest'
import { type ClockMark, StepTrackingClock } from '../../src/backup/clock-steps.js'

const HOUR_MS = 3_600_000

test('the clock reports the size of wall-clock steps', () => {
  const at = { wall: 5_000_000, steady: 7, up: 100, boot: 'first' }
  const pass = (ms: number): void => {
    at.wall += ms
    at.steady += ms
    at.up += ms
  }
  const open = (noted?: ClockMark) =>
    new StepTrackingClock(
      {
        wallMs: () => at.wall,
        steadyMs: () => at.steady,
        machine: () => ({ boot: at.boot, upMs: at.up }),
      },
      noted,
    )
  const clock = open()
  pass(HOUR_MS)
  expect(clock.now()).toEqual({ timeMs: 5_000_000 + HOUR_MS, setMs: 0 })
  at.wall -= HOUR_MS
  expect(clock.now()).toEqual({ timeMs: 5_000_000, setMs: -HOUR_MS })
  // The machine suspends, so its monotonic clock stops.
  at.wall += HOUR_MS
  at.up += HOUR_MS
  expect(clock.now().setMs).toBe(-HOUR_MS)
  at.wall += 300
  expect(clock.now().setMs).toBe(-HOUR_MS)
  // The clock is corrected while no member runs.
  at.wall += HOUR_MS - 290
  at.steady = 0
  expect(open(clock.mark).now().setMs).toBe(0)
  // After a reboot there is no reference to compare with.
  Object.assign(at, { boot: 'second', up: 0, wall: at.wall + 9 * HOUR_MS })
  expect(open(clock.mark).now().setMs).toBe(-HOUR_MS)
})
