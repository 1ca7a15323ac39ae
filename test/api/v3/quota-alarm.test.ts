// Goal: a client whose write has exceeded the quota finds the NOSPACE alarm active, as in etcd.
// Method: a member in memory; the alarm is read as soon as the call has failed.
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import * as rpc from '../../../src/wire/rpc.js'
import { called, type LocalMember, startLocalMember, worksUntil } from './local-member.js'

const PUT = called('KV/Put', rpc.PutRequest, rpc.PutResponse)
const TXN = called('KV/Txn', rpc.TxnRequest, rpc.TxnResponse)
const GRANT = called('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse)
const put = rpc.PutRequest.create({ key: new Uint8Array([1]) })

let local: LocalMember
beforeEach(async () => {
  local = await startLocalMember({ quotaBytes: 1 })
  await worksUntil('the cluster has a version', () => local.member.membership.version !== undefined)
})
afterEach(() => local.stop())

const outcomeOf = (call: Promise<unknown>) =>
  call.catch(({ message }) => [message, local.member.alarms.isActive('NOSPACE')])
const REJECTED = [expect.stringContaining('database space exceeded'), true]

describe.each(['on arrival', 'when applied'])('over the quota %s', (when) => {
  test.each([
    ['a put', () => local.channel.unary(PUT, put)],
    [
      'a transaction',
      () => local.channel.unary(TXN, { success: [rpc.RequestOp.create({ requestPut: put })] }),
    ],
    ['a lease grant', () => local.channel.unary(GRANT, { TTL: 60 })],
  ])('%s fails after the alarm is raised', async (_name, write) => {
    vi.spyOn(local.member, 'hasCapacityFor').mockReturnValue(when === 'when applied')
    const outcomes = await Promise.all([outcomeOf(write()), outcomeOf(write())])
    expect(outcomes).toEqual([REJECTED, REJECTED])
  })
})
