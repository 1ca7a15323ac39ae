// Goal: a member that lacks memory or disk space rejects only requests that add data, and keeps one
// range deletion in flight. Method: a table for the policy, and in-memory members for the queue.

import { expect, test, vi } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { ANONYMOUS } from '../../../src/core/auth/authorize.js'
import { admissionVerdict } from '../../../src/member/admission/admission-policy.js'
import type { ProposalOutcome } from '../../../src/member/raft/pending-proposals.js'
import type { Operation } from '../../../src/wire/raft-envelope.js'
import * as rpc from '../../../src/wire/rpc.js'
import { PlayedCall } from '../../api/v3/played-call.js'
import { MemberGroup, wordOf } from '../member-group.js'
import { withMemory } from '../memory-monitor.js'

const range = (key: string, end = '') => ({ key: Buffer.from(key), rangeEnd: Buffer.from(end) })
const del = (key: string, end?: string) =>
  rpc.RequestOp.create({ requestDeleteRange: rpc.DeleteRangeRequest.create(range(key, end)) })
const get = (key: string, end?: string) =>
  rpc.RequestOp.create({ requestRange: rpc.RangeRequest.create(range(key, end)) })
const put = (key: string) =>
  rpc.RequestOp.create({ requestPut: rpc.PutRequest.create({ key: Buffer.from(key) }) })
const nest = (operation: rpc.RequestOp) =>
  rpc.RequestOp.create({ requestTxn: rpc.TxnRequest.create({ failure: [operation] }) })
const txn = (...success: rpc.RequestOp[]) => ['txn', rpc.TxnRequest.encode({ success })] as const
const deletion = (key: string, end?: string) =>
  ['deleteRange', rpc.DeleteRangeRequest.encode(range(key, end))] as const
const COMPACTION_KEY = 'compact_rev_key'
const [BUSY, FULL] = ['TOO_MANY_REQUESTS', 'NO_SPACE']

test.each([
  ['a put', ['put', rpc.PutRequest.encode({ key: Buffer.from('a') })] as const, BUSY, FULL],
  ['a lease grant', ['leaseGrant', new Uint8Array()] as const, BUSY, FULL],
  ['the deletion of a key', deletion('a'), 'admit', 'admit'],
  ['a range deletion', deletion('a', '\0'), 'serialize', 'admit'],
  ['a transaction that deletes a key', txn(del('a'), get('a', 'z')), 'admit', 'admit'],
  ['a nested range deletion', txn(nest(del('a', 'z'))), 'serialize', 'admit'],
  ['a nested put', txn(del('a'), nest(put('b'))), BUSY, FULL],
  ["Kubernetes' compactor", txn(put(COMPACTION_KEY), nest(get(COMPACTION_KEY))), 'admit', FULL],
  ["a put beside the compactor's", txn(put(COMPACTION_KEY), nest(put('a'))), BUSY, FULL],
  ["a key that starts like the compactor's", txn(put(`${COMPACTION_KEY}2`)), BUSY, FULL],
])('decides on %s', (_title, [operation, encoded], withoutMemory, withoutSpace) => {
  const verdict = (isShortOfMemory: boolean, isShortOfSpace: boolean) =>
    admissionVerdict(operation, encoded, { isShortOfMemory, isShortOfSpace })
  expect([verdict(false, false), verdict(true, false), verdict(false, true)]).toEqual([
    'admit',
    withoutMemory,
    withoutSpace,
  ])
})

/** Three members that are short of memory, with the keys a to f. */
async function startFull() {
  let isShort = false
  const memoryBudget = new MemoryBudget(1024 ** 2)
  const group = await MemberGroup.start(3, {
    ports: { ...withMemory({ shouldReject: () => isShort }), memoryBudget },
  })
  await group.propose(0, ...txn(...[...'abcdef'].map(put)))
  isShort = true
  const { member } = group.host(0)
  /** Begins a request. Its `outcome` is 'waiting' until it ends. */
  const begin = ([operation, encoded]: readonly [Operation, Uint8Array]) => {
    const call = Object.assign(new PlayedCall(rpc.TxnResponse), { outcome: 'waiting' })
    const done = (outcome: ProposalOutcome): void => {
      call.outcome = wordOf(outcome)
    }
    member.propose(operation, encoded, done, ANONYMOUS, call)
    return call
  }
  return { group, member, memoryBudget, begin }
}

