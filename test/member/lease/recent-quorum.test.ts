import { expect, test } from 'vitest'
import { logIndex, memberId } from '../../../src/base/ids.js'
import { RecentQuorum, type RecentQuorumOptions } from '../../../src/member/lease/recent-quorum.js'
import type { ReadDone } from '../../../src/member/linearizable-reads.js'
import { optionsWith } from '../options-with.js'

function setup({ voters = [1n, 2n, 3n], committed = 1 } = {}) {
  let nowMs = 0
  const leadership = { isLeader: true }
  const checks: ReadDone[] = []
  const outcomes: string[] = []
  const quorum = new RecentQuorum(
    optionsWith<RecentQuorumOptions>({
      id: memberId(1n),
      clock: { monotonicMs: () => nowMs },
      settings: { electionTimeoutMs: 1000 },
      leadership,
      loop: { appliedIndex: logIndex(1) },
      node: { committed: logIndex(committed) },
      reads: { confirmQuorum: (done) => checks.push(done) },
      current: { state: { membership: { votingMemberIds: () => voters } } },
    }),
  )
  const ensureAt = (...times: readonly number[]): void => {
    for (const atMs of times) {
      nowMs = atMs
      quorum.ensure((failure) => outcomes.push(`${atMs} ${failure ?? 'ok'}`))
    }
  }
  return { leadership, checks, outcomes, ensureAt }
}

test('a check covers one election timeout from its start, and is repeated halfway', () => {
  const { checks, outcomes, ensureAt } = setup()
  ensureAt(0, 100)
  expect([checks.length, outcomes]).toEqual([1, []])
  checks.shift()?.(undefined)
  ensureAt(499)
  expect(checks).toEqual([])
  ensureAt(500, 999, 1000)
  expect(outcomes).toEqual(['0 ok', '100 ok', '499 ok', '500 ok', '999 ok'])
  expect(checks).toHaveLength(1)
  checks.shift()?.(undefined)
  expect(outcomes.at(-1)).toBe('1000 ok')
})

test('a slow check does not cover a renewal that came an election timeout after its start', () => {
  const { checks, outcomes, ensureAt } = setup()
  ensureAt(0, 1000)
  checks.shift()?.(undefined)
  expect(outcomes).toEqual(['0 ok'])
  checks.shift()?.(undefined)
  expect(outcomes).toEqual(['0 ok', '1000 ok'])
})

test('a check that fails, or completes after a demotion, confirms nothing', () => {
  const { leadership, checks, outcomes, ensureAt } = setup()
  ensureAt(0)
  checks.shift()?.('TIMEOUT')
  ensureAt(1)
  leadership.isLeader = false
  checks.shift()?.(undefined)
  ensureAt(2)
  expect(outcomes).toEqual(['0 TIMEOUT', '1 NOT_LEADER'])
})

test.each([
  ['the only voter', { voters: [1n] }, 0],
  ['one of two voters', { voters: [1n, 2n] }, 0],
  ['one of two voters with entries to apply', { voters: [1n, 2n], committed: 2 }, 1],
  ['a removed leader', { voters: [2n, 3n] }, 1],
])('quorum checks of %s', (_, cluster, count) => {
  const { checks, outcomes, ensureAt } = setup(cluster)
  ensureAt(0)
  expect([checks.length, outcomes.length]).toEqual([count, 1 - count])
})
