// Goal: an invalid configuration is rejected before it takes effect. Method: violate one rule at a
// time.
import { expect, test } from 'vitest'
import { logIndex, type MemberId, memberId } from '../../../../src/base/ids.js'
import { ConfChanger, checkInvariants } from '../../../../src/core/raft/confchange/changer.js'
import { describeConfChange, pathOf } from '../../../../src/core/raft/confchange/conf-change.js'
import {
  EMPTY_CONFIG,
  ProgressTracker,
} from '../../../../src/core/raft/tracker/progress-tracker.js'

const tracker = new ProgressTracker({ countMax: 1, bytesMax: 1 })
const ids = (...numbers: number[]): Set<MemberId> =>
  new Set(numbers.map((number) => memberId(BigInt(number))))
const progressOf = (voters: number[], learners: number[] = []) =>
  new Map(
    [...voters, ...learners].map((number) => {
      const id = memberId(BigInt(number))
      return [id, tracker.createProgress(id, logIndex(1), learners.includes(number))] as const
    }),
  )

const cases = [
  ['2 has no progress record', { incoming: ids(1, 2) }, progressOf([1])],
  ['2 is a future learner, but not an outgoing voter', { learnersNext: ids(2) }, progressOf([2])],
  [
    '2 is a future learner, but its progress says that it already is one',
    { outgoing: ids(2), learnersNext: ids(2) },
    progressOf([], [2]),
  ],
  [
    '2 is both a learner and an outgoing voter',
    { outgoing: ids(2), learners: ids(2) },
    progressOf([], [2]),
  ],
  [
    '2 is both a learner and an incoming voter',
    { incoming: ids(2), learners: ids(2) },
    progressOf([], [2]),
  ],
  ['2 is a learner, but its progress says that it votes', { learners: ids(2) }, progressOf([2])],
  [
    'only a joint configuration is left automatically',
    { incoming: ids(1), autoLeave: true },
    progressOf([1]),
  ],
  [undefined, { incoming: ids(1), learners: ids(2) }, progressOf([1], [2])],
] as const

for (const [text, part, progress] of cases) {
  test(text ?? 'a sound membership breaks no rule', () => {
    expect(checkInvariants({ config: { ...EMPTY_CONFIG, ...part }, progress })).toBe(text)
  })
}

test('a joint change that removes all voters is rejected', () => {
  const membership = { config: { ...EMPTY_CONFIG, incoming: ids(1) }, progress: progressOf([1]) }
  const changer = new ConfChanger(tracker, logIndex(1), membership)
  const remove = { type: 'ConfChangeRemoveNode', nodeId: memberId(1n) } as const
  expect(changer.enterJoint(false, [remove])).toBe('removed all voters')
})

test('a simple change may affect one voter and any number of learners', () => {
  const membership = { config: { ...EMPTY_CONFIG, incoming: ids(1) }, progress: progressOf([1]) }
  const changer = new ConfChanger(tracker, logIndex(1), membership)
  const adding = (type: 'ConfChangeAddNode' | 'ConfChangeAddLearnerNode', ...added: number[]) =>
    changer.simple(added.map((number) => ({ type, nodeId: memberId(BigInt(number)) })))
  const tooMany = 'more than one voter changed without entering joint config'
  expect(adding('ConfChangeAddNode', 2, 3)).toBe(tooMany)
  expect(adding('ConfChangeAddNode', 2)).toMatchObject({ config: { incoming: ids(1, 2) } })
  expect(adding('ConfChangeAddLearnerNode', 2, 3)).toMatchObject({
    config: { incoming: ids(1), learners: ids(2, 3) },
  })
})

test('the transition and the number of changes select simple or joint consensus', () => {
  const change = { type: 'ConfChangeAddNode', nodeId: memberId(1n) } as const
  const context = new Uint8Array(0)
  const auto = 'ConfChangeTransitionAuto'
  expect(pathOf({ transition: auto, changes: [], context })).toBe('leave-joint')
  expect(pathOf({ transition: auto, changes: [change], context })).toBe('simple')
  expect(pathOf({ transition: auto, changes: [change, change], context })).toBe('joint-auto-leave')
  const implicit = 'ConfChangeTransitionJointImplicit'
  expect(pathOf({ transition: implicit, changes: [change], context })).toBe('joint-auto-leave')
  const explicit = 'ConfChangeTransitionJointExplicit'
  expect(pathOf({ transition: explicit, changes: [], context })).toBe('joint-explicit-leave')
  expect(describeConfChange({ id: 7n, ...change, context })).toBe(
    'id:7 type:ConfChangeAddNode node_id:1',
  )
})
