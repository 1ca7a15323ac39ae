// Goal: only a server that stops responding is avoided, and only until it responds again. Method:
// the state machine on a fake clock, and a client with two relays to one member, of which one hangs.
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { connect } from '../../../src/client/simple-client.js'
import { Liveness } from '../../../src/client/transport/liveness.js'
import { startTcpRelay } from '../tcp-relay.js'
import { CALL_TIMEOUT_MS, startMember } from '../test-member.js'

afterEach(() => vi.useRealTimers())

function afterRequest(streamCount: number) {
  vi.useFakeTimers()
  const [probe, onChange, onExpired] = [vi.fn(), vi.fn(), vi.fn()]
  const liveness = new Liveness({
    session: { streamCount, probe },
    connectMs: 0,
    onChange,
    onExpired,
  })
  liveness.onRequest()
  return { liveness, probe, onChange, onExpired }
}

test('a slow call does not count against a server that acknowledges probes', () => {
  const { liveness, probe, onChange } = afterRequest(1)
  probe.mockImplementation(() => setTimeout(() => liveness.onData(), 300))
  vi.advanceTimersByTime(60_000)
  expect(onChange).not.toHaveBeenCalled()
  expect(probe).toHaveBeenCalledTimes(12)
})

test('a server is silent even if the call was cancelled, until it sends data', () => {
  const { liveness } = afterRequest(0)
  vi.advanceTimersByTime(1500)
  expect(liveness.isSilent).toBe(true)
  liveness.onData()
  expect([liveness.isSilent, vi.getTimerCount()]).toEqual([false, 0])
})

test('a session that stays silent is replaced', () => {
  const { onExpired } = afterRequest(1)
  vi.advanceTimersByTime(60_000)
  expect(onExpired).toHaveBeenCalledOnce()
})

function overLink(connectMs: number, roundTripMs: number) {
  vi.useFakeTimers()
  const link = { roundTripMs, silences: 0 }
  const probe = (onAck: () => void): void =>
    void setTimeout(() => {
      onAck()
      liveness.onData()
    }, link.roundTripMs)
  const onChange = (): void => {
    if (liveness.isSilent) link.silences += 1
  }
  const session = { streamCount: 1, probe }
  const liveness: Liveness = new Liveness({ session, connectMs, onChange, onExpired: vi.fn() })
  liveness.onRequest()
  return { link, liveness }
}

test.each([
  ['is slow from the start is never silent', 1600, 1600, 0],
  ['becomes slow is silent once', 1, 5000, 1],
])('a link that %s', (_title, connectMs, roundTripMs, silences) => {
  const { link } = overLink(connectMs, roundTripMs)
  vi.advanceTimersByTime(120_000)
  expect(link.silences).toBe(silences)
})

test('a pause of the server does not delay the detection of the next one', () => {
  const { link, liveness } = overLink(1, 5000)
  vi.advanceTimersByTime(5000)
  link.roundTripMs = 1
  vi.advanceTimersByTime(500)
  link.roundTripMs = 5000
  liveness.onRequest()
  vi.advanceTimersByTime(1500)
  expect(link.silences).toBe(2)
})

test('reads and watches leave a frozen endpoint, and a write is not repeated', async () => {
  const member = await startMember()
  const relay = await startTcpRelay(member.url)
  const settings = { endpoints: relay.url, timeoutMs: CALL_TIMEOUT_MS, keepAliveTimeMs: 0 }
  const [client, alone] = [connect(settings), connect(settings)]
  onTestFinished(async () => {
    await Promise.all([client.close(), alone.close(), relay.stop()])
    await member.stop()
  })
  const map = await alone.liveMap('later')
  await client.get('a')
  relay.setHung(true)
  const changes = client.watch('later')
  const [writing, reading] = [client.put('once', ''), client.get('a')]
  await new Promise(setImmediate)
  client.rpc.setEndpoints([relay.url, member.url])
  await Promise.all([client.get('a'), reading, changes.ready()])
  for (let count = 0; count < 4; count++) await client.put('later', `${count}`)
  await expect.poll(() => map.isCurrent).toBe(false)
  relay.setHung(false)
  await writing
  expect((await client.get('once'))?.version).toBe(1)
  await expect.poll(() => [map.isCurrent, map.get('later')]).toEqual([true, '3'])
})
