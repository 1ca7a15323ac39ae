// Goal: a client outlives the 2^30 stream ids of one HTTP/2 session. Method: its first session
// starts near the last id.
import { beforeEach, expect, test, vi } from 'vitest'
import { connect } from '../../src/client/simple-client.js'
import type { ClientSessionOptions } from '../../src/net/http2/client/session.js'
import { CALL_TIMEOUT_MS, startMember } from './test-member.js'

const LAST_ID = 2 ** 31 - 1
const sessions: unknown[] = []
beforeEach(() => sessions.splice(0))

vi.mock('../../src/net/http2/client/session.js', async (importOriginal) => {
  const { ClientSession } =
    await importOriginal<typeof import('../../src/net/http2/client/session.js')>()
  return {
    ClientSession: class extends ClientSession {
      constructor(options: ClientSessionOptions) {
        super(sessions.length === 0 ? { ...options, firstId: LAST_ID - 4 } : options)
        sessions.push(this)
      }
    },
  }
})

test('a client reconnects when its stream ids are exhausted', async () => {
  const member = await startMember()
  const client = connect({ endpoints: [member.url], timeoutMs: CALL_TIMEOUT_MS })
  for (let at = 0; at < 6; at += 1) await client.put('a', String(at))
  expect((await client.get('a'))?.version).toBe(6)
  expect(sessions).toHaveLength(2)
  await client.close()
  await member.stop()
})

test('concurrent calls succeed while the stream ids run out', async () => {
  const member = await startMember()
  const client = connect({ endpoints: [member.url], timeoutMs: CALL_TIMEOUT_MS })
  await client.get('a')
  const puts = Array.from({ length: 6 }, (_, at) => client.put(`a${at}`, ''))
  await Promise.all(puts)
  expect(await client.count({ prefix: 'a' })).toBe(6)
  await client.close()
  await member.stop()
})
