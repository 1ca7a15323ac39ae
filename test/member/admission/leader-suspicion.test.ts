// Goal: while the leader may be gone, writes are held instead of lost. Method: LeaderSuspicion with
// a fake network, clock and leader.
import { expect, test } from 'vitest'
import type { MemberId } from '../../../src/base/ids.js'
import {
  LeaderSuspicion,
  type LeaderSuspicionOptions,
} from '../../../src/member/admission/leader-suspicion.js'
import { optionsWith } from '../options-with.js'

const SELF = 1n as MemberId
const OTHER = 2n as MemberId

function setup(leaderId: MemberId, voters = 3) {
  let reachableSinceMs: number | undefined = 0
  const options = optionsWith<LeaderSuspicionOptions>({
    id: SELF,
    settings: { electionTimeoutMs: 1000 },
    leadership: { leaderId },
    network: { activeSinceMs: () => reachableSinceMs },
    current: { state: { membership: { votingMembers: () => Array.from({ length: voters }) } } },
  })
  const doubts = new LeaderSuspicion(options)
  const tickUntil = (endMs: number, fromMs = 0): void => {
    for (let nowMs = fromMs; nowMs <= endMs; nowMs += 100) doubts.tick(nowMs)
  }
  const reach = (sinceMs: number | undefined): void => {
    reachableSinceMs = sinceMs
  }
  return { doubts, tickUntil, reach }
}

test('a connected leader is not suspected', () => {
  const { doubts, tickUntil } = setup(OTHER)
  tickUntil(5000)
  doubts.onTime(5050)
  expect(doubts.isSuspected).toBe(false)
})

test('a disconnected leader is suspected, for a limited time', () => {
  const { doubts, tickUntil, reach } = setup(OTHER)
  tickUntil(5000)
  reach(undefined)
  expect(doubts.isSuspected).toBe(true)
  tickUntil(6900, 5100)
  expect(doubts.isSuspected).toBe(true)
  tickUntil(7100, 7000)
  expect(doubts.isSuspected).toBe(false)
  reach(7100)
  expect(doubts.isSuspected).toBe(false)
  reach(undefined)
  expect(doubts.isSuspected).toBe(true)
})

test.each([
  OTHER,
  SELF,
])('after a process pause, the leader is suspected for a while: %s led', (leaderId) => {
  const { doubts, tickUntil } = setup(leaderId)
  tickUntil(5000)
  // A request may be read before the timers run.
  doubts.onTime(25_000)
  expect(doubts.isSuspected).toBe(true)
  tickUntil(25_400, 25_000)
  expect(doubts.isSuspected).toBe(true)
  tickUntil(25_500, 25_500)
  expect(doubts.isSuspected).toBe(false)
})

test('after a process pause, suspicion lasts until the connection has been up for a while', () => {
  const { doubts, tickUntil, reach } = setup(OTHER)
  tickUntil(5000)
  doubts.onTime(25_000)
  reach(25_800)
  tickUntil(26_200, 25_000)
  expect(doubts.isSuspected).toBe(true)
  tickUntil(26_300, 26_300)
  expect(doubts.isSuspected).toBe(false)
  reach(27_900)
  tickUntil(28_000, 26_400)
  expect(doubts.isSuspected).toBe(false)
})

test('a single voter never suspects itself', () => {
  const { doubts, tickUntil } = setup(SELF, 1)
  tickUntil(5000)
  doubts.onTime(25_000)
  expect(doubts.isSuspected).toBe(false)
})
