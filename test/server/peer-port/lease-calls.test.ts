// Goal: a follower and the leader's peer port agree on batches of leases, and reuse connections.
// Method: both ends over loopback, with a mock member.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { clusterId, memberId, ZERO_INDEX } from '../../../src/base/ids.js'
import { BATCH_LEASES_MAX } from '../../../src/member/lease/lease-forwarder.js'
import type { Member } from '../../../src/member/member.js'
import { createLeaderCalls, createLeasePool } from '../../../src/server/peer-port/leader-calls.js'
import { PeerRoutes } from '../../../src/server/peer-port/peer-routes.js'
import { optionsWith } from '../../member/options-with.js'

const RENEWED = { kind: 'renewed', ttlSeconds: 5 } as const
const NOT_FOUND = { kind: 'failed', code: 'LEASE_NOT_FOUND' } as const
/** An overdue lease exists, although its TTL is 0. */
const OVERDUE = { kind: 'found', ttlSeconds: 0, grantedTtlSeconds: 5 } as const
const [MISSING, SLOW] = [1n, 2n]

async function setup(isLeader = true) {
  const member = optionsWith<Member>({
    id: memberId(1n),
    clusterId: clusterId(1n),
    isLeader,
    appliedIndex: ZERO_INDEX,
    committedIndex: ZERO_INDEX,
    renewLease: (id, done) => {
      if (id !== SLOW) done(id === MISSING ? NOT_FOUND : RENEWED)
    },
    leaseTimeToLive: (id, _withKeys, done) => {
      if (id !== SLOW) done(id === MISSING ? NOT_FOUND : { ...OVERDUE, keys: [] })
    },
  })
  const routes = new PeerRoutes(optionsWith({ member, forcedRemovals: '' }))
  const counts = { connections: 0 }
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) =>
    routes.handle(request, response),
  )
  server.on('connection', () => counts.connections++)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const urls = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`]
  const options = { dialTimeoutMs: 30_000, timeoutMs: 30_000 }
  const pool = createLeasePool(options)
  onTestFinished(() => {
    pool.destroy()
    server.close()
  })
  const calls = createLeaderCalls(
    () => ({ ...options, pool }),
    optionsWith({}),
    () => undefined,
  )
  const renew = (ids: bigint[]) => new Promise((done) => calls.keepAliveBatch(urls, ids, done))
  const ttls = (ids: bigint[]) => new Promise((done) => calls.timeToLiveBatch(urls, ids, done))
  return { counts, renew, ttls }
}

test('a full batch has a result for each lease but the slow one', async () => {
  const { renew, ttls } = await setup()
  const longIds = Array.from({ length: BATCH_LEASES_MAX - 2 }, (_, at) => BigInt(-1 - at))
  const expected = [NOT_FOUND, undefined, ...longIds.map(() => RENEWED)]
  expect(await renew([MISSING, SLOW, ...longIds])).toEqual(expected)
  const found = [NOT_FOUND, undefined, ...longIds.map(() => OVERDUE)]
  expect(await ttls([MISSING, SLOW, ...longIds])).toEqual(found)
})

test('a member that is not the leader rejects a batch instead of forwarding it', async () => {
  const { renew, ttls } = await setup(false)
  for (const call of [renew, ttls])
    expect(await call([3n])).toEqual([{ kind: 'failed', code: 'TIMEOUT' }])
})

test('the connections of concurrent calls are reused', async () => {
  const { counts, renew } = await setup()
  for (const _ of [1, 2]) {
    await Promise.all(Array.from({ length: 20 }, () => renew([3n])))
    await new Promise(setImmediate)
  }
  expect(counts.connections).toBe(20)
})

test('a connection to a member that is not the leader is not reused', async () => {
  const { counts, renew } = await setup(false)
  for (const _ of [1, 2, 3]) await renew([3n])
  expect(counts.connections).toBe(3)
})
