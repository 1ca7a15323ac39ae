// Goal: a leader answers a read only when a quorum has followed it since the read began, whatever arrives late or twice.
// Method: cores whose messages are carried by hand.
import { describe, expect, test } from 'vitest'
import { type MemberId, memberId } from '../../../src/base/ids.js'
import type { RaftConfig } from '../../../src/core/raft/raw-node.js'
import { HandGroup } from './hand-group.js'
import { bytes, ONE, THREE, TWO } from './one-core.js'

const FOUR = memberId(4n)
const FIVE = memberId(5n)

describe('a question that is asked again', () => {
  test('lets no late answer to its first round confirm a newer read', () => {
    const group = HandGroup.led({ voters: [ONE, TWO, THREE] })
    group.core(TWO).readIndex(bytes('old'))
    const question = group.take(TWO)
    group.deliver(question)
    group.deliver(group.take(ONE))
    const late = group.take(THREE)
    group.deliver(group.take(TWO))
    expect(group.take(ONE)).toMatchObject([{ type: 'MsgReadIndexResp' }])

    group.elect(TWO, [TWO, THREE])
    group.core(ONE).readIndex(bytes('new'))
    group.deliver([...question, ...late])
    group.take(ONE)
    expect(group.reads(ONE)).toEqual([])
  })

  test('is answered when only its second round is confirmed', () => {
    const group = HandGroup.led({ voters: [ONE, TWO, THREE] })
    group.core(ONE).readIndex(bytes('read'))
    group.take(ONE)
    group.core(ONE).readIndex(bytes('read'))
    group.settle()
    expect(group.reads(ONE)).toContain('read at 2')
  })
})

describe('a follower that asks counts as a confirmation', () => {
  const options: Partial<RaftConfig> = { requesterConfirmsRead: true }
  const typesAfterQuestion = (group: HandGroup, asker: MemberId) => {
    group.core(asker).readIndex(bytes('read'))
    group.deliver(group.take(asker))
    return [...new Set(group.take(ONE).map(({ type }) => type))]
  }

  test('among three voters: the answer leaves at once', () => {
    const group = HandGroup.led({ voters: [ONE, TWO, THREE], options })
    expect(typesAfterQuestion(group, TWO)).toEqual(['MsgReadIndexResp'])
  })

  test('not where two are no quorum, nor as a learner, nor as the leader itself', () => {
    const five = HandGroup.led({ voters: [ONE, TWO, THREE, FOUR, FIVE], options })
    expect(typesAfterQuestion(five, TWO)).toEqual(['MsgHeartbeat'])
    const three = HandGroup.led({ voters: [ONE, TWO, THREE], learners: [FOUR], options })
    expect(typesAfterQuestion(three, FOUR)).toEqual(['MsgHeartbeat'])
    three.core(ONE).readIndex(bytes('own'))
    expect(three.take(ONE).map(({ type }) => type)).toEqual(Array(3).fill('MsgHeartbeat'))
    expect(three.reads(ONE)).toEqual([])
  })

  test('of its own read only', () => {
    const group = HandGroup.led({ voters: [ONE, TWO, THREE], options })
    group.core(ONE).readIndex(bytes('own'))
    group.take(ONE)
    typesAfterQuestion(group, TWO)
    expect(group.reads(ONE)).toEqual([])
  })

  test('and takes no answer of a leader that it has helped to depose', () => {
    const group = HandGroup.led({ voters: [ONE, TWO, THREE], options })
    group.core(TWO).readIndex(bytes('read'))
    const question = group.take(TWO)
    group.elect(THREE, [TWO, THREE])
    group.deliver(question)
    const answer = group.take(ONE)
    expect(answer).toMatchObject([{ type: 'MsgReadIndexResp' }])
    group.deliver(answer)
    group.take(TWO)
    expect(group.reads(TWO)).toEqual([])
  })
})
