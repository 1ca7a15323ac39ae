// Goal: --auto-promote-learners promotes the learners that are ready, except for --permanent-learners. Method: the promoter
// with settings from parsed flags, and a leader's view that the test changes.
import { expect, test } from 'vitest'
import {
  LearnerPromoter,
  type LearnerPromoterOptions,
} from '../../../src/member/cluster/learner-promoter.js'
import { memberSettingsOf } from '../../../src/server/startup/member-settings.js'
import { configOf, given } from '../../config/given.js'

const FLAGS = ['--auto-promote-learners', '--permanent-learners=a,standby']
const READY = { name: 'm4', match: 1000, sinceMs: 0 as number | undefined, isLeader: true }

function promotionsOf({ name, match, sinceMs, isLeader }: typeof READY): number {
  let count = 0
  const promoter = new LearnerPromoter({
    settings: memberSettingsOf(configOf(given(FLAGS)), undefined),
    current: { state: { membership: { learners: () => [{ id: 4n, name }] } } },
    leadership: { isLeader },
    network: { activeSinceMs: () => sinceMs },
    node: { committed: 1000, status: () => ({ progress: new Map([[4n, { match }]]) }) },
    // The promotion stays in flight.
    members: { promote: () => count++ },
  } as unknown as LearnerPromoterOptions)
  for (const nowMs of [10_000, 11_000, 12_000]) promoter.tick(nowMs)
  return count
}

test.each([
  ['is ready', {}, 1],
  ['is permanent', { name: 'standby' }, 0],
  ['has not published its name', { name: '' }, 0],
  ['lags', { match: 990 }, 0],
  ['is down', { sinceMs: undefined }, 0],
  ['has just connected', { sinceMs: 9000 }, 0],
  ['is checked by a follower', { isLeader: false }, 0],
])('a learner that %s', (_what, change, count) => {
  expect(promotionsOf({ ...READY, ...change })).toBe(count)
})

test('it is off by default', () => {
  const settingsOf = (flags: string[]) => memberSettingsOf(configOf(given(flags)), undefined)
  expect([[], FLAGS].map((flags) => settingsOf(flags).autoPromoteLearners)).toEqual([false, true])
})
