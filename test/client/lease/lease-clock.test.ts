/** Tests how long a lease is guaranteed to live by its holder's clock, with fake clocks. */
import { expect, test } from 'vitest'
import { LeaseClock } from '../../../src/client/lease/lease-clock.js'
import { LeaseLife } from '../../../src/client/lease/lease-life.js'

/** A machine whose three clocks can diverge. */
function machine() {
  const at = { monotonic: 5000, wall: 1_700_000_000_000, sinceBoot: 90_000 }
  const clock = new LeaseClock({
    monotonicMs: () => at.monotonic,
    wallMs: () => at.wall,
    sinceBootMs: () => at.sinceBoot,
  })
  const pass = (ms: number): void => {
    at.monotonic += ms
    at.wall += ms
    at.sinceBoot += ms
  }
  const sleep = (ms: number): void => {
    at.wall += ms
    at.sinceBoot += ms
  }
  return { at, clock, pass, sleep }
}

test('time spent in suspend counts as elapsed', () => {
  const { clock, pass, sleep } = machine()
  const sinceMs = clock.nowMs()
  pass(1000)
  sleep(60_000)
  pass(500)
  expect(clock.nowMs() - sinceMs).toBe(61_500)
})

test('a step of the wall clock has no effect', () => {
  const { at, clock, pass } = machine()
  const sinceMs = clock.nowMs()
  at.wall -= 3_600_000
  pass(1000)
  expect(clock.nowMs() - sinceMs).toBe(1000)
  at.wall += 7_200_000
  pass(1000)
  expect(clock.nowMs() - sinceMs).toBe(2000)
})

test('reading the signal detects an expired lease before any timer runs', () => {
  let nowMs = 0
  const life = new LeaseLife(3000, () => nowMs)
  const { lost } = life
  let told = 0
  lost.addEventListener('abort', () => {
    told += 1
  })
  nowMs = 2999
  expect(lost.aborted).toBe(false)
  lost.throwIfAborted()
  nowMs = 3000
  expect(() => lost.throwIfAborted()).toThrow('could not be renewed in time')
  expect([lost.aborted, told]).toEqual([true, 1])
})

test('a renewal counts from when it was sent, and cannot revive a lost lease', () => {
  let nowMs = 0
  const life = new LeaseLife(3000, () => nowMs)
  nowMs = 2500
  life.prolong(1000, 3)
  nowMs = 3999
  expect(life.lost.aborted).toBe(false)
  nowMs = 4000
  life.prolong(3900, 3)
  expect(life.lost.aborted).toBe(true)
})

test('a released lease is not reported as lost', () => {
  let nowMs = 0
  const life = new LeaseLife(3000, () => nowMs)
  life.leave()
  nowMs = 5000
  expect(life.lost.aborted).toBe(false)
})
