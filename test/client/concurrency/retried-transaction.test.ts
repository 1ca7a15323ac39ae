/** Tests optimistic transactions, which retry on conflict, against an in-process member. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { revision } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { connect, type SimpleClient } from '../../../src/client/simple-client.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../test-member.js'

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

test('concurrent transactions on one key lose no update', async () => {
  await client.put('sum', '0')
  const adding = Array.from({ length: 20 }, () =>
    client.transact(async (store) => {
      const sum = Number(await store.get('sum')) + 1
      store.put('sum', String(sum))
      return sum
    }),
  )
  const sums = await Promise.all(adding)
  expect(sums.sort((a, b) => a - b)).toEqual(Array.from({ length: 20 }, (_, at) => at + 1))
  expect((await client.get('sum'))?.value).toBe('20')
})

test('a transaction sees its own writes, and the revision of its first read', async () => {
  await client.txn({
    do: [
      { put: 'one', value: '1' },
      { put: 'two', value: '1' },
    ],
  })
  const seen: unknown[] = []
  await client.transact(async (store) => {
    const one = await store.get('one')
    if (seen.length === 0) await client.put('two', '2')
    seen.push([one, await store.get('two')])
    store.put('one', 'own')
    store.delete('two')
    seen.push([await store.get('one'), await store.get('two'), (await store.entry('one'))?.value])
  })
  // During the first attempt, another client changed a key that it had read.
  const own = ['own', undefined, '1']
  expect(seen).toEqual([['1', '1'], own, ['1', '2'], own])
  expect(await client.get('two')).toBeUndefined()
})

test.each([
  ['serializable-snapshot', 2],
  ['serializable', 1],
] as const)('with a conflict on a key that is only written, %s runs %i times', async (isolation, runs) => {
  await client.put('read', '')
  let count = 0
  await client.transact(
    async (store) => {
      count += 1
      await store.get('read')
      if (count === 1) await client.put('written', 'by another')
      store.put('written', 'by us')
    },
    { isolation, prefetch: ['read', 'other'] },
  )
  expect(count).toBe(runs)
})

test('a transaction restarts if the revision of its first read was compacted', async () => {
  let count = 0
  const value = await client.transact(async (store) => {
    count += 1
    await store.get('a')
    if (count === 1) {
      await client.put('b', 'new')
      const at = await client.put('b', 'newer')
      await client.rpc.call(METHODS.compact, { revision: revision(at) })
    }
    return store.get('b')
  })
  expect([count, value]).toEqual([2, 'newer'])
})

test('a transaction aborts after too many conflicts, and propagates errors of its callback', async () => {
  const work = client.transact(
    async (store) => {
      await store.get('busy')
      await client.put('busy', '')
      store.put('busy', '')
    },
    { attemptsMax: 2 },
  )
  await expect(work).rejects.toMatchObject({ name: 'ClientError', status: 10 })
  const failing = client.transact(() => {
    throw new Error('own')
  })
  await expect(failing).rejects.toThrow('own')
})
