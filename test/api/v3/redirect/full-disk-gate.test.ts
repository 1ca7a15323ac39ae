// Goal: while its gate is closed, a member ends or rejects the calls that would see stale data, and
// no others. Method: an in-memory member, whose gate the test closes and ticks.
import { expect, onTestFinished, test, vi } from 'vitest'
import { FullDiskGate } from '../../../../src/api/v3/redirect/full-disk-gate.js'
import { errors } from '../../../../src/base/errors.js'
import type { RequestListener } from '../../../../src/ports/rpc.js'
import * as rpc from '../../../../src/wire/rpc.js'
import * as election from '../../../../src/wire/v3electionpb.js'
import { LockRequest, LockResponse } from '../../../../src/wire/v3lockpb.js'
import { goMetadata } from '../go-metadata.js'
import { called, startLocalMember, worksUntil } from '../local-member.js'
import { PlayedCall } from '../played-call.js'

const ELECTION_TICKS = 10
const RANGE = called('KV/Range', rpc.RangeRequest, rpc.RangeResponse)
const RANGE_STREAM = called('KV/RangeStream', rpc.RangeRequest, rpc.RangeStreamResponse)
const TXN = called('KV/Txn', rpc.TxnRequest, rpc.TxnResponse)
const PUT = called('KV/Put', rpc.PutRequest, rpc.PutResponse)
const DELETE = called('KV/DeleteRange', rpc.DeleteRangeRequest, rpc.DeleteRangeResponse)
const WATCH = called('Watch/Watch', rpc.WatchRequest, rpc.WatchResponse)
const GRANT = called('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse)
const KEEP_ALIVE = called(
  'Lease/LeaseKeepAlive',
  rpc.LeaseKeepAliveRequest,
  rpc.LeaseKeepAliveResponse,
)
const LOCK = { path: '/v3lockpb.Lock/Lock', request: LockRequest, response: LockResponse }
const CAMPAIGN = {
  path: '/v3electionpb.Election/Campaign',
  request: election.CampaignRequest,
  response: election.CampaignResponse,
}
const LEADER = {
  path: '/v3electionpb.Election/Leader',
  request: election.LeaderRequest,
  response: election.LeaderResponse,
}
const OBSERVE = { ...LEADER, path: '/v3electionpb.Election/Observe' }
const FROM_GATEWAY = { remoteAddress: '127.0.0.1:50000' }
const REJECTED = { status: 14, message: errors.DISK_FULL.message }
const ENDING = `14 ${errors.DISK_FULL.message}`
const key = Buffer.from('key')
const createRequest = rpc.WatchCreateRequest.create({ key })

async function start() {
  const health = { shouldReject: false }
  const gate = new FullDiskGate(health, ELECTION_TICKS)
  const local = await startLocalMember({}, undefined, gate)
  onTestFinished(() => local.stop())
  const tick = (count = ELECTION_TICKS / 2): void => {
    for (let ticks = 0; ticks < count; ticks++) gate.tick()
  }
  /** Runs rounds until the promise has settled. */
  const ticking = <Result>(promise: Promise<Result>): Promise<Result> => {
    const timer = setInterval(tick, 1)
    return promise.finally(() => clearInterval(timer))
  }
  /** Opens a stream as a remote client does. */
  const open = <Response>(name: string, call: PlayedCall<Response>) => {
    const method = local.methods.find(({ path }) => path.endsWith(name)) as unknown as {
      handle(call: unknown): RequestListener<unknown>
    }
    return { call, listener: method.handle(call) }
  }
  const watch = () => {
    const { call, listener } = open('/Watch', new PlayedCall(rpc.WatchResponse))
    listener.onRequest(rpc.WatchRequest.create({ createRequest }))
    return call
  }
  const keepAlive = () => open('/LeaseKeepAlive', new PlayedCall(rpc.LeaseKeepAliveResponse))
  return { ...local, health, tick, ticking, watch, keepAlive }
}

test('linearizable reads are rejected, and serializable reads are served', async () => {
  const { channel, health, ticking } = await start()
  const txn = (serializable: boolean) => ({
    success: [
      rpc.RequestOp.create({ requestRange: rpc.RangeRequest.create({ key, serializable }) }),
    ],
  })
  const streamed = async (serializable: boolean) => {
    const stream = channel.stream(RANGE_STREAM)
    await stream.send({ key, serializable })
    await stream.end()
    return stream.responses[Symbol.asyncIterator]().next()
  }
  const reads = (serializable: boolean) => [
    channel.unary(RANGE, { key, serializable }),
    channel.unary(TXN, txn(serializable)),
    streamed(serializable),
  ]
  health.shouldReject = true
  const rejections = reads(false).map((read) => expect(read).rejects.toMatchObject(REJECTED))
  await ticking(Promise.all(rejections))
  await Promise.all(reads(true))
  // Go's client retries a transaction only after this status.
  const fromGo = channel.unary(TXN, txn(false), { metadata: goMetadata('3.7.0') })
  await expect(ticking(fromGo)).rejects.toMatchObject({ ...REJECTED, status: 4 })
  health.shouldReject = false
  await Promise.all(reads(false))
})

test('reads fail in the next round, and at once if too many bytes are waiting', async () => {
  const { channel, health, tick } = await start()
  health.shouldReject = true
  for (let round = 0; round < 2; round++) {
    const failed: number[] = []
    const read = (_: unknown, number: number) =>
      channel.unary(RANGE, { key: Buffer.alloc(1_000_000, 'k') }).catch((error) => {
        expect(error).toMatchObject(REJECTED)
        failed.push(number)
      })
    const reads = Array.from({ length: 5 }, read)
    tick(ELECTION_TICKS / 2 - 1)
    await reads[4]
    expect(failed).toEqual([4])
    tick(1)
    await Promise.all(reads)
    expect(failed).toEqual([4, 0, 1, 2, 3])
  }
})

test('open watches end without a further response, which some applications cannot handle', async () => {
  const { channel, health, member, tick, watch } = await start()
  const remote = watch()
  const json = channel.stream(WATCH, FROM_GATEWAY)
  await json.send({ createRequest })
  const responses = json.responses[Symbol.asyncIterator]()
  expect((await responses.next()).value).toMatchObject({ created: true })
  await channel.unary(PUT, { key: Buffer.from('other') })
  tick()
  expect(remote.ending).toBe('')
  health.shouldReject = true
  tick()
  expect(remote).toMatchObject({ ending: ENDING, responses: [{ created: true }] })
  await expect(responses.next()).rejects.toMatchObject(REJECTED)
  expect(member.hub.watcherCount).toBe(0)
})

test('an embedded client, which has no other member, keeps its watches and can add more', async () => {
  const { channel, health, tick } = await start()
  const open = async () => {
    const stream = channel.stream(WATCH)
    await stream.send({ createRequest })
    tick()
    const responses = stream.responses[Symbol.asyncIterator]()
    expect((await responses.next()).value).toMatchObject({ created: true })
    return responses
  }
  const before = await open()
  health.shouldReject = true
  const watches = [before, await open()]
  health.shouldReject = false
  await channel.unary(PUT, { key })
  for (const responses of watches) expect((await responses.next()).value?.events).toHaveLength(1)
})

test('new watches fail in the next round, even if the gate has opened by then', async () => {
  const { health, tick, watch } = await start()
  health.shouldReject = true
  const [cancelled, ...calls] = [watch(), watch(), watch()]
  cancelled.cancel()
  tick(ELECTION_TICKS / 2 - 1)
  expect(calls.map(({ ending }) => ending)).toEqual(['', ''])
  health.shouldReject = false
  tick(1)
  expect(calls).toMatchObject(Array(2).fill({ ending: ENDING, responses: [] }))
  expect(cancelled.ending).toBe('')
  expect(watch().responses).toMatchObject([{ created: true }])
})

test('a gRPC client renews its lease', async () => {
  const { channel, health, tick, keepAlive } = await start()
  const { ID } = await channel.unary(GRANT, { TTL: 60 })
  health.shouldReject = true
  tick()
  const { call, listener } = keepAlive()
  listener.onRequest({ ID })
  listener.onRequestsEnd()
  await worksUntil('a response', () => call.responses.length > 0)
  expect(call).toMatchObject({ ending: 'ended', responses: [{ ID, TTL: 60 }] })
})

test('a JSON keep-alive renews its lease, but fails once each time that the gate closes', async () => {
  const { channel, health, member, tick } = await start()
  const { ID } = await channel.unary(GRANT, { TTL: 60 })
  // On a follower, a renewal completes after the request has ended.
  const renewLease = member.renewLease.bind(member)
  const renewals = vi.spyOn(member, 'renewLease')
  renewals.mockImplementation((lease, done) => void setImmediate(() => renewLease(lease, done)))
  const renew = async () => {
    const stream = channel.stream(KEEP_ALIVE)
    await Promise.all([stream.send({ ID }), stream.end()])
    return (await stream.responses[Symbol.asyncIterator]().next()).value?.TTL
  }
  for (const count of [3, 6]) {
    health.shouldReject = true
    await expect(renew()).rejects.toMatchObject(REJECTED)
    tick()
    expect([await renew(), await renew()]).toEqual([60, 60])
    expect(renewals).toHaveBeenCalledTimes(count)
    health.shouldReject = false
    tick()
  }
})

// After an error, a waiter's key would block the queue for as long as its lease is renewed.
test('waiters for a lock or an election keep waiting', async () => {
  const { channel, health, member, tick } = await start()
  const holder = await channel.unary(LOCK, { name: key })
  const locking = channel.unary(LOCK, { name: key }, FROM_GATEWAY)
  await worksUntil('the first waiter watches', () => member.hub.watcherCount === 1)
  const campaigning = channel.unary(CAMPAIGN, { name: key }, FROM_GATEWAY)
  await worksUntil('the second waiter watches', () => member.hub.watcherCount === 2)
  health.shouldReject = true
  tick()
  health.shouldReject = false
  await Promise.all([
    channel.unary(DELETE, { key: holder.key }),
    locking.then((next) => channel.unary(DELETE, { key: next.key })),
    expect(campaigning).resolves.toMatchObject({ leader: { name: expect.anything() } }),
  ])
})

test('the observer of an election fails as unavailable, as does a read of its leader', async () => {
  const { channel, health, member, tick, ticking } = await start()
  const observer = channel.stream(OBSERVE, FROM_GATEWAY)
  await observer.send({ name: key })
  await observer.end()
  await worksUntil('the observer watches', () => member.hub.watcherCount === 1)
  health.shouldReject = true
  tick()
  await expect(observer.responses[Symbol.asyncIterator]().next()).rejects.toMatchObject(REJECTED)
  const leader = channel.unary(LEADER, { name: key }, FROM_GATEWAY)
  await expect(ticking(leader)).rejects.toMatchObject(REJECTED)
})
