// Goal: each v3 service works on a real member. Method: a single in-memory member, called through
// the method table without sockets.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type LeaseId, leaseId, NO_MEMBER, revision } from '../../../src/base/ids.js'
import * as rpc from '../../../src/wire/rpc.js'
import { called, type LocalMember, startLocalMember } from './local-member.js'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const text = (value: Uint8Array | undefined): string => new TextDecoder().decode(value)

const RANGE = called('KV/Range', rpc.RangeRequest, rpc.RangeResponse)
const RANGE_STREAM = called('KV/RangeStream', rpc.RangeRequest, rpc.RangeStreamResponse)
const PUT = called('KV/Put', rpc.PutRequest, rpc.PutResponse)
const DELETE = called('KV/DeleteRange', rpc.DeleteRangeRequest, rpc.DeleteRangeResponse)
const TXN = called('KV/Txn', rpc.TxnRequest, rpc.TxnResponse)
const COMPACT = called('KV/Compact', rpc.CompactionRequest, rpc.CompactionResponse)
const WATCH = called('Watch/Watch', rpc.WatchRequest, rpc.WatchResponse)
const GRANT = called('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse)
const REVOKE = called('Lease/LeaseRevoke', rpc.LeaseRevokeRequest, rpc.LeaseRevokeResponse)
const LEASES = called('Lease/LeaseLeases', rpc.LeaseLeasesRequest, rpc.LeaseLeasesResponse)
const KEEP_ALIVE = called(
  'Lease/LeaseKeepAlive',
  rpc.LeaseKeepAliveRequest,
  rpc.LeaseKeepAliveResponse,
)
const TIME_TO_LIVE = called(
  'Lease/LeaseTimeToLive',
  rpc.LeaseTimeToLiveRequest,
  rpc.LeaseTimeToLiveResponse,
)
const MEMBERS = called('Cluster/MemberList', rpc.MemberListRequest, rpc.MemberListResponse)
const ADD = called('Cluster/MemberAdd', rpc.MemberAddRequest, rpc.MemberAddResponse)
const REMOVE = called('Cluster/MemberRemove', rpc.MemberRemoveRequest, rpc.MemberRemoveResponse)
const STATUS = called('Maintenance/Status', rpc.StatusRequest, rpc.StatusResponse)
const HASH_KV = called('Maintenance/HashKV', rpc.HashKVRequest, rpc.HashKVResponse)
const ALARM = called('Maintenance/Alarm', rpc.AlarmRequest, rpc.AlarmResponse)
const DEFRAGMENT = called('Maintenance/Defragment', rpc.DefragmentRequest, rpc.DefragmentResponse)
const SNAPSHOT = called('Maintenance/Snapshot', rpc.SnapshotRequest, rpc.SnapshotResponse)
const AUTH_STATUS = called('Auth/AuthStatus', rpc.AuthStatusRequest, rpc.AuthStatusResponse)

let local: LocalMember
beforeAll(async () => {
  local = await startLocalMember()
})
afterAll(async () => {
  await local.stop()
  expect(local.endings).toEqual([])
})

const put = (key: string, value: string, more: { lease?: LeaseId; prevKv?: boolean } = {}) =>
  local.channel.unary(PUT, { key: bytes(key), value: bytes(value), ...more })
const get = async (key: string): Promise<string | undefined> => {
  const { kvs } = await local.channel.unary(RANGE, { key: bytes(key) })
  return kvs[0] && text(kvs[0].value)
}

test('KV: put, range, transaction and delete work together', async () => {
  const { channel } = local
  const first = await put('kv/a', '1')
  const second = await put('kv/a', '2', { prevKv: true })
  expect(text(second.prevKv?.value)).toBe('1')
  expect(second.header?.revision).toBe((first.header?.revision ?? 0) + 1)
  expect(await get('kv/a')).toBe('2')
  const txn = await channel.unary(TXN, {
    compare: [
      rpc.Compare.create({ target: 'VERSION', result: 'EQUAL', key: bytes('kv/a'), version: 2 }),
    ],
    success: [
      rpc.RequestOp.create({
        requestPut: rpc.PutRequest.create({ key: bytes('kv/b'), value: bytes('3') }),
      }),
    ],
  })
  expect(txn.succeeded).toBe(true)
  const range = { key: bytes('kv/'), rangeEnd: bytes('kv0') }
  const stream = channel.stream(RANGE_STREAM)
  await stream.send(range)
  const keys: string[] = []
  for await (const { rangeResponse } of stream.responses) {
    for (const { key } of rangeResponse?.kvs ?? []) keys.push(text(key))
  }
  expect(keys).toEqual(['kv/a', 'kv/b'])
  expect((await channel.unary(DELETE, range)).deleted).toBe(2)
  expect(await get('kv/a')).toBeUndefined()
})

test("KV: invalid requests are rejected with etcd's status and message", async () => {
  const { channel } = local
  await expect(put('', '1')).rejects.toMatchObject({
    status: 3,
    message: 'etcdserver: key is not provided',
  })
  const { header } = await put('kv/c', '1')
  await put('kv/c', '2')
  const first = revision(header?.revision ?? 0)
  await channel.unary(COMPACT, { revision: revision(0), physical: true })
  await channel.unary(COMPACT, { revision: revision(first + 1), physical: true })
  await expect(channel.unary(RANGE, { key: bytes('kv/c'), revision: first })).rejects.toMatchObject(
    {
      status: 11,
      message: 'etcdserver: mvcc: required revision has been compacted',
    },
  )
})

test('Watch: a watcher receives puts until it is cancelled', async () => {
  const stream = local.channel.stream(WATCH)
  await stream.send({
    createRequest: rpc.WatchCreateRequest.create({ key: bytes('watched') }),
  })
  expect((await stream.responses.next()).value).toMatchObject({ created: true })
  await put('watched', '1')
  const { value } = await stream.responses.next()
  expect(value?.events.map(({ kv }) => text(kv?.value))).toEqual(['1'])
  expect(local.member.hub.watcherCount).toBe(1)
  await stream.responses.return()
  expect(local.member.hub.watcherCount).toBe(0)
})

test('Lease: a key lives as long as its lease', async () => {
  const { channel } = local
  const { ID } = await channel.unary(GRANT, { TTL: 60 })
  await put('leased', '1', { lease: ID })
  expect((await channel.unary(LEASES, {})).leases).toEqual([{ ID }])
  local.advance(20_000)
  expect(await channel.unary(TIME_TO_LIVE, { ID, keys: true })).toMatchObject({
    TTL: 40,
    grantedTTL: 60,
    keys: [bytes('leased')],
  })
  const stream = channel.stream(KEEP_ALIVE)
  await stream.send({ ID })
  await stream.end()
  const answers: number[] = []
  for await (const { TTL } of stream.responses) answers.push(TTL)
  expect(answers).toEqual([60])
  await channel.unary(REVOKE, { ID })
  expect(await get('leased')).toBeUndefined()
})

test('KV: a transaction may keep 32 MiB of values with ignore_value', async () => {
  const keep = (count: number) => {
    const keys = Array.from({ length: count }, (_, at) => bytes(`kept${at}`))
    const success = keys.map((each) => ({ requestPut: { key: each, ignoreValue: true } }))
    return local.channel.unary(TXN, { success: [{ requestTxn: { success } }] } as never)
  }
  for (let at = 0; at < 33; at++) await put(`kept${at}`, 'v'.repeat(1024 * 1024))
  await expect(keep(33)).rejects.toThrow('keeps with ignore_value exceed 32 MiB')
  expect((await keep(32)).succeeded).toBe(true)
})

test('Lease: long lists are complete and ordered by expiry, also after cancelled calls', async () => {
  const { channel } = local
  const ids = Array.from({ length: 5000 }, (_, at) => leaseId(BigInt(at + 1)))
  const [lease = leaseId(0n)] = ids
  await Promise.all(ids.map((ID, at) => channel.unary(GRANT, { ID, TTL: 9000 - at })))
  await Promise.all(ids.map((ID) => put(`listed/${ID}`, '', { lease })))
  const stop = new AbortController()
  const cancelled = [1, 2].map(() => channel.unary(LEASES, {}, { signal: stop.signal }))
  const listed = channel.unary(LEASES, {})
  setImmediate(() => stop.abort())
  await Promise.allSettled(cancelled)
  expect((await listed).leases.map(({ ID }) => ID)).toEqual(ids.toReversed())
  const { keys } = await channel.unary(TIME_TO_LIVE, { ID: lease, keys: true })
  expect(keys.map(text).sort()).toEqual(ids.map((ID) => `listed/${ID}`).sort())
  await Promise.all(ids.map((ID) => channel.unary(REVOKE, { ID })))
})

test('Cluster: a learner is added, listed and removed', async () => {
  const { channel } = local
  const { member } = await channel.unary(ADD, { peerURLs: ['http://m1:2380'], isLearner: true })
  const listed = await channel.unary(MEMBERS, { linearizable: true })
  expect(listed.members.map(({ isLearner }) => isLearner).sort()).toEqual([false, true])
  const left = await channel.unary(REMOVE, { ID: member?.ID ?? NO_MEMBER })
  expect(left.members.map(({ ID }) => ID)).toEqual([local.member.id])
})

test('Maintenance: status, hash, alarms, defragmentation and snapshot respond', async () => {
  const { channel, member } = local
  const status = await channel.unary(STATUS, {})
  expect(status).toMatchObject({ leader: member.id, errors: [], isLearner: false })
  expect((await channel.unary(HASH_KV, {})).hashRevision).toBe(member.currentRevision)
  expect((await channel.unary(ALARM, { action: 'GET' })).alarms).toEqual([])
  await channel.unary(DEFRAGMENT, {})
  const stream = channel.stream(SNAPSHOT)
  await stream.send({})
  const blobs: Uint8Array[] = []
  for await (const { blob } of stream.responses) blobs.push(blob)
  // The last chunk is the checksum of all pages.
  expect(blobs.at(-1)).toHaveLength(32)
  expect(blobs.reduce((sum, blob) => sum + blob.length, 0) % 4096).toBe(32)
})

test('Auth: authentication is disabled by default', async () => {
  expect(await local.channel.unary(AUTH_STATUS, {})).toMatchObject({ enabled: false })
})
