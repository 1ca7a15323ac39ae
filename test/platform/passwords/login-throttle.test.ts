// Goal: repeated password guesses are throttled, and a few typos are not. Method: login attempts
// with a fake clock.
import { expect, test } from 'vitest'
import { LoginThrottle, TRACKED_MAX } from '../../../src/platform/passwords/login-throttle.js'
import { configWith } from '../../config/every-flag/from-flags.js'

const GUESS = { password: 'guess', passwordHash: '$2a$' }

function start(firstMs = 100) {
  const state = { nowMs: 0, guesses: 0 }
  const logins = new LoginThrottle(firstMs, () => state.nowMs)
  /** Waits for the imposed delay, then tries a wrong password. */
  const guess = (address = '10.0.0.1:1'): number | undefined => {
    const attempt = { ...GUESS, password: `${state.guesses++}` }
    const waitMs = logins.waitMs('ann', address, attempt)
    state.nowMs += waitMs ?? 0
    if (waitMs !== undefined) logins.failed('ann', address, attempt)
    return waitMs
  }
  return { state, logins, guess }
}

test('after five wrong passwords, the delay doubles up to 5 s', () => {
  const { guess } = start()
  const waits = Array.from({ length: 14 }, (_, at) => guess(`10.0.0.1:${at}`))
  expect(waits).toEqual([0, 0, 0, 0, 0, 100, 100, 200, 400, 800, 1600, 3200, 5000, 5000])
})

test('concurrent failures with one password count as one guess', () => {
  const { logins } = start()
  for (let at = 0; at < 100; at++) logins.failed('ann', '10.0.0.1:1', GUESS)
  expect(logins.isThrottled('ann', '10.0.0.1:1')).toBe(false)
})

test('the delay is per user and address, and resets after a success or ten idle minutes', () => {
  const { state, logins, guess } = start()
  for (let at = 0; at < 7; at++) guess()
  expect(logins.waitMs('ann', '10.0.0.2:1', GUESS)).toBe(0)
  expect(logins.waitMs('bob', '10.0.0.1:1', GUESS)).toBe(0)
  state.nowMs += 600_001
  expect(guess()).toBe(0)
  for (let at = 0; at < 7; at++) guess()
  logins.succeeded('ann', '10.0.0.1:9')
  expect(guess()).toBe(0)
})

test('concurrent attempts are serialized, and excess attempts are rejected', () => {
  const { logins, guess } = start(5000)
  for (let at = 0; at < 5; at++) guess()
  const waits = Array.from({ length: 8 }, (_, at) =>
    logins.waitMs('ann', '10.0.0.1:1', { ...GUESS, password: `new ${at}` }),
  )
  expect(waits).toEqual([5000, 10_000, 15_000, 20_000, 25_000, 30_000, undefined, undefined])
  expect(logins.counts).toEqual({ success: 0, failure: 5, refused: 2, delayed: 6 })
})

test('concurrent attempts with one password wait together', () => {
  const { logins, guess } = start(5000)
  for (let at = 0; at < 5; at++) guess()
  const waits = Array.from({ length: 60 }, () => logins.waitMs('ann', '10.0.0.1:1', GUESS))
  expect(new Set(waits)).toEqual(new Set([5000]))
  expect(guess()).toBe(10_000)
})

test('tracks nothing with --auth-failure-delay=0s, and otherwise a bounded number of clients', () => {
  const { logins } = start(configWith('--auth-failure-delay=0s').authFailureDelayMs)
  for (let at = 0; at < 9; at++) logins.failed('ann', '10.0.0.1:1', GUESS)
  expect([logins.waitMs('ann', '10.0.0.1:1', GUESS), logins.trackedCount]).toEqual([0, 0])
  const many = start().logins
  for (let at = 0; at < TRACKED_MAX + 5; at++) many.failed(`user ${at}`, '10.0.0.1:1', GUESS)
  expect(many.trackedCount).toBe(TRACKED_MAX)
})

test('a long user name is truncated for the log', () => {
  const told: string[] = []
  const logins = new LoginThrottle(
    0,
    () => 0,
    (user) => told.push(user),
  )
  logins.failed('e'.repeat(1_000_000), '10.0.0.1:1', GUESS)
  expect(told).toEqual(['e'.repeat(128)])
})

test("a wrong password is cached until the user's password changes", () => {
  const { logins, state } = start()
  const isKnown = (attempt = GUESS, address = '10.0.0.1:7'): boolean =>
    logins.isKnownWrong('ann', address, attempt)
  expect(isKnown()).toBe(false)
  logins.failed('ann', '10.0.0.1:1', GUESS)
  expect(isKnown()).toBe(true)
  expect(isKnown({ ...GUESS, password: 'another' })).toBe(false)
  expect(isKnown({ ...GUESS, passwordHash: '$2b$' })).toBe(false)
  expect(isKnown(GUESS, '10.0.0.2:1')).toBe(false)
  for (let at = 0; at < 8; at++) {
    logins.failed('ann', '10.0.0.1:1', { ...GUESS, password: `${at}` })
  }
  expect(isKnown()).toBe(false)
  expect(isKnown({ ...GUESS, password: '7' })).toBe(true)
  state.nowMs += 600_001
  expect(isKnown({ ...GUESS, password: '7' })).toBe(false)
})