test('a shortage of memory rejects new roles only if there are very many', async () => {
  const { group, member, begin } = await startFull()
  const outcomeOf = async (operation: 'authRoleAdd' | 'authRoleDelete', name: string) => {
    // Both requests have the name in field 1.
    const call = begin([operation, rpc.AuthRoleAddRequest.encode({ name })])
    await group.settle()
    return call.outcome
  }
  expect(await outcomeOf('authRoleAdd', 'first')).toBe('applied')
  for (let at = 0; at < 10_000; at++) member.auth.addRole(`role-${at}`)
  expect(await outcomeOf('authRoleAdd', 'second')).toBe(BUSY)
  expect(await outcomeOf('authRoleDelete', 'first')).toBe('applied')
})

test('range deletions are applied one after another, without waiting for a tick', async () => {
  const { group, member, begin } = await startFull()
  const calls = [deletion('a', 'c'), txn(del('c', 'e')), deletion('e', 'z')].map(begin)
  await group.settle()
  expect(calls.map(({ outcome }) => outcome)).toEqual(['applied', 'applied', 'applied'])
  expect(member.store.countNow('a', 'z')).toBe(0)
})

test('a range deletion in flight holds back only other range deletions', async () => {
  const { group, member, begin } = await startFull()
  group.host(0).isCutOff = true
  for (const request of [deletion('a', 'c'), txn(del('c', 'e')), deletion('e', 'z')]) begin(request)
  for (const request of [deletion('a'), txn(del('b')), txn(put(COMPACTION_KEY))]) begin(request)
  await group.settle()
  expect(member.admissionMetrics.queuedCount).toBe(2)
})

test('a range deletion that is rejected or cancelled holds back no other', async () => {
  const { group, member, memoryBudget, begin } = await startFull()
  memoryBudget.reserve('proposals', 1024 ** 2)
  const rejected = begin(deletion('a', 'b'))
  memoryBudget.release('proposals', 1024 ** 2)
  const calls = ['bc', 'cd', 'de', 'ef'].map(([key = '', end]) => begin(deletion(key, end)))
  calls[0]?.cancel()
  calls[2]?.cancel()
  await group.settle()
  const outcomes = [rejected, ...calls].map(({ outcome }) => outcome)
  expect(outcomes).toEqual([BUSY, 'CANCELED', 'applied', 'CANCELED', 'applied'])
  expect(member.store.countNow('a', 'z')).toBe(4)
})

test('a range deletion that is lost holds back others only until it times out', async () => {
  const { group, begin } = await startFull()
  group.host(0).isCutOff = true
  const lost = begin(deletion('a', 'c'))
  await group.advance(4000)
  group.host(0).isCutOff = false
  const later = begin(deletion('c', 'e'))
  await group.advance(4000)
  expect([lost.outcome, later.outcome]).toEqual([expect.stringContaining('TIMEOUT'), 'applied'])
})

test('a range deletion that was lost with its leader holds back no other', async () => {
  const { group, member } = await startFull()
  const follower = group.host(1).member
  const outcomes: string[] = []
  const done = (outcome: ProposalOutcome): void => void outcomes.push(wordOf(outcome))
  expect(member.isLeader).toBe(true)
  vi.spyOn(group.host(0).events, 'deliver').mockReturnValue(undefined)
  follower.propose(...deletion('a', 'c'), done)
  await group.settle()
  group.host(0).isCutOff = true
  await group.advance(3000)
  follower.propose(...deletion('c', 'e'), done)
  await group.advance(1000)
  expect(outcomes).toEqual(['applied'])
})
