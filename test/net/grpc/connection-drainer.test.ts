// Goal: while draining is active, clients that need a quorum are moved, and every client is still served after a bounded time.
// Method: drainers on in-memory sockets with a fake clock, and a real server with raw frames.
import { PassThrough } from 'node:stream'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import {
  ConnectionDrainer,
  HOLD_MS_MAX,
  HOLD_MS_MIN,
  NEW_CLIENT_HOLD_MS,
  PINNED_TICKS,
  QUEUED_CALLS_MS,
  type RequestNeed,
  SILENT_DRAINS_MAX,
} from '../../../src/net/grpc/connection-drainer.js'
import {
  DRAINS_MAX,
  DRAINS_PERIOD_MS,
  DrainState,
  RECONNECT_MS,
} from '../../../src/net/grpc/drain-state.js'
import type { RequestHeaders } from '../../../src/net/grpc/request-headers.js'
import { block, FLAG, FRAME, frame, headers, pseudo, RawClient } from '../http2/raw-client.js'
import { startEchoServer } from './echo-service.js'

describe('a connection', () => {
  let state: DrainState
  beforeEach(() => {
    vi.useFakeTimers()
    vi.spyOn(Math, 'random').mockReturnValue(0)
    state = new DrainState(undefined, () => Date.now() | 0)
  })
  afterEach(() => {
    vi.useRealTimers()
    vi.restoreAllMocks()
  })

  function connect(remoteAddress = '192.0.2.1', agent = 'grpc-go/1.82.1') {
    const fields: readonly string[] = ['user-agent', agent]
    const socket = Object.assign(new PassThrough(), { remoteAddress })
    let need: RequestNeed
    const drain = vi.fn()
    const hasOpenStream = vi.fn(() => need !== undefined)
    const connection = { drain, hasOpenStream }
    const drainer = new ConnectionDrainer({ state, needOf: () => need }, socket, connection)
    return {
      drainer,
      hasOpenStream,
      isHeld: () => socket.writableCorked > 0,
      isDrained: () => drain.mock.calls.length > 0,
      /** Waits for the preface, sends requests, and returns for how long it was held. */
      open(...needs: readonly RequestNeed[]): number {
        const startedMs = Date.now()
        while (this.isHeld()) vi.advanceTimersByTime(1)
        const heldMs = Date.now() - startedMs
        drainer.onSettingsAcknowledged()
        this.send(...needs)
        return heldMs
      },
      send(...needs: readonly RequestNeed[]): void {
        for (need of needs) {
          drainer.onStream()
          drainer.onRequest({ fields } as RequestHeaders, new Uint8Array(0), 0, 0)
        }
        vi.advanceTimersByTime(QUEUED_CALLS_MS + 1)
      },
    }
  }

  test.each<[readonly RequestNeed[], boolean]>([
    [['quorum'], true],
    [['quorum', undefined], true],
    [['quorum', 'local', 'quorum'], false],
    [[undefined], false],
    [[], false],
  ])('with the requests %j is drained: %s', (needs, isDrained) => {
    const old = connect()
    expect([old.open(...needs), old.isDrained()]).toEqual([0, false])
    state.isActive = true
    old.drainer.update()
    const fresh = connect('192.0.2.2')
    expect(fresh.open(...needs)).toBe(NEW_CLIENT_HOLD_MS)
    expect([old.isDrained(), fresh.isDrained()]).toEqual([isDrained, isDrained])
  })

  test('is held for longer while its client is silent, and stays once it sends a local call', () => {
    state.isActive = true
    connect().open('quorum')
    const rounds: RequestNeed[][] = [[], [], [], ['quorum'], ['quorum', 'local']]
    expect(rounds.map((needs) => connect().open(...needs))).toEqual([
      HOLD_MS_MIN,
      2 * HOLD_MS_MIN,
      HOLD_MS_MAX,
      HOLD_MS_MAX,
      HOLD_MS_MIN,
    ])
    expect(state.drainedCount).toBe(5)
  })

  test('of a silent client is drained a limited number of times, and again at its next call', () => {
    state.isActive = true
    let client = connect()
    for (const calls of [1, 2]) {
      client.open('quorum')
      for (let round = 0; round < 2 * SILENT_DRAINS_MAX && client.isDrained(); round++) {
        client = connect()
        client.open()
      }
      expect(state.drainedCount).toBe(calls * SILENT_DRAINS_MAX)
    }
  })

  test.each<[string, RequestNeed, boolean, boolean]>([
    ['grpc-go/1.82.1', 'long-lived', true, true],
    ['grpc-java-netty/1.70.0', 'long-lived', false, true],
    ['grpc-python/1.51.1 grpc-c/29.0.0 (linux; chttp2)', 'long-lived', false, true],
    ['etcd-client-node', 'long-lived', false, true],
    ['mint/1.6.2', 'long-lived', false, false],
    ['', 'quorum', false, false],
    ['grpc-node-js/1.14.7', 'quorum', false, true],
    ['grpc-node-js/1.14.7', 'quorum', true, false],
    ['app grpc-node-js/1.14.7', 'long-lived', false, false],
  ])('of %s with a %s call (pings: %s) is drained: %s', (agent, need, pings, isDrained) => {
    const client = connect('192.0.2.1', agent)
    client.open(need)
    if (pings) client.drainer.onPing()
    state.isActive = true
    client.drainer.update()
    expect(client.isDrained()).toBe(isDrained)
  })

  test('of an unknown library is drained once its streams have ended', () => {
    state.isActive = true
    const client = connect('192.0.2.1', 'mint/1.6.2')
    client.open('long-lived')
    client.drainer.onTick()
    expect(client.isDrained()).toBe(false)
    client.hasOpenStream.mockReturnValue(false)
    client.drainer.onTick()
    expect(client.isDrained()).toBe(true)
  })

  test('of an operator is not held like the drained client on the same host', () => {
    state.isActive = true
    connect().open('quorum')
    const [drained, operator] = [connect(), connect()]
    expect([operator.open('local'), drained.isHeld()]).toEqual([NEW_CLIENT_HOLD_MS, true])
  })

  test('is drained once its last local call is old', () => {
    state.isActive = true
    const client = connect()
    client.open('local', 'quorum')
    for (let tick = 1; tick < PINNED_TICKS; tick++) client.drainer.onTick()
    expect(client.isDrained()).toBe(false)
    client.drainer.onTick()
    expect(client.isDrained()).toBe(true)
  })

  test('is served at once on recovery, and not drained', () => {
    state.isActive = true
    connect().open('quorum')
    const client = connect()
    state.isActive = false
    client.drainer.update()
    expect([client.open('quorum'), client.isDrained()]).toEqual([0, false])
  })

  test('that does not wait for the preface is neither held nor drained', () => {
    state.isActive = true
    const proxy = connect()
    proxy.drainer.onStream()
    expect([proxy.open('quorum'), proxy.isDrained()]).toEqual([0, false])
  })

  test('beyond the limit of all threads is drained later', () => {
    const otherThread = new DrainState(state.memory, () => Date.now() | 0)
    otherThread.isActive = true
    for (let count = 0; count < DRAINS_MAX; count++)
      expect(otherThread.tryAdd('192.0.2.2', 1)).toBe(true)
    const client = connect()
    client.open('quorum')
    expect([client.isDrained(), state.take('192.0.2.2')]).toEqual([false, 1])
    vi.advanceTimersByTime(DRAINS_PERIOD_MS)
    client.drainer.onTick()
    expect(client.isDrained()).toBe(true)
  })

  test('is matched with the newest drain of its host, until that expires', () => {
    for (const streak of [1, 2]) state.tryAdd('192.0.2.1', streak)
    vi.advanceTimersByTime(RECONNECT_MS - 1)
    expect([state.take('192.0.2.2'), state.take('192.0.2.1')]).toEqual([undefined, 2])
    vi.advanceTimersByTime(1)
    expect(state.take('192.0.2.1')).toBeUndefined()
  })
})

