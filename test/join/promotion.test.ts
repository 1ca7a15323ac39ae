// Goal: a joined learner requests promotion until it succeeds, and then stops. Method: a member
// with scripted responses; delays are recorded instead of awaited.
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

test('a learner logs once why it waits, and logs its promotion', async () => {
  const { asked, pausesMs, lines } = await promote(['LEARNER_NOT_READY', 'LEARNER_NOT_READY'])
  expect(asked).toBe(3)
  expect(pausesMs).toEqual([500, 1000])
  expect(lines).toEqual([
    'learner is catching up with the leader; waiting for promotion: etcdserver: can only promote a ' +
      'learner member which is in sync with leader',
    'learner has caught up with the leader and was promoted to voter',
  ])
})

test('the backoff grows to a maximum, and resets when the reason changes', async () => {
  const codes = Array<ErrorCode>(7).fill('LEARNER_NOT_READY')
  const { pausesMs } = await promote([...codes, 'NO_LEADER'])
  expect(pausesMs).toEqual([500, 1000, 2000, 4000, 8000, 10_000, 10_000, 500])
})

test('if forwarding to the leader times out, a caught-up learner proposes its own promotion', async () => {
  const { asked, own, lines } = await promote(['TIMEOUT', 'TIMEOUT'])
  expect(asked).toBe(2)
  expect(own).toEqual(['in step', 'in step', 'promoted'])
  expect(lines.at(-1)).toBe('learner has caught up with the leader and was promoted to voter')
})

test('a voter requests no promotion, and requests stop at shutdown', async () => {
  expect((await promote([], { isLearner: false })).asked).toBe(0)
  expect((await promote(['NO_LEADER', 'NO_LEADER'], { endsAfter: 1 })).asked).toBe(1)
})
