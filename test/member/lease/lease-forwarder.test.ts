// Goal: lease requests through a follower survive elections and need few calls to the leader.
// Method: a forwarder whose calls complete when the test says so.
import { expect, test } from 'vitest'
import { leaseId, memberId, NO_MEMBER } from '../../../src/base/ids.js'
import { serveLeaseBatch } from '../../../src/member/lease/lease-batch.js'
import {
  BATCH_CALLS_MAX,
  BATCH_LEASES_MAX,
  LeaseForwarder,
  SINGLE_CALLS_MAX,
  UNRESERVED_REQUESTS,
} from '../../../src/member/lease/lease-forwarder.js'
import { optionsWith } from '../options-with.js'

const RENEWED = { kind: 'renewed', ttlSeconds: 5 } as const
const NOT_FOUND = { kind: 'failed', code: 'LEASE_NOT_FOUND' } as const
const TIMEOUT = { kind: 'failed', code: 'TIMEOUT' } as const

function setup() {
  const budget = { freeCount: Number.POSITIVE_INFINITY }
  const leadership = { leaderId: memberId(2n), isLeader: false }
  const calls: string[] = []
  const dones: ((outcome: never) => void)[] = []
  const tasks: (() => void)[] = []
  const results: string[] = []
  const record = (call: string, done: (outcome: never) => void): void => {
    calls.push(call)
    dones.push(done)
  }
  const forwarder = new LeaseForwarder(
    optionsWith({
      leadership,
      memoryBudget: {
        tryReserve: () => budget.freeCount > 0 && budget.freeCount-- > 0,
        release: () => budget.freeCount++,
      },
      clock: { monotonicMs: () => 0 },
      settings: { electionTimeoutMs: 1000 },
      scheduler: { soon: (task) => tasks.push(task) },
      leaderCalls: {
        keepAliveBatch: (urls, ids, done) => record(`${urls} batch ${ids}`, done),
        timeToLiveBatch: (urls, ids, done) => record(`${urls} ttls ${ids}`, done),
        keepAlive: (urls, id, done) => record(`${urls} renew ${id}`, done),
        timeToLive: (urls, id, done) => record(`${urls} ttl ${id}`, done),
      },
      renewLocally: (id, done) => record(`local renew ${id}`, done),
      timeToLiveLocally: (id, done) => record(`local ttl ${id}`, done),
      current: {
        state: {
          membership: { member: (id) => (id === NO_MEMBER ? undefined : { peerUrls: [`m${id}`] }) },
        },
      },
    }),
  )
  const resultOf = (id: number) => (outcome: { kind: string; code?: string }) =>
    results.push(`${id} ${outcome.code ?? outcome.kind}`)
  return {
    budget,
    forwarder,
    leadership,
    results,
    renew: (...ids: number[]) => {
      for (const id of ids) forwarder.keepAlive(leaseId(BigInt(id)), resultOf(id))
    },
    ttl: (id: number) => forwarder.timeToLive(leaseId(BigInt(id)), resultOf(id)),
    /** Ends the event-loop iteration, and returns the new calls. */
    sent: () => {
      for (const task of tasks.splice(0)) task()
      return calls.splice(0)
    },
    /** Completes the oldest call. */
    respond: (outcome: unknown) => dones.shift()?.(outcome as never),
  }
}

const range = (length: number): number[] => Array.from({ length }, (_, at) => at + 1)

test('equal requests share a call, but never one that is already in flight', () => {
  const { renew, ttl, sent, respond, results } = setup()
  renew(1, 2, 1)
  for (const id of [1, 2, 1]) ttl(id)
  expect(sent()).toEqual(['m2 batch 1,2', 'm2 ttls 1,2'])
  renew(1)
  respond([RENEWED, NOT_FOUND])
  expect(results).toEqual(['1 renewed', '1 renewed', '2 LEASE_NOT_FOUND'])
  expect(sent()).toEqual(['m2 batch 1'])
})