test('a call that crosses the first GOAWAY is served', async () => {
  const state = new DrainState()
  const server = await startEchoServer({ draining: { state, needOf: () => 'quorum' } })
  const client = RawClient.open(server.port)
  onTestFinished(() => {
    client.close()
    return server.close()
  })
  const fields = block(...pseudo('/test.Echo/Unary'), 'content-type', 'application/grpc')
  const call = async (id: number) => {
    const body = frame(FRAME.DATA, FLAG.END_STREAM, id, Buffer.alloc(5))
    client.send(headers(id, FLAG.END_HEADERS, fields), body)
    await client.until((each) => each.id === id && (each.flags & FLAG.END_STREAM) !== 0)
    return client.field(id, 'grpc-status')
  }
  await client.until(({ type }) => type === FRAME.SETTINGS)
  client.send(frame(FRAME.SETTINGS, FLAG.ACK, 0))
  expect(await call(1)).toBe('0')

  state.isActive = true
  server.grpc.onDrainStateChange()
  const ping = await client.until(({ type }) => type === FRAME.PING)
  expect(await call(3)).toBe('0')
  client.send(frame(FRAME.PING, FLAG.ACK, 0, ping?.payload))
  await client.until(() => false)
  const goAways = client.frames.filter(({ type }) => type === FRAME.GOAWAY)
  expect(goAways.map(({ payload }) => payload.readUInt32BE(0))).toEqual([2 ** 31 - 1, 3])
})
