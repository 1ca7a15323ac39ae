/** Locks and elections on the keys of etcd's clients. Method: against a member in this process, beside its own services. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../test-member.js'

const utf8 = (text: string): Uint8Array => Buffer.from(text, 'utf8')

let member: TestMember
let client: SimpleClient

beforeAll(async () => {
  member = await startMember()
  client = connect({ endpoints: [member.url], timeoutMs: CALL_TIMEOUT_MS })
})
afterAll(async () => {
  await client.close()
  await member.stop()
})

test('an election has one leader at a time, and the next candidate takes over after a resignation', async () => {
  const election = client.election('chief')
  expect(await election.leader()).toBeUndefined()
  const first = await election.campaign('one')
  const campaigning = election.campaign('two')
  const seen: string[] = []
  let second: Awaited<typeof campaigning> | undefined
  for await (const { value } of election.observe()) {
    seen.push(value)
    if (value === 'one') await first.proclaim('still one')
    if (value === 'still one') {
      await first.resign()
      second = await campaigning
    }
    if (value === 'two') break
  }
  expect(seen).toEqual(['one', 'still one', 'two'])
  expect((await election.leader())?.value).toBe('two')
  await expect(first.proclaim('one again')).rejects.toThrow('election: not leader')
  expect([first.lost.aborted, second?.lost.aborted]).toEqual([false, false])
  await second?.resign()
  expect(await election.leader()).toBeUndefined()
})

test('an observer of an election without a leader sees the first leader', async () => {
  const election = client.election('later')
  const first = election.observe()[Symbol.asyncIterator]().next()
  const leading = await election.campaign('at last')
  expect((await first).value?.value).toBe('at last')
  await leading.resign()
})

test('a cancelled campaign leaves no key', async () => {
  const election = client.election('crowded')
  const leading = await election.campaign('one')
  await expect(election.campaign('two', { timeoutMs: 100 })).rejects.toMatchObject({ status: 4 })
  const ending = new AbortController()
  const waiting = election.campaign('three', { signal: ending.signal })
  await expect.poll(() => client.count({ prefix: 'crowded/' })).toBe(2)
  ending.abort()
  await expect(waiting).rejects.toMatchObject({ status: 1 })
  expect(await client.count({ prefix: 'crowded/' })).toBe(1)
  await leading.resign()
})

test("locks interoperate with the server's Lock service, which Go clients use", async () => {
  const lock = await client.lock('shared')
  const { id } = await client.lease(60)
  const request = { name: utf8('shared'), lease: id as never }
  const waiting = client.rpc.call(METHODS.lock, request)
  await expect.poll(() => client.count({ prefix: 'shared/' })).toBe(2)
  await lock.release()
  const { key } = await waiting
  expect(Buffer.from(key).toString()).toBe(`shared/${id.toString(16)}`)
  expect(await client.tryLock('shared')).toBeUndefined()
  await client.rpc.call(METHODS.unlock, { key })
  const again = await client.tryLock('shared')
  expect(again?.lost.aborted).toBe(false)
  await again?.release()
})

test('locks can share a lease, and are released independently', async () => {
  const lease = await client.lease(60)
  const [one, two] = await Promise.all([
    client.lock('a', { lease }),
    client.lock('b', { lease, timeoutMs: CALL_TIMEOUT_MS }),
  ])
  await one.release()
  expect([await client.count({ prefix: 'a/' }), await client.count({ prefix: 'b/' })]).toEqual([
    0, 1,
  ])
  expect((await client.txn({ if: [two.held], do: [{ put: 'by b', value: '' }] })).succeeded).toBe(
    true,
  )
  expect((await client.txn({ if: [one.held] })).succeeded).toBe(false)
  await lease.revoke()
  expect(await client.count({ prefix: 'b/' })).toBe(0)
})

test('with a timeout of 0, a lock is tried once and leaves no key', async () => {
  const held = await client.lock('once', { timeoutMs: 0 })
  const second = client.lock('once', { timeoutMs: 0 })
  await expect(second).rejects.toMatchObject({ code: 'DEADLINE_EXCEEDED' })
  expect(await client.count({ prefix: 'once/' })).toBe(1)
  await held.release()
})

test('a lock waiter fails at once when its caller revokes the lease', async () => {
  const held = await client.lock('left')
  const lease = await client.lease(3600)
  const waiting = client.lock('left', { lease }).catch(({ code }) => code)
  await expect.poll(() => client.count({ prefix: 'left/' })).toBe(2)
  await lease.revoke()
  expect(await waiting).toBe('SESSION_EXPIRED')
  await held.release()
})

test('a lock waiter fails when its own lease is revoked', async () => {
  const held = await client.lock('gone')
  const lease = await client.lease(6)
  const waiting = client.lock('gone', { lease })
  await expect.poll(() => client.count({ prefix: 'gone/' })).toBe(2)
  await client.rpc.call(METHODS.leaseRevoke, { ID: lease.id as never })
  await expect(waiting).rejects.toThrow('session is expired')
  await held.release()
})
