// Goal: a client may ask any member about a lease. Method: a member that does not lead, with and without a leader to ask.
import { expect, test } from 'vitest'
import { clusterId, leaseId, memberId, NO_MEMBER } from '../../../src/base/ids.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { LeaseForwarder } from '../../../src/member/lease/lease-forwarder.js'
import { LeaseTtlReader } from '../../../src/member/lease/lease-ttl-reader.js'
import { optionsWith } from '../options-with.js'

const LEADER = memberId(2n)

test('a follower asks its leader, and says so when there is none', () => {
  const asked: unknown[] = []
  const leadership = { leaderId: LEADER }
  const peerUrls = ['http://leader']
  const members = [{ id: LEADER, peerUrls, clientUrls: [], isLearner: false, name: '' }]
  const stored = { members, removed: [], version: undefined }
  const membership = new Membership({ clusterId: clusterId(1n), stored })
  const forwarder = new LeaseForwarder(
    optionsWith({
      leadership,
      leaderCalls: {
        timeToLive: (urls, request) => asked.push([urls, request]),
        keepAlive: (urls, id) => asked.push([urls, id]),
      },
      current: { state: { membership } },
    }),
  )
  const current = { state: { lessor: { isPrimary: false } } }
  const questions = new LeaseTtlReader(
    optionsWith({ leadership: { isLeader: false }, current, forwarder }),
  )
  const answers: unknown[] = []
  const ask = (): void => {
    questions.timeToLive(leaseId(7n), true, (answer) => answers.push(answer))
    forwarder.keepAlive(leaseId(7n), (answer) => answers.push(answer))
  }
  ask()
  expect(asked).toEqual([
    [peerUrls, { id: 7n, keys: true }],
    [peerUrls, 7n],
  ])
  expect(answers).toEqual([])
  leadership.leaderId = NO_MEMBER
  ask()
  expect(answers).toEqual(Array(2).fill({ kind: 'failed', code: 'NO_LEADER' }))
  expect(asked).toHaveLength(2)
})
