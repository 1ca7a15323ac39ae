// Goal: no method of the v3 API proposes anything for a call that was cancelled in time. Method: a member in memory;
// each call is cancelled before the end of the event-loop iteration in which it began.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { leaseId, revision } from '../../../src/base/ids.js'
import * as rpc from '../../../src/wire/rpc.js'
import { called, type LocalMember, startLocalMember, worksUntil } from './local-member.js'

const key = new Uint8Array([1])
const lease = leaseId(7n)
const leader = { name: key, key, rev: revision(2), lease }
const PUT = called('KV/Put', rpc.PutRequest, rpc.PutResponse)

let local: LocalMember
beforeAll(async () => {
  local = await startLocalMember()
  await local.channel.unary(PUT, { key })
  await worksUntil('the cluster has a version', () => local.member.membership.version !== undefined)
})
afterAll(() => local.stop())

test.each<[string, object]>([
  ['KV/Put', { key }],
  ['KV/DeleteRange', { key }],
  ['KV/Txn', { success: [rpc.RequestOp.create({ requestPut: rpc.PutRequest.create({ key }) })] }],
  ['KV/Compact', { revision: 2 }],
  ['Lease/LeaseGrant', { TTL: 60 }],
  ['Lease/LeaseRevoke', { ID: lease }],
  ['Maintenance/Alarm', { action: 'DEACTIVATE', alarm: 'NOSPACE' }],
  ['Auth/RoleAdd', { name: 'r' }],
  ['Auth/UserAdd', { name: 'u', password: 'p' }],
  ['Auth/UserChangePassword', { name: 'u', password: 'p' }],
  ['Lock/Lock', { name: key, lease }],
  ['Lock/Unlock', { key }],
  ['Election/Campaign', { name: key, lease }],
  ['Election/Proclaim', { leader, value: key }],
  ['Election/Resign', { leader }],
])('%s', async (name, request) => {
  const { channel, member, methods } = local
  const method = methods.find(({ path }) => path.endsWith(`.${name}`))
  if (method === undefined) throw new Error(`there is no method ${name}`)
  const before = member.lastIndex
  const aborter = new AbortController()
  const call = channel.unary(method as never, request, { signal: aborter.signal })
  aborter.abort()
  await expect(call).rejects.toMatchObject({ status: 1 })
  // The second put follows whatever was proposed during the first.
  await channel.unary(PUT, { key })
  await channel.unary(PUT, { key })
  expect([member.lastIndex - before, member.pendingProposalCount]).toEqual([2, 0])
})
