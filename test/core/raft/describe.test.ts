// Goal: the text formats match etcd's in cases that the transcripts do not cover. Method: examples.
import { expect, test } from 'vitest'
import { logIndex, memberId, term } from '../../../src/base/ids.js'
import { describeProgress } from '../../../src/core/raft/describe.js'
import { varintSize } from '../../../src/core/raft/entry-size.js'
import { createMessage } from '../../../src/core/raft/message.js'
import { ReadOnlyQueue } from '../../../src/core/raft/read-only.js'
import { Inflights } from '../../../src/core/raft/tracker/inflights.js'
import { Progress } from '../../../src/core/raft/tracker/progress.js'
import { describeEntry, describeMessage } from '../../support/raft-transcript.js'

test('payload bytes that are not printable are escaped', () => {
  const data = Uint8Array.of(0x61, 0x0a, 0x22, 0x5c, 0x00, 0xff)
  const entry = { type: 'EntryNormal', term: term(2), index: logIndex(3), data } as const
  expect(describeEntry(entry)).toBe('2/3 EntryNormal "a\\n\\"\\\\\\x00\\xff"')
})

test('member id 0 is printed as None, and others in hexadecimal', () => {
  const message = createMessage({ type: 'MsgHup', to: memberId(0xabcn) })
  expect(describeMessage(message)).toBe('None->abc MsgHup Term:0 Log:0/0')
})

test('a Progress is printed with all its flags', () => {
  const progressOf = (isLearner: boolean): Progress => {
    const inflights = new Inflights({ countMax: 1, bytesMax: 1000 })
    return new Progress({ id: memberId(1n), next: logIndex(1), isLearner, inflights })
  }
  expect(describeProgress(progressOf(false))).toBe('StateProbe match=0 next=1 inactive')
  const learner = progressOf(true)
  learner.recentActive = true
  learner.becomeReplicate()
  learner.onEntriesSent({ count: 1, bytes: 1 })
  expect(describeProgress(learner)).toBe(
    'StateReplicate match=0 next=2 learner paused inflight=1[full]',
  )
})

test('varintSize matches the protobuf encoding', () => {
  const sizes = [0, 2 ** 7, 2 ** 14, 2 ** 21, 2 ** 28, 2 ** 35, 2 ** 42, 2 ** 49].map(varintSize)
  expect(sizes).toEqual([1, 2, 3, 4, 5, 6, 7, 8])
  expect(varintSize(Number.MAX_SAFE_INTEGER)).toBe(8)
})

test('sending entries to a member with a pending snapshot is an invariant violation', () => {
  const inflights = new Inflights({ countMax: 1, bytesMax: 1 })
  const next = logIndex(1)
  const progress = new Progress({ id: memberId(1n), next, isLearner: false, inflights })
  progress.becomeSnapshot(logIndex(5))
  expect(progress.isPaused()).toBe(true)
  expect(() => progress.onEntriesSent({ count: 1, bytes: 1 })).toThrow('snapshot is pending')
})

test('an unknown read context releases no read', () => {
  expect(new ReadOnlyQueue().takeUpTo(Uint8Array.of(1))).toEqual([])
})
