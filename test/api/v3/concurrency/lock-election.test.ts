// Goal: a lock or an election has exactly one holder. Method: competing callers on an in-memory
// member, with expiring leases, cancellations, stale keys and leader changes.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type LeaseId, leaseId, revision } from '../../../../src/base/ids.js'
import type { MemoryCallOptions } from '../../../../src/net/grpc/memory-call.js'
import * as rpc from '../../../../src/wire/rpc.js'
import * as election from '../../../../src/wire/v3electionpb.js'
import * as locks from '../../../../src/wire/v3lockpb.js'
import { until } from '../../../suites/interop/support/until.js'
import { called, type LocalMember, startLocalMember } from '../local-member.js'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const text = (value: Uint8Array | undefined): string => new TextDecoder().decode(value)
const RANGE = called('KV/Range', rpc.RangeRequest, rpc.RangeResponse)
const PUT = called('KV/Put', rpc.PutRequest, rpc.PutResponse)
const COMPACT = called('KV/Compact', rpc.CompactionRequest, rpc.CompactionResponse)
const GRANT = called('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse)
const REVOKE = called('Lease/LeaseRevoke', rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse)
const of = <Method extends object>(path: string, method: Method) => ({ ...method, path })
const { LockRequest, LockResponse, UnlockRequest, UnlockResponse } = locks
const LOCK = of('/v3lockpb.Lock/Lock', { request: LockRequest, response: LockResponse })
const UNLOCK = of('/v3lockpb.Lock/Unlock', { request: UnlockRequest, response: UnlockResponse })
const CAMPAIGN = of('/v3electionpb.Election/Campaign', {
  request: election.CampaignRequest,
  response: election.CampaignResponse,
})
const PROCLAIM = of('/v3electionpb.Election/Proclaim', {
  request: election.ProclaimRequest,
  response: election.ProclaimResponse,
})
const RESIGN = of('/v3electionpb.Election/Resign', {
  request: election.ResignRequest,
  response: election.ResignResponse,
})
const leaderMethod = { request: election.LeaderRequest, response: election.LeaderResponse }
const LEADER = of('/v3electionpb.Election/Leader', leaderMethod)
const OBSERVE = of('/v3electionpb.Election/Observe', leaderMethod)

let local: LocalMember
beforeAll(async () => {
  local = await startLocalMember()
})
afterAll(() => local.stop())

const grant = async (): Promise<LeaseId> => (await local.channel.unary(GRANT, { TTL: 600 })).ID
const keys = async (name: string): Promise<number> => {
  const range = { key: bytes(`${name}/`), rangeEnd: bytes(`${name}0`) }
  return (await local.channel.unary(RANGE, range)).kvs.length
}
const lock = (name: string, lease: LeaseId, options?: MemoryCallOptions) =>
  local.channel.unary(LOCK, { name: bytes(name), lease }, options)
const campaign = (name: string, lease: LeaseId, value: string) =>
  local.channel.unary(CAMPAIGN, { name: bytes(name), lease, value: bytes(value) })
const hasKeys = (name: string, count: number) =>
  until(`${count} keys of ${name}`, async () => (await keys(name)) === count)

test('a lock passes to the next waiter, and is reentrant for the same lease', async () => {
  const [first, second] = [await grant(), await grant()]
  const held = await lock('l', first)
  expect(text(held.key)).toBe(`l/${first.toString(16)}`)
  expect((await lock('l', first)).key).toEqual(held.key)
  let hasSecond = false
  const waiting = lock('l', second).then((answer) => {
    hasSecond = true
    return answer
  })
  await hasKeys('l', 2)
  expect(hasSecond).toBe(false)
  await local.channel.unary(UNLOCK, { key: held.key })
  expect(text((await waiting).key)).toBe(`l/${second.toString(16)}`)
})

test('a cancelled waiter leaves no key, and the next waiter still waits for the holder', async () => {
  const [first, second, third] = [await grant(), await grant(), await grant()]
  const held = await lock('c', first)
  const cancel = new AbortController()
  const left = expect(lock('c', second, { signal: cancel.signal })).rejects.toMatchObject({
    status: 1,
  })
  await hasKeys('c', 2)
  const last = lock('c', third)
  await hasKeys('c', 3)
  cancel.abort()
  await left
  await hasKeys('c', 2)
  await local.channel.unary(UNLOCK, { key: held.key })
  expect(text((await last).key)).toBe(`c/${third.toString(16)}`)
})

test('a waiter that has retried keeps its key when its first call ends', async () => {
  const name = bytes('r')
  const lease = await grant()
  const held = await lock('r', await grant())
  const range = { key: bytes(`r/${lease.toString(16)}`) }
  const own = async () => (await local.channel.unary(RANGE, range)).kvs[0]
  const cancel = new AbortController()
  const request = { name, lease, value: bytes('v') }
  const first = local.channel.unary(CAMPAIGN, request, { signal: cancel.signal })
  await hasKeys('r', 2)
  const { createRevision } = (await own()) ?? {}
  const retried = campaign('r', lease, 'v')
  await expect.poll(own).toMatchObject({ version: 2 })
  cancel.abort()
  await expect(first).rejects.toMatchObject({ status: 1 })
  // The first call's cleanup precedes this write.
  await grant()
  await local.channel.unary(UNLOCK, { key: held.key })
  expect((await retried).leader?.rev).toBe(createRevision)
})

test('a call that acquires a key makes the last write to it, and keeps its value', async () => {
  const lease = await grant()
  const own = async () =>
    (await local.channel.unary(RANGE, { key: bytes(`w/${lease.toString(16)}`) })).kvs[0]
  const held = await lock('w', await grant())
  const waiting = campaign('w', lease, 'v')
  await hasKeys('w', 2)
  // This write stands for an abandoned call that has adopted the key, and may still delete it.
  await local.channel.unary(PUT, { key: bytes(`w/${lease.toString(16)}`), lease })
  await local.channel.unary(UNLOCK, { key: held.key })
  await waiting
  expect(await own()).toMatchObject({ version: 3 })
  await lock('w', lease)
  expect([(await own())?.version, text((await own())?.value)]).toEqual([4, 'v'])
})

test('a waiter whose lease is revoked gets neither the lock nor the leadership', async () => {
  for (const [name, ask, message] of [
    ['e1', (lease: LeaseId) => lock('e1', lease), 'mutex: session is expired'],
    ['e2', (lease: LeaseId) => campaign('e2', lease, 'x'), 'election: not leader'],
  ] as const) {
    const ID = await grant()
    const { key } = await lock(name, await grant())
    const lost = expect(ask(ID)).rejects.toMatchObject({ status: 2, message })
    await hasKeys(name, 2)
    await local.channel.unary(REVOKE, { ID })
    await local.channel.unary(UNLOCK, { key })
    await lost
  }
  await expect(lock('e3', leaseId(5n))).rejects.toMatchObject({
    status: 2,
    message: 'etcdserver: requested lease not found',
  })
})

test('an observer sees each leader and value, also across a compaction', async () => {
  const { channel } = local
  const [first, second] = [await grant(), await grant()]
  const name = bytes('o')
  await expect(channel.unary(LEADER, { name })).rejects.toMatchObject({
    status: 2,
    message: 'election: no leader',
  })
  const observed = channel.stream(OBSERVE)
  await observed.send({ name })
  const next = async () => text((await observed.responses.next()).value?.kv?.value)
  const { leader } = await campaign('o', first, 'a')
  expect(await next()).toBe('a')
  const later = campaign('o', second, 'b')
  await hasKeys('o', 2)
  const { header } = await channel.unary(PROCLAIM, { leader, value: bytes('a2') })
  expect(await next()).toBe('a2')
  await channel.unary(COMPACT, { revision: revision(header?.revision ?? 0) })
  await channel.unary(RESIGN, { leader })
  expect(await next()).toBe('b')
  expect((await later).leader?.lease).toBe(second)
  // The key of an earlier term changes nothing.
  await expect(channel.unary(PROCLAIM, { leader, value: bytes('x') })).rejects.toMatchObject({
    status: 2,
    message: 'election: not leader',
  })
  await observed.responses.return()
})

test('Resign and Proclaim reject a request without a leader field', async () => {
  const refused = { status: 2, message: '"leader" field must be provided' }
  await expect(local.channel.unary(RESIGN, {})).rejects.toMatchObject(refused)
  await expect(local.channel.unary(PROCLAIM, {})).rejects.toMatchObject(refused)
})
