// Goal: `lost` is aborted when the key of a lock or an election is deleted, and not by a release.
// Method: a holder behind a relay, and a second client that deletes its key.
import { once } from 'node:events'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { revision } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import { Watch } from '../../../src/client/watch/watch.js'
import { tenantChange, tenantRole } from '../../../src/core/auth/tenant-role.js'
import { until } from '../../support/until.js'
import { startTcpRelay } from '../tcp-relay.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../test-member.js'

/** No lease expires during a test. */
const LASTING = { ttlSeconds: 3600 }

let member: TestMember
let direct: SimpleClient

beforeAll(async () => {
  member = await startMember({ bcryptCost: 4 })
  direct = member.etcd().client({ timeoutMs: CALL_TIMEOUT_MS })
})
afterAll(() => member.stop())

async function relayed() {
  const relay = await startTcpRelay(member.url)
  const client = connect({ endpoints: relay.url, timeoutMs: CALL_TIMEOUT_MS })
  const created = vi.spyOn(Watch.prototype, 'onCreated')
  onTestFinished(() => {
    created.mockRestore()
    return client.close().then(relay.stop)
  })
  /** Resolves once `count` keys are watched, and have been read afterwards. */
  const watched = async (count = 1): Promise<void> => {
    await expect.poll(() => created.mock.calls.length).toBeGreaterThanOrEqual(count)
    await client.count('any')
  }
  const watchedKeys = () =>
    created.mock.contexts.map((watch) => String((watch as Watch).wanted.key))
  return { relay, client, watched, watchedKeys }
}

const leaseCount = async (): Promise<number> =>
  (await direct.rpc.call(METHODS.leaseLeases, {})).leases.length

test('a deleted key ends a lock and a leadership, and their own leases', async () => {
  const { client, watched } = await relayed()
  const leases = await leaseCount()
  const lock = await client.namespace('app/').lock('lock', LASTING)
  const leadership = await client.election('app/leader').campaign('one', LASTING)
  await watched(2)
  await leadership.proclaim('still one')
  expect([lock.lost.aborted, leadership.lost.aborted]).toEqual([false, false])
  await direct.delete({ prefix: 'app/' })
  await expect.poll(() => [lock.lost.aborted, leadership.lost.aborted]).toEqual([true, true])
  expect(lock.lost.reason.message).toMatch(/deleted/)
  await expect.poll(leaseCount).toBe(leases)
  await lock.release()
})

test('a key that is deleted and recreated during a disconnect is lost, despite a compaction', async () => {
  const { relay, client, watched } = await relayed()
  const lease = await client.lease(LASTING.ttlSeconds)
  const lock = await client.lock('cut', { lease })
  await watched()
  await relay.setOpen(false)
  await direct.delete(lock.key)
  await direct.put(lock.key, '')
  await direct.rpc.call(METHODS.compact, { revision: revision(await direct.put('other', '')) })
  await relay.setOpen(true)
  await expect.poll(() => lock.lost.aborted).toBe(true)
  await lock.release()
  expect([lease.lost.aborted, await direct.count(lock.key)]).toEqual([false, 1])
})

test('a disconnect with a compaction and a release are no loss, but a revocation is', async () => {
  const { relay, client, watched } = await relayed()
  const lease = await client.lease(LASTING.ttlSeconds)
  const own = await client.lock('own', LASTING)
  const released = await client.lock('released', { lease })
  const revoked = await client.lock('revoked', { lease })
  const witness = await client.lock('witness', LASTING)
  await watched(4)
  await relay.setOpen(false)
  await direct.rpc.call(METHODS.compact, { revision: revision(await direct.put('other', '')) })
  await relay.setOpen(true)
  await watched(8)
  await own.release()
  await released.release()
  const revocation = lease.revoke()
  // Before the next waiter can acquire the lock.
  expect(revoked.lost.reason).toMatchObject({ message: 'the lease was revoked' })
  await revocation
  // Events arrive in order, so the earlier deletions have arrived once this one has.
  await Promise.all([once(witness.lost, 'abort'), direct.delete(witness.key)])
  expect([own, released, lease].map(({ lost }) => lost.aborted)).toEqual([false, false, false])
})

test('a lock that is released at once opens no watch', async () => {
  const { client, watched, watchedKeys } = await relayed()
  await (await client.lock('brief', LASTING)).release()
  const longer = await client.lock('longer', LASTING)
  await watched()
  expect(watchedKeys()).toEqual([String(longer.key)])
})

test('a lock of a tenant that has no watch left is held until its key is deleted', async () => {
  const { client, watched } = await relayed()
  const name = tenantRole('full')
  const { grant } = tenantChange({ name: 'full', prefix: 'full/', limits: { maxWatches: 1 } }, [])
  await direct.rpc.call(METHODS.roleAdd, { name })
  await direct.rpc.call(METHODS.roleGrantPermission, { name, perm: grant })
  await client.lock('full/watched', LASTING)
  await watched()
  const attempts = vi.spyOn(Watch.prototype, 'disableResume')
  onTestFinished(() => attempts.mockRestore())
  const lock = await client.lock('full/unwatched', LASTING)
  await until(() => attempts.mock.calls.length >= 2 || lock.lost.aborted)
  expect(lock.lost.reason).toBeUndefined()
  await Promise.all([once(lock.lost, 'abort'), direct.delete(lock.key)])
  expect(lock.lost.reason.message).toMatch(/deleted/)
})

test('a holder that may no longer read its key loses the lock', async () => {
  const secured = await startMember({ bcryptCost: 4 })
  onTestFinished(secured.stop)
  const login = (user: string) =>
    connect({ endpoints: secured.url, timeoutMs: CALL_TIMEOUT_MS, user, password: 'secret' })
  const [root, ann] = [login('root'), login('ann')]
  onTestFinished(async () => void (await Promise.all([root.close(), ann.close()])))
  const grant = (permType: 'READWRITE' | 'WRITE') =>
    root.rpc.call(METHODS.roleGrantPermission, {
      name: 'ann',
      perm: { permType, key: Buffer.from('job/'), rangeEnd: Buffer.from('job0') },
    })
  for (const name of ['root', 'ann']) {
    await root.rpc.call(METHODS.userAdd, { name, password: 'secret' })
    await root.rpc.call(METHODS.roleAdd, { name })
    await root.rpc.call(METHODS.userGrantRole, { user: name, role: name })
  }
  await grant('READWRITE')
  await root.rpc.call(METHODS.authEnable, {})
  const lock = await ann.lock('job', LASTING)
  await grant('WRITE')
  await expect
    .poll(() => lock.lost.reason?.message)
    .toMatch(/cannot be watched: .*permission denied/)
})
