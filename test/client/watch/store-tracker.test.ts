// Goal: a watch survives a compaction that removed none of its events, and reports a reset but not a
// lagging member. Method: members behind a relay. One with fewer writes is the restored or lagging one.
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { revision } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { connect } from '../../../src/client/simple-client.js'
import { StoreTracker } from '../../../src/client/watch/store-tracker.js'
import { ResponseHeader, WatchResponse } from '../../../src/wire/rpc.js'
import { startTcpRelay } from '../tcp-relay.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../test-member.js'

let members: Record<'main' | 'behind' | 'foreign', TestMember>
const direct = (name: keyof typeof members) =>
  members[name].etcd().client({ timeoutMs: CALL_TIMEOUT_MS })

beforeAll(async () => {
  // The cluster id is derived from the peer URL and the token. A single member never dials its URL.
  const initialAdvertisePeerUrls = ['http://127.0.0.1:1']
  const start = (initialClusterToken: string) =>
    startMember({ initialAdvertisePeerUrls, initialClusterToken })
  const [main, behind, foreign] = await Promise.all([start('a'), start('a'), start('b')])
  members = { main, behind, foreign }
  const client = direct('foreign')
  await Promise.all(Array.from({ length: 50 }, () => client.put('other', '')))
})
afterEach(() => vi.useRealTimers())
afterAll(() => Promise.all(Object.values(members).map((member) => member.stop())))

async function watching() {
  const relay = await startTcpRelay(members.main.url)
  const client = connect({ endpoints: relay.url, timeoutMs: CALL_TIMEOUT_MS })
  onTestFinished(() => client.close().then(relay.stop))
  await client.put('key', 'old')
  const changes = client.watch('key')
  await changes.ready()
  const outcome = changes[Symbol.asyncIterator]()
    .next()
    .then(
      ({ value }) => value?.value,
      ({ code }) => code,
    )
  return { relay, client, outcome }
}

test.each([
  ['survives a compaction if it missed nothing', false, 'new'],
  ['fails after a compaction of an event that it missed', true, 'COMPACTED'],
])('a quiet watch %s', async (_title, misses, expected) => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  const { relay, client, outcome } = await watching()
  for (let count = 0; count < 3; count++) await client.put('other', '')
  const onProgress = vi.spyOn(StoreTracker.prototype, 'onProgress')
  onTestFinished(() => onProgress.mockRestore())
  vi.advanceTimersByTime(4000)
  await expect.poll(() => onProgress.mock.calls.length).toBeGreaterThan(0)
  await relay.setOpen(false)
  const writer = direct('main')
  if (misses) await writer.put('key', 'missed')
  await writer.rpc.call(METHODS.compact, { revision: revision(await writer.put('other', '')) })
  await writer.put('key', 'new')
  await relay.setOpen(true)
  expect(await outcome).toBe(expected)
})

test('a progress response that may be older than the watch does not count', () => {
  const at = (number: number) =>
    WatchResponse.create({ header: ResponseHeader.create({ revision: revision(number) }) })
  const tracker = new StoreTracker({ hasReached: async () => true, onReset: vi.fn() })
  tracker.onCreated(at(9), true)
  for (const number of [8, 9]) tracker.onProgress(at(number))
  expect(tracker.quietUntil).toBe(0)
  tracker.onProgress(at(10))
  expect(tracker.quietUntil).toBe(10)
})

test.each(['behind', 'foreign'] as const)('a store that is %s is a reset', async (name) => {
  const { relay, client, outcome } = await watching()
  const map = await client.liveMap('key')
  relay.switchTo(members[name].url)
  expect(await outcome).toBe('STORE_RESET')
  await expect.poll(() => [map.size, map.isCurrent]).toEqual([0, true])
})

test('a member that lags behind the quorum is no reset', async () => {
  const relay = await startTcpRelay(members.main.url)
  const [streams, quorum] = [connect({ endpoints: relay.url }), direct('main')]
  let readCount = 0
  const client = connect({
    transport: {
      unary: (method, request) => quorum.rpc.call(method, request).finally(() => readCount++),
      stream: (method) => streams.rpc.stream(method),
    },
  })
  onTestFinished(() => Promise.all([client.close(), streams.close()]).then(relay.stop))
  await quorum.put('key', 'old')
  const changes = client.watch('key')
  await changes.ready()
  relay.switchTo(members.behind.url)
  await expect.poll(() => readCount).toBeGreaterThan(0)
  relay.switchTo(members.main.url)
  await quorum.put('key', 'new')
  expect((await changes[Symbol.asyncIterator]().next()).value?.value).toBe('new')
})