test('a failed renewal is retried at the next tick, and an undecided one at once', () => {
  const { forwarder, renew, sent, respond, results } = setup()
  renew(1, 2)
  sent()
  respond([TIMEOUT, undefined])
  expect(sent()).toEqual(['m2 renew 2'])
  forwarder.tick(100)
  expect([sent(), results]).toEqual([['m2 batch 1'], []])
})

test.each([
  [false, ['m3 batch 1', 'm3 ttls 2']],
  [true, ['local renew 1', 'local ttl 2']],
])('requests move to the next leader (this member: %s)', (isLeader, expected) => {
  const { forwarder, leadership, renew, ttl, sent, respond, results } = setup()
  renew(1)
  sent()
  leadership.leaderId = NO_MEMBER
  ttl(2)
  expect(sent()).toEqual([])
  Object.assign(leadership, { leaderId: memberId(3n), isLeader })
  forwarder.tick(2000)
  expect(sent()).toEqual(expected)
  respond([NOT_FOUND])
  respond(isLeader ? RENEWED : [RENEWED])
  expect(results).toEqual(['1 renewed'])
})

test('calls are limited, and a leader without batches gets single renewals', () => {
  const { renew, sent, respond } = setup()
  renew(...range(BATCH_CALLS_MAX * BATCH_LEASES_MAX + 1))
  expect(sent()).toHaveLength(BATCH_CALLS_MAX)
  for (const _ of range(BATCH_CALLS_MAX)) respond('unsupported')
  expect(sent().filter((call) => call.includes('renew'))).toHaveLength(SINGLE_CALLS_MAX)
  respond('unsupported')
  renew(0)
  respond(RENEWED)
  expect(sent()).toEqual([`m2 renew ${SINGLE_CALLS_MAX + 1}`])
})

test('a leader that lacks only TTL batches still gets batches of renewals', () => {
  const { renew, ttl, sent, respond, results } = setup()
  ttl(1)
  expect(sent()).toEqual(['m2 ttls 1'])
  respond('unsupported')
  ttl(2)
  renew(3)
  expect(sent()).toEqual(['m2 batch 3', 'm2 ttl 1', 'm2 ttl 2'])
  for (const outcome of [[RENEWED], { kind: 'found' }, NOT_FOUND]) respond(outcome)
  expect(results).toEqual(['3 renewed', '1 found', '2 LEASE_NOT_FOUND'])
})

test.each([
  [NO_MEMBER, 'NO_LEADER'],
  [memberId(2n), 'TIMEOUT'],
])('with leader %s, a request fails once with %s at its deadline', (leaderId, code) => {
  const { forwarder, leadership, renew, sent, respond, results } = setup()
  leadership.leaderId = leaderId
  renew(1)
  sent()
  forwarder.tick(7000)
  respond([RENEWED])
  leadership.leaderId = memberId(3n)
  forwarder.tick(7100)
  expect([results, sent()]).toEqual([[`1 ${code}`], []])
})

test('requests beyond the memory budget are rejected, and a shutdown fails the others', () => {
  const { budget, forwarder, renew, results } = setup()
  budget.freeCount = 1
  for (let count = 0; count < UNRESERVED_REQUESTS + 2; count++) renew(1)
  expect(results.splice(0)).toEqual(['1 TOO_MANY_REQUESTS'])
  forwarder.stop()
  renew(1)
  expect(results.filter((result) => result === '1 STOPPED').length).toBe(UNRESERVED_REQUESTS + 2)
  expect(budget.freeCount).toBe(1)
})

test('the leader responds to a batch without waiting for a slow renewal', () => {
  const outcomes = [RENEWED, undefined, NOT_FOUND, TIMEOUT]
  const timers: (() => void)[] = []
  const responses: unknown[] = []
  serveLeaseBatch(
    {
      serve: (id, done) => {
        const outcome = outcomes[Number(id)]
        if (outcome !== undefined) done(outcome)
      },
      later: (_, work) => timers.push(work),
    },
    [0n, 1n, 2n, 3n].map(leaseId),
    (results) => responses.push(results),
  )
  for (const work of timers) work()
  expect(responses).toEqual([[RENEWED, undefined, NOT_FOUND, undefined]])
})
