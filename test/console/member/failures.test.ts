// Goal: the console shows the text of every API error. Method: gateway and v2 responses for each
// catalogued error, and the error pages of proxies.
import { afterEach, expect, test, vi } from 'vitest'
import { CallFailure, MemberClient } from '../../../console/member/member-client.js'
import { V2Keys } from '../../../console/member/v2-keys.js'
import { errors } from '../../../src/base/errors.js'

afterEach(() => vi.unstubAllGlobals())

const calls = new MemberClient({
  base: new URL('http://127.0.0.1/etcd/'),
})
const answerWith = (status: number, text: string) =>
  vi.stubGlobal('fetch', async () => new Response(text, { status }))
const failureOf = (run: Promise<unknown>) =>
  run.then(
    () => undefined,
    (error: unknown) => error as CallFailure,
  )

test('each error of the v3 API is shown with its text', async () => {
  for (const { message, grpc } of Object.values(errors)) {
    answerWith(400, JSON.stringify({ error: message, code: grpc, message }))
    expect(await failureOf(calls.call('kv/range'))).toMatchObject({ name: 'CallFailure', message })
  }
})

test('a timeout is reported with its likely cause', async () => {
  const message = 'etcdserver: request timed out'
  const asked = new MemberClient({
    base: new URL('http://127.0.0.1/'),
    explainDelay: async () => 'Start m2 again.',
  })
  answerWith(503, JSON.stringify({ code: 14, message }))
  expect(await failureOf(asked.call('kv/range'))).toMatchObject({
    kind: 'late',
    message: `Start m2 again. (${message})`,
  })
  // These calls are used to diagnose the failure.
  expect(await failureOf(asked.call('maintenance/status'))).toMatchObject({ message })
})

test('a full follower counts as an outage, so the Keys view offers its local keys', async () => {
  answerWith(503, JSON.stringify({ code: 14, message: errors.DISK_FULL.message }))
  expect(await failureOf(calls.call('kv/range'))).toMatchObject({ kind: 'late' })
})

test('a stopping member counts as unreachable', async () => {
  answerWith(503, '{"code":14,"message":"etcdserver: server stopped"}')
  expect(await failureOf(calls.call('kv/range'))).toMatchObject({ kind: 'unreachable' })
})

test("a proxy's error page is shown as text", async () => {
  const page = '<html><img src=x onerror=alert(1)></html>'
  for (const status of [200, 403, 500]) {
    answerWith(status, page)
    const failure = await failureOf(calls.call('kv/range'))
    expect(failure).toBeInstanceOf(CallFailure)
    expect(failure?.message).toContain(page)
  }
  answerWith(502, page)
  expect(await failureOf(calls.call('kv/range'))).toMatchObject({ kind: 'unreachable' })
})

test('v2 errors include their cause', async () => {
  const keys = new V2Keys({ calls, signIn: async () => false })
  const { signal } = new AbortController()
  answerWith(404, '{"errorCode":100,"message":"Key not found","cause":"/a","index":7}')
  const deletion = keys.change({ method: 'DELETE', path: 'a', query: {} })
  expect((await failureOf(deletion))?.message).toBe('Key not found: /a')
  expect(await keys.read('a', { signal })).toBeUndefined()
  answerWith(412, '{"errorCode":101,"message":"Compare failed","cause":"[7 != 8]","index":7}')
  expect((await failureOf(keys.read('a', { signal })))?.message).toMatch(
    /another client has changed/,
  )
  answerWith(500, 'out of order')
  expect((await failureOf(keys.read('a', { signal })))?.message).toBe('out of order')
})

test('declining the v2 login does not prompt for a v3 login', async () => {
  const keys = new V2Keys({ calls, signIn: async () => false })
  answerWith(401, '{"message":"Insufficient credentials"}')
  const failure = await failureOf(keys.read('a', {}))
  expect(failure).toMatchObject({ kind: 'denied', message: 'Insufficient credentials' })
})

test('v2 credentials are requested only once', async () => {
  const asked: string[] = []
  vi.stubGlobal('fetch', async (_url: URL, { headers }: { headers: Record<string, string> }) => {
    const isKnown = headers['Etcd-Authorization'] === `Basic ${btoa('ann:secret')}`
    return isKnown
      ? new Response('{"node":{"key":"/a","value":"1"}}')
      : new Response('{"message":"Insufficient credentials"}', { status: 401 })
  })
  const keys = new V2Keys({
    calls,
    signIn: async (submit) => {
      asked.push('')
      await expect(submit('ann', 'wrong')).rejects.toThrow('Insufficient credentials')
      await submit('ann', 'secret')
      return true
    },
  })
  const { signal } = new AbortController()
  expect(await keys.read('a', { signal })).toMatchObject({ value: '1' })
  expect(await keys.read('a', { signal })).toMatchObject({ value: '1' })
  expect(asked).toHaveLength(1)
})
