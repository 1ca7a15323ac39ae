// Goal: a leader serves a read only after a quorum has confirmed it since the read began, despite
// late or duplicate messages. Method: Raft cores with manual message delivery.
import { describe, expect, test } from 'vitest'
import { type MemberId, memberId } from '../../../src/base/ids.js'
import type { RaftConfig } from '../../../src/core/raft/raw-node.js'
import { HandGroup } from './hand-group.js'
import { bytes, ONE, THREE, TWO } from './one-core.js'

const FOUR = memberId(4n)
const FIVE = memberId(5n)

describe('a repeated ReadIndex request', () => {
  test('does not let a late response to its first round confirm a newer read', () => {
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

  test('is served if only its second round is confirmed', () => {
    const group = HandGroup.led({ voters: [ONE, TWO, THREE] })
    group.core(ONE).readIndex(bytes('read'))
    group.take(ONE)
    group.core(ONE).readIndex(bytes('read'))
    group.settle()
    expect(group.reads(ONE)).toContain('read at 2')
  })
})

describe('the ReadIndex request of a follower counts as a confirmation', () => {
  const options: Partial<RaftConfig> = { requesterConfirmsRead: true }
  const typesAfterQuestion = (group: HandGroup, asker: MemberId) => {
    group.core(asker).readIndex(bytes('read'))
    group.deliver(group.take(asker))
    return [...new Set(group.take(ONE).map(({ type }) => type))]
  }

  test('with three voters, so that the response is immediate', () => {
    const group = HandGroup.led({ voters: [ONE, TWO, THREE], options })
    expect(typesAfterQuestion(group, TWO)).toEqual(['MsgReadIndexResp'])
  })

  test('but not with five voters, from a learner, or from the leader itself', () => {
    const five = HandGroup.led({ voters: [ONE, TWO, THREE, FOUR, FIVE], options })
    expect(typesAfterQuestion(five, TWO)).toEqual(['MsgHeartbeat'])
    const three = HandGroup.led({ voters: [ONE, TWO, THREE], learners: [FOUR], options })
    expect(typesAfterQuestion(three, FOUR)).toEqual(['MsgHeartbeat'])
    three.core(ONE).readIndex(bytes('own'))
    expect(three.take(ONE).map(({ type }) => type)).toEqual(Array(3).fill('MsgHeartbeat'))
    expect(three.reads(ONE)).toEqual([])
  })

  test('only for its own read', () => {
    const group = HandGroup.led({ voters: [ONE, TWO, THREE], options })
    group.core(ONE).readIndex(bytes('own'))
    group.take(ONE)
    typesAfterQuestion(group, TWO)
    expect(group.reads(ONE)).toEqual([])
  })

  test('but the follower ignores the response of a leader that it helped to depose', () => {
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
