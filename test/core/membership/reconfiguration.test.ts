// Goal: the strict reconfiguration checks match etcd's. Method: small clusters, with expected
// results derived from etcd's rules.
import { describe, expect, test } from 'vitest'
import { memberId } from '../../../src/base/ids.js'
import type { ClusterMember } from '../../../src/core/membership/cluster-member.js'
import {
  checkAdd,
  checkAddSuccessor,
  checkPromote,
  checkRemove,
  isLearnerCaughtUp,
  isReadyToAddVotingMember,
  isReadyToPromoteMember,
  isReadyToRemoveVotingMember,
  quorumOf,
  startedVoterCount,
} from '../../../src/core/membership/reconfiguration.js'

/** `S` = started voter, `u` = unstarted voter, `L` = learner; ids from 1. */
const cluster = (shape: string): readonly ClusterMember[] =>
  [...shape].map((kind, at) => ({
    id: memberId(BigInt(at + 1)),
    peerUrls: [],
    isLearner: kind === 'L',
    name: kind === 'u' ? '' : `n${at + 1}`,
    clientUrls: [],
  }))
const id = (place: number) => memberId(BigInt(place))

test('computes the quorum size and the number of started voters', () => {
  expect([0, 1, 2, 3, 4, 5].map(quorumOf)).toEqual([1, 1, 2, 2, 3, 3])
  expect(startedVoterCount(cluster('SuLS'))).toBe(2)
})

test.each([
  ['', false],
  ['S', true],
  ['u', false],
  ['SL', true],
  ['Su', false],
  ['SS', true],
  ['SSu', false],
  ['SSS', true],
])('in %s a voter may be added: %s', (shape, expected) => {
  expect(isReadyToAddVotingMember(cluster(shape))).toBe(expected)
})

test.each([
  ['S', 1, false],
  ['SS', 1, true],
  ['Su', 1, false],
  ['Su', 2, true],
  ['SSu', 1, false],
  ['SSu', 3, true],
  ['SSL', 1, true],
])('of %s voter %d may be removed: %s', (shape, place, expected) => {
  expect(isReadyToRemoveVotingMember(cluster(shape), id(place))).toBe(expected)
})

test.each([
  ['SL', true],
  ['SuL', true],
  ['uuL', false],
  ['SuuL', false],
])('in %s the learner may be promoted: %s', (shape, expected) => {
  expect(isReadyToPromoteMember(cluster(shape))).toBe(expected)
})

describe('with connections', () => {
  const connections = (since: Readonly<Record<number, number>>) => ({
    localId: id(1),
    nowMs: 10_000,
    activeSinceMs: (asked: bigint) => since[Number(asked)],
  })
  const voter = { isLearner: false }

  test('adding a member requires that a quorum, connected for over 5 s, survives one more failed voter', () => {
    const learner = { isLearner: true }
    const adding = (shape: string, since: Readonly<Record<number, number>>, who = learner) =>
      checkAdd(cluster(shape), who, connections(since))
    expect(adding('SSS', { 2: 0, 3: 0 })).toBeUndefined()
    expect(adding('SSS', { 2: 0, 3: 5000 })).toBe('UNHEALTHY_CLUSTER')
    expect(adding('SSS', { 2: 0 })).toBe('UNHEALTHY_CLUSTER')
    expect(adding('SSSS', { 2: 0, 3: 0 })).toBeUndefined()
    expect(adding('SSSS', { 2: 0 })).toBe('UNHEALTHY_CLUSTER')
    expect(adding('SSSSS', { 2: 0, 3: 0, 4: 0 })).toBeUndefined()
    expect(adding('SSSSS', { 2: 0, 3: 0, 4: 0 }, voter)).toBeUndefined()
    expect(adding('SSSSS', { 2: 0, 3: 0 })).toBe('UNHEALTHY_CLUSTER')
    expect(adding('SS', {})).toBe('UNHEALTHY_CLUSTER')
    expect(adding('SL', {})).toBeUndefined()
    expect(adding('Su', {}, voter)).toBe('NOT_ENOUGH_STARTED_MEMBERS')
  })

  test('adding a successor requires only that a quorum of the current voters is connected', () => {
    const adding = (since: Readonly<Record<number, number>>) =>
      checkAddSuccessor(cluster('SSS'), { isLearner: true }, connections(since))
    expect([adding({ 2: 0 }), adding({})]).toEqual([undefined, 'UNHEALTHY_CLUSTER'])
  })

  test('removing a member requires a healthy remaining quorum, unless it is down or a learner', () => {
    const members = cluster('SSS')
    expect(checkRemove(members, id(2), connections({ 2: 0, 3: 0 }))).toBeUndefined()
    expect(checkRemove(members, id(2), connections({ 2: 0 }))).toBe('UNHEALTHY_CLUSTER')
    expect(checkRemove(members, id(3), connections({ 2: 0 }))).toBeUndefined()
    expect(checkRemove(members, id(1), connections({ 2: 0 }))).toBe('UNHEALTHY_CLUSTER')
    expect(checkRemove(cluster('S'), id(1), connections({}))).toBe('NOT_ENOUGH_STARTED_MEMBERS')
    expect(checkRemove(cluster('SL'), id(2), connections({ 2: 0 }))).toBeUndefined()
  })
})

test("promotion requires 90% of the leader's Raft log", () => {
  expect([isLearnerCaughtUp(89, 100), isLearnerCaughtUp(90, 100)]).toEqual([false, true])
  const near = { learnerMatch: 95, leaderMatch: 100 }
  expect(checkPromote(cluster('SL'), near)).toBeUndefined()
  expect(checkPromote(cluster('SL'), { ...near, learnerMatch: 5 })).toBe('LEARNER_NOT_READY')
  expect(checkPromote(cluster('uuL'), near)).toBe('NOT_ENOUGH_STARTED_MEMBERS')
})
