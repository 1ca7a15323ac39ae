// Goal: a learner that joined asks to vote until it may, and then never again.
// Method: a member whose answers are given; pauses are written down, not waited for.
import { expect, test } from 'vitest'
import type { ErrorCode } from '../../src/base/errors.js'
import { memberId } from '../../src/base/ids.js'
import { promoteWhenCaughtUp } from '../../src/join/promotion.js'
import { KeptLog } from './test-cluster.js'

async function promote(
  answers: readonly (ErrorCode | 'changed')[],
  { isLearner = true, endsAfter = 100 } = {},
): Promise<{ asked: number; own: string[]; pausesMs: number[]; lines: readonly string[] }> {
  const log = new KeptLog()
  const pausesMs: number[] = []
  const own: string[] = []
  let asked = 0
  await promoteWhenCaughtUp({
    member: {
      id: memberId(3n),
      isLearner,
      appliedIndex: 5,
      committedIndex: 90,
      members: {
        promote: (_id, done) => {
          const answer = answers[asked++] ?? 'changed'
          done(answer === 'changed' ? { kind: answer } : { kind: 'failed', code: answer })
        },
        promoteSelf: (done) => {
          own.push('promoted')
          done({ kind: 'changed' })
        },
      },
      linearize: (done) => done(own.push('in step') > 1 ? undefined : 'NO_LEADER'),
    },
    log,
    isEnding: () => asked >= endsAfter,
    sleep: async (ms) => pausesMs.push(ms),
  })
  return { asked, own, pausesMs, lines: log.lines }
}

test('it says once why it waits, and when it votes', async () => {
  const { asked, pausesMs, lines } = await promote(['LEARNER_NOT_READY', 'LEARNER_NOT_READY'])
  expect(asked).toBe(3)
  expect(pausesMs).toEqual([500, 1000])
  expect(lines).toEqual([
    'learner is catching up with the leader; waiting for promotion: etcdserver: can only promote a ' +
      'learner member which is in sync with leader',
    'learner has caught up with the leader and was promoted to voter',
  ])
})

test('pauses grow up to a maximum, and begin anew with another reason', async () => {
  const codes = Array<ErrorCode>(7).fill('LEARNER_NOT_READY')
  const { pausesMs } = await promote([...codes, 'NO_LEADER'])
  expect(pausesMs).toEqual([500, 1000, 2000, 4000, 8000, 10_000, 10_000, 500])
})

test('a leader that does not answer other members is passed over, once this one is in step', async () => {
  const { asked, own, lines } = await promote(['TIMEOUT', 'TIMEOUT'])
  expect(asked).toBe(2)
  expect(own).toEqual(['in step', 'in step', 'promoted'])
  expect(lines.at(-1)).toBe('learner has caught up with the leader and was promoted to voter')
})

test('a voter asks for nothing, and no one asks after the end', async () => {
  expect((await promote([], { isLearner: false })).asked).toBe(0)
  expect((await promote(['NO_LEADER', 'NO_LEADER'], { endsAfter: 1 })).asked).toBe(1)
})
