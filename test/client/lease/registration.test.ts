// Goal: a registered key exists for as long as its program wants it. Method: a client behind a
// relay, and a second client that deletes the key, revokes its lease and overwrites it.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import { until } from '../../support/until.js'
import { startTcpRelay } from '../tcp-relay.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../test-member.js'

const LASTING = { ttlSeconds: 3600 }

let member: TestMember
let direct: SimpleClient
beforeAll(async () => {
  member = await startMember({ heartbeatInterval: 10, electionTimeout: 100 })
  direct = member.etcd().client({ timeoutMs: CALL_TIMEOUT_MS })
})
afterAll(() => member.stop())

const exists = async (key: string): Promise<boolean> => (await direct.count(key)) === 1
const leaseCount = async (): Promise<number> =>
  (await direct.rpc.call(METHODS.leaseLeases, {})).leases.length

test('a key returns after a deletion and a revocation, and goes with unregister', async () => {
  const registration = await direct.namespace('web/').json().register('a', { port: 80 }, LASTING)
  expect(registration.isRegistered).toBe(true)
  await direct.delete('web/a')
  await until(() => exists('web/a'))
  const { lease = 0n } = (await direct.get('web/a')) ?? {}
  await direct.rpc.call(METHODS.leaseRevoke, { ID: leaseId(lease) })
  await until(() => exists('web/a'))
  expect((await direct.get('web/a'))?.value).toBe('{"port":80}')
  await registration.unregister()
  expect([registration.isRegistered, await exists('web/a')]).toEqual([false, false])
  expect(await leaseCount()).toBe(0)
})

test('a successor keeps the key when its predecessor unregisters', async () => {
  const old = await direct.register('b', 'old', LASTING)
  const successor = await direct.register('b', 'new', LASTING)
  await old.unregister()
  expect(await direct.get('b')).toMatchObject({ value: 'new', version: 2 })
  await successor.unregister()
})

test('a registration that fails leaves no lease', async () => {
  await expect(direct.register('', 'v', LASTING)).rejects.toMatchObject({ code: 'EMPTY_KEY' })
  await expect(direct.register('c', 'v', { ttl: 5 } as object)).rejects.toThrow('ttlSeconds')
  expect(await leaseCount()).toBe(0)
})

test('a key returns after an outage that outlasts its TTL', async () => {
  const relay = await startTcpRelay(member.url)
  const client = connect({ endpoints: relay.url, timeoutMs: CALL_TIMEOUT_MS })
  onTestFinished(() => client.close().then(relay.stop))
  const registration = await client.register('d', 'up', { ttlSeconds: 1 })
  await relay.setOpen(false)
  await until(async () => !(await exists('d')))
  expect(registration.isRegistered).toBe(false)
  await relay.setOpen(true)
  await until(async () => registration.isRegistered && (await exists('d')))
  await registration.unregister()
})
