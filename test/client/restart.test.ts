/** Tests a client whose only member is restarted. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connect, type SimpleClient } from '../../src/client/simple-client.js'
import { startMember, type TestMember } from './test-member.js'

let member: TestMember
let client: SimpleClient

beforeAll(async () => {
  member = await startMember()
  client = connect({ endpoints: [member.url], timeoutMs: 30_000 })
})
afterAll(async () => {
  await client.close()
  await member.stop()
})

test('across a restart, calls wait, watches resume and leases survive', async () => {
  const changes = client.watch('a')
  await changes.ready()
  const lease = await client.lease(30)
  await client.put('held', '', { lease })
  await client.put('a', 'before')
  let whileDown: Promise<unknown> = Promise.resolve()
  await member.restart(async () => {
    whileDown = Promise.all([client.get('a'), client.put('a', 'meanwhile')])
  })
  await whileDown
  await client.put('a', 'after')
  const seen: (string | undefined)[] = []
  for await (const { value } of changes) {
    seen.push(value)
    if (value === 'after') break
  }
  expect(seen).toEqual(['before', 'meanwhile', 'after'])
  expect(lease.lost.aborted).toBe(false)
  expect(await client.count('held')).toBe(1)
  await lease.revoke()
  expect(await client.count('held')).toBe(0)
})
