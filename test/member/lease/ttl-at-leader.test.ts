// Goal: a leader never reports a stale lease TTL, and only a new leadership extends leases. Method:
// the lease components, with a real lessor and manually confirmed quorum checks.
import { expect, test } from 'vitest'
import type { ErrorCode } from '../../../src/base/errors.js'
import { leaseId, logIndex, memberId, term } from '../../../src/base/ids.js'
import {
  LeaseForwarder,
  type LeaseForwarderOptions,
} from '../../../src/member/lease/lease-forwarder.js'
import { LeaseKeeper, type LeaseKeeperOptions } from '../../../src/member/lease/lease-keeper.js'
import { LeaseTtlReader } from '../../../src/member/lease/lease-ttl-reader.js'
import type { TimeToLiveResult } from '../../../src/member/ports.js'
import { Reactions, type ReactionsOptions } from '../../../src/member/reactions.js'
import { Entry } from '../../../src/wire/raftpb.js'
import { KeyedLessor } from '../../core/lease/keyed-lessor.js'
import { optionsWith } from '../options-with.js'

const LEASE = leaseId(7n)

function setup() {
  const lessor = new KeyedLessor({ minimumTtl: 2 })
  const store = { openChanges: undefined as [] | undefined }
  const clock = { nowMs: 0 }
  const node = { committed: logIndex(1), term: term(2) }
  const leadership = { isLeader: true, leaderId: memberId(1n) }
  const questions: ((failure: ErrorCode | undefined) => void)[] = []
  const answers: (number | string)[] = []
  const forwarded: ((outcome: TimeToLiveResult) => void)[] = []
  const member = optionsWith<LeaseKeeperOptions & LeaseForwarderOptions & ReactionsOptions>({
    leadership,
    node,
    loop: { appliedIndex: logIndex(1) },
    clock: { monotonicMs: () => clock.nowMs },
    settings: { tickMs: 100, electionTimeoutMs: 1000 },
    reads: { linearize: (done) => questions.push(done) },
    leaderCalls: {
      keepAliveBatch: (urls) => answers.push(`renews at ${urls}`),
      timeToLiveBatch: (urls, _ids, done) => {
        answers.push(`asks ${urls}`)
        forwarded.push((outcome) => done([outcome]))
      },
    },
    scheduler: { soon: (task) => task() },
    supervisor: { decideNow: () => undefined },
    current: {
      state: {
        lessor,
        store,
        membership: { votingMemberIds: () => [], member: (id) => ({ peerUrls: [`http://${id}`] }) },
      },
    },
  })
  const forwarder = new LeaseForwarder(member)
  const leases = new LeaseKeeper({ ...member, forwarder })
  lessor.promote(0, 0)
  leases.tick()
  const ask = (withKeys = false): void =>
    new LeaseTtlReader({ ...member, leases, forwarder }).timeToLive(LEASE, withKeys, (answer) =>
      answers.push(
        ...(answer.kind === 'found' ? [answer.ttlSeconds, ...answer.keys] : [answer.code]),
      ),
    )
  return {
    leases,
    member,
    lessor,
    store,
    clock,
    node,
    leadership,
    questions,
    answers,
    forwarded,
    ask,
  }
}

test('a lease whose grant is committed is found, although the leader has yet to apply it', () => {
  const { lessor, node, questions, answers, ask } = setup()
  ask()
  questions.shift()?.(undefined)
  node.committed = logIndex(2)
  ask()
  ask()
  lessor.grant(LEASE, 5, 0)
  questions.shift()?.(undefined)
  questions.shift()?.('TIMEOUT_WAIT_APPLIED')
  expect(answers).toEqual(['LEASE_NOT_FOUND', 5, 'TIMEOUT_WAIT_APPLIED'])
})

test('a leader that was paused and deposed forwards the request to its successor', () => {
  const { lessor, clock, leadership, questions, answers, ask } = setup()
  clock.nowMs = 5000
  ask()
  Object.assign(leadership, { isLeader: false, leaderId: memberId(2n) })
  lessor.demote()
  questions.shift()?.('LEADER_CHANGED')
  expect(answers).toEqual(['asks http://2'])
})

test('a new leader responds once its lessor is promoted, and does not forward to itself', () => {
  const { lessor, questions, answers, ask } = setup()
  lessor.grant(LEASE, 5, 0)
  lessor.demote()
  ask()
  lessor.promote(0, 0)
  questions.shift()?.(undefined)
  expect(answers).toEqual([5])
})

test('a later empty entry of the term does not revive a lease whose revocation is in flight', () => {
  const { member, lessor, clock } = setup()
  lessor.grant(LEASE, 5, 0)
  clock.nowMs = 6000
  expect(lessor.expired(clock.nowMs)).toEqual([LEASE])
  new Reactions(member).onNewTerm(Entry.create({ term: term(2) }))
  expect(lessor.renew(LEASE, clock.nowMs)).toBe('awaiting-revoke')
})

test('a leader that was replaced unknowingly does not report a newer lease as missing', () => {
  const { leases, lessor, leadership, questions, answers, ask } = setup()
  ask()
  leases.renew(LEASE, ({ kind }) => answers.push(kind))
  Object.assign(leadership, { isLeader: false, leaderId: memberId(2n) })
  lessor.demote()
  for (const confirmed of questions) confirmed('LEADER_CHANGED')
  expect(answers).toEqual(['asks http://2', 'renews at http://2'])
})

test('the keys of a lease are not listed between the slices of an entry', () => {
  const { lessor, node, store, questions, answers, ask } = setup()
  lessor.grant(LEASE, 5, 0)
  node.committed = logIndex(2)
  ask(true)
  store.openChanges = []
  questions.shift()?.(undefined)
  expect(answers).toEqual([])
  store.openChanges = undefined
  questions.shift()?.(undefined)
  expect(answers).toEqual([5])
})

test('a follower lists its own keys once it has caught up, and not between slices', () => {
  const { lessor, leadership, store, questions, answers, forwarded, ask } = setup()
  Object.assign(leadership, { isLeader: false, leaderId: memberId(2n) })
  lessor.demote()
  const askLeader = (): void => {
    ask(true)
    forwarded.shift()?.({ kind: 'found', ttlSeconds: 4, grantedTtlSeconds: 5 })
  }
  askLeader()
  questions.shift()?.('LEADER_CHANGED')
  lessor.grant(LEASE, 5, 0)
  lessor.attachKey(LEASE, 'a')
  store.openChanges = []
  questions.shift()?.(undefined)
  lessor.attachKey(LEASE, 'b')
  store.openChanges = undefined
  questions.shift()?.(undefined)
  expect(answers.splice(0)).toEqual(['asks http://2', 4, 'a', 'b'])
  askLeader()
  lessor.revoke(LEASE)
  questions.shift()?.(undefined)
  expect(answers).toEqual(['asks http://2', 'LEASE_NOT_FOUND'])
})
