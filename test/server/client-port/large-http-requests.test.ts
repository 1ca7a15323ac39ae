// Goal: a request that is too large for the HTTP/1.1 fast path is served, whatever its connection carried before.
// Method: a small and then two large requests on one connection to a whole member.
import { once } from 'node:events'
import { Agent, request } from 'node:http'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { startMember, type TestMember } from '../../client/test-member.js'

let member: TestMember
beforeAll(async () => {
  member = await startMember({ unsafeNoFsync: true })
})
afterAll(() => member.stop())

const LARGE_PUT = JSON.stringify({ key: 'aw==', value: 'eHh4'.repeat(100_000) })

test.each([
  ['POST', '/v3/kv/range', '{"key":"aw==","count_only":true}'],
  ['GET', '/v2/keys/', ''],
  ['GET', '/health', ''],
])('large requests follow %s %s', async (...first) => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  onTestFinished(() => agent.destroy())
  const large = ['POST', '/v3/kv/put', LARGE_PUT]
  for (const [method, path, body] of [first, large, large]) {
    const sent = request(`${member.url}${path}`, { method, agent }).end(body)
    const [response] = await once(sent, 'response')
    expect(response.statusCode).toBe(200)
    await once(response.resume(), 'end')
  }
})
