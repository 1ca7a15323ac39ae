/**
 * Tests hostile and broken clients: each kind of flood closes its connection, memory stays bounded,
 * and other clients are unaffected.
 */
import type { Socket } from 'node:net'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { memoryRejection } from '../../../src/base/scheduling/memory-budget.js'
import { SharedQuantum } from '../../../src/base/scheduling/shared-quantum.js'
import type { Http2Limits } from '../../../src/net/http2/limits.js'
import { type HelloServer, startHelloServer } from './hello-server.js'
import {
  block,
  data,
  END,
  ERROR,
  FLAG,
  FRAME,
  frame,
  headers,
  PREFACE,
  pseudo,
  RawClient,
  request,
  settings,
  uint32,
} from './raw-client.js'

const OPEN = FLAG.END_HEADERS
const PING = frame(FRAME.PING, 0, 0, '0000000000000000')
let server: HelloServer
let nowMs = 1_000

async function start(limits: Partial<Http2Limits> = {}): Promise<HelloServer> {
  nowMs = 1_000
  server = await startHelloServer({ keepaliveMinTimeMs: 0, ...limits }, () => nowMs)
  return server
}
/** Moves the clock of the server, as its timer would. */
function tick(ms: number): void {
  nowMs += ms
  for (const connection of [...server.connections]) connection.onTick(nowMs)
}
afterEach(async () => {
  await server.close()
  expect(server.errors).toEqual([])
})

const repeat = (count: number, part: (at: number) => Uint8Array): Buffer =>
  Buffer.concat(Array.from({ length: count }, (_, at) => part(at)))

test('slow requests from one read are spread over event-loop iterations, in order', async () => {
  const handledPerIteration = new Set<number>()
  // Each request takes 15 ms.
  server = await startHelloServer({}, () => 15 * (server?.state.requests.length ?? 0))
  const sample = (): void => {
    handledPerIteration.add(server.state.requests.length)
    if (server.state.requests.length < 8) setImmediate(sample)
  }
  sample()
  const client = RawClient.open(server.port)
  const idOf = (at: number) => 2 * at + 1
  client.send(
    repeat(8, (at) => Buffer.concat([headers(idOf(at), OPEN), data(idOf(at), 1, FLAG.END_STREAM)])),
  )
  expect(await client.streamEnd(idOf(7))).toBe('end')
  expect([...handledPerIteration]).toEqual(expect.arrayContaining([4, 6]))
  expect(await client.sync()).toBe(true)
  client.close()
})

test('slow requests of many connections share the time of an event-loop iteration', async () => {
  // Each request takes 15 ms.
  server = await startHelloServer({}, () => 15 * (server?.state.requests.length ?? 0))
  const clients = Array.from({ length: 8 }, () => RawClient.open(server.port))
  await Promise.all(clients.map((client) => client.sync()))
  let [handled, mostPerIteration] = [0, 0]
  const sample = (): void => {
    mostPerIteration = Math.max(mostPerIteration, server.state.requests.length - handled)
    handled = server.state.requests.length
    if (handled < clients.length) setImmediate(sample)
  }
  sample()
  for (const client of clients)
    client.send(Buffer.concat([headers(1, OPEN), data(1, 1, FLAG.END_STREAM)]))
  for (const client of clients) expect(await client.streamEnd(1)).toBe('end')
  // One that is new, and one that has waited.
  expect(mostPerIteration).toBeLessThanOrEqual(2)
  for (const client of clients) client.close()
})

test('once too much input waits, only a connection with a large backlog is closed', async () => {
  const isFull = vi.spyOn(SharedQuantum.prototype, 'isFull', 'get').mockReturnValue(true)
  onTestFinished(() => isFull.mockRestore())
  // Each request takes 15 ms.
  server = await startHelloServer({}, () => 15 * (server?.state.requests.length ?? 0))
  const [modest, greedy] = [RawClient.open(server.port), RawClient.open(server.port)]
  const request = (at: number) =>
    Buffer.concat([headers(2 * at + 1, OPEN), data(2 * at + 1, 1, FLAG.END_STREAM)])
  modest.send(repeat(8, request))
  greedy.send(repeat(500, request))
  const text = memoryRejection('requests')
  expect(await greedy.goAway()).toEqual({ code: ERROR.ENHANCE_YOUR_CALM, text })
  expect(await modest.streamEnd(15)).toBe('end')
  for (const client of [modest, greedy]) client.close()
})

describe('floods', () => {
  const floods: readonly (readonly [string, Partial<Http2Limits>, () => Uint8Array, string])[] = [
    ['pings', { pingsMax: 50 }, () => repeat(51, () => PING), 'too_many_pings'],
    ['settings', { settingsMax: 50 }, () => repeat(51, () => settings()), 'too_many_settings'],
    [
      'DATA without data',
      { emptyFramesMax: 50 },
      () => Buffer.concat([headers(1, OPEN), repeat(51, () => data(1, 0))]),
      'too_many_empty_frames',
    ],
    [
      'priorities',
      { ignoredFramesMax: 50 },
      () => repeat(51, () => frame(FRAME.PRIORITY, 0, 1, '0000000310')),
      'too_many_ignored_frames',
    ],
    [
      'unknown frames',
      { ignoredFramesMax: 50 },
      () => repeat(51, () => frame(77, 0, 0)),
      'too_many_ignored_frames',
    ],
    [
      'window updates',
      { windowUpdatesMax: 50 },
      () => repeat(51, () => frame(FRAME.WINDOW_UPDATE, 0, 0, uint32(1))),
      'too_many_window_updates',
    ],
    [
      'rapid resets',
      { resetsMax: 50 },
      () =>
        repeat(51, (at) =>
          Buffer.concat([
            headers(at * 2 + 1, END, request('/wait')),
            frame(FRAME.RST_STREAM, 0, at * 2 + 1, uint32(8)),
          ]),
        ),
      'too_many_resets',
    ],
    [
      'streams that we must reset',
      { resetsMax: 50 },
      () => repeat(51, (at) => headers(at * 2 + 1, END, block(':method', 'GET'))),
      'too_many_resets',
    ],
    [
      'streams that we must refuse',
      { resetsMax: 50, concurrentStreamsMax: 1 },
      () => repeat(52, (at) => headers(at * 2 + 1, END, request('/wait'))),
      'too_many_resets',
    ],
    [
      'CONTINUATION frames',
      { continuationFramesMax: 50 },
      () =>
        Buffer.concat([headers(1, 0), repeat(51, () => frame(FRAME.CONTINUATION, 0, 1, '8282'))]),
      'a header block is too large',
    ],
    [
      'bytes in CONTINUATION frames',
      { headerBlockBytesMax: 20_000 },
      () =>
        Buffer.concat([
          headers(1, 0),
          repeat(2, () => frame(FRAME.CONTINUATION, 0, 1, Buffer.alloc(15_000, 0x82))),
        ]),
      'a header block is too large',
    ],
  ]

  test.each(floods)('%s close only their own connection', async (_kind, limits, bytes, text) => {
    await start(limits)
    const other = RawClient.open(server.port)
    const client = RawClient.open(server.port)
    client.send(bytes())
    expect(await client.goAway()).toEqual({ code: ERROR.ENHANCE_YOUR_CALM, text })
    const [limit, allowed] = Object.entries(limits)[0] ?? []
    const remoteAddress = expect.stringMatching(/^127\.0\.0\.1:\d+$/)
    expect(server.limitEnds).toEqual([{ remoteAddress, limit, allowed, count: expect.any(Number) }])
    expect(server.limitEnds[0]?.count).toBeGreaterThan(Number(allowed))
    await client.until(() => false)
    other.send(headers(1))
    expect(await other.streamEnd(1)).toBe('end')
    other.close()
  })

  test('the same number of pings over a longer time is not a flood', async () => {
    await start({ pingsMax: 50 })
    const client = RawClient.open(server.port)
    for (let round = 0; round < 4; round++) {
      client.send(repeat(40, () => PING))
      expect(await client.sync()).toBe(true)
      nowMs += 10_000
    }
    client.close()
  })

  test('window updates for DATA that we sent are not a flood', async () => {
    await start({ windowUpdatesMax: 5 })
    const client = RawClient.open(server.port, [4, 1])
    client.send(headers(1, END, request('/size/60')))
    for (let at = 0; at < 59; at++) {
      client.send(frame(FRAME.WINDOW_UPDATE, 0, 1, uint32(1)))
      await client.sync()
    }
    expect(client.bodyBytes(1)).toBe(60)
    client.close()
  })
})

/** Frames that ordinary clients send in response to ours, or at the end of successful calls. */
describe('reactions to our own traffic are not a flood', () => {
  const isWhole = async (client: RawClient): Promise<void> => {
    expect(await client.sync()).toBe(true)
    expect(server.limitEnds).toEqual([])
    client.close()
  }

  test("a ping for each DATA frame, as in grpc-go's bandwidth estimation", async () => {
    await start({ pingsMax: 5 })
    const client = RawClient.open(server.port)
    client.send(repeat(200, (at) => Buffer.concat([headers(at * 2 + 1), PING])))
    await isWhole(client)
  })

  test('pings beyond the earned credit are a flood again', async () => {
    await start({ pingsMax: 5 })
    const client = RawClient.open(server.port)
    client.send(
      headers(1),
      repeat(10, () => PING),
    )
    expect((await client.goAway())?.text).toBe('too_many_pings')
  })

  test('resets of calls that had a response, such as lease keep-alives', async () => {
    await start({ resetsMax: 5 })
    const client = RawClient.open(server.port)
    for (let at = 0; at < 50; at++) client.send(headers(at * 2 + 1, END, request('/events')))
    await client.sync()
    client.send(repeat(50, (at) => frame(FRAME.RST_STREAM, 0, at * 2 + 1, uint32(8))))
    await client.sync()
    expect(server.state.resets).toBe(50)
    await isWhole(client)
  })

  test('resets of calls that waited long for a response', async () => {
    await start({ resetsMax: 5 })
    const client = RawClient.open(server.port)
    for (let at = 0; at < 50; at++) client.send(headers(at * 2 + 1, END, request('/wait')))
    await client.sync()
    tick(1_000)
    tick(1_000)
    client.send(repeat(50, (at) => frame(FRAME.RST_STREAM, 0, at * 2 + 1, uint32(8))))
    await isWhole(client)
  })

  test('resets that cross our responses, and one early reset per response', async () => {
    await start({ resetsMax: 5, ignoredFramesMax: 5 })
    const client = RawClient.open(server.port)
    const reset = (id: number): Buffer => frame(FRAME.RST_STREAM, 0, id, uint32(8))
    client.send(repeat(50, (at) => Buffer.concat([headers(at * 2 + 1), reset(at * 2 + 1)])))
    client.send(
      repeat(50, (at) => {
        const id = at * 2 + 101
        return Buffer.concat([headers(id, END, request('/wait')), reset(id)])
      }),
    )
    await isWhole(client)
  })

  test('an empty DATA frame after each body chunk', async () => {
    await start({ emptyFramesMax: 5 })
    const client = RawClient.open(server.port)
    client.send(
      headers(1, OPEN),
      repeat(50, () => Buffer.concat([data(1, 5), data(1, 0)])),
    )
    await isWhole(client)
  })

  test('priorities and a larger window for each new request', async () => {
    await start({ ignoredFramesMax: 5, windowUpdatesMax: 5 })
    const client = RawClient.open(server.port)
    client.send(
      repeat(50, (at) => {
        const id = at * 2 + 1
        const priority = frame(FRAME.PRIORITY, 0, id, '0000000010')
        const update = frame(FRAME.WINDOW_UPDATE, 0, id, uint32(65_535))
        return Buffer.concat([priority, headers(id, END, request('/wait')), update])
      }),
    )
    await isWhole(client)
  })
})

test('late DATA for any number of streams that we reset is ignored', async () => {
  await start({ resetsMax: 5 })
  const client = RawClient.open(server.port)
  const ids = Array.from({ length: 200 }, (_, at) => at * 2 + 1)
  client.send(...ids.map((id) => headers(id, OPEN)))
  await client.sync()
  for (const stream of server.state.streams) stream.reset(ERROR.NO_ERROR)
  for (const id of ids) client.send(data(id, 100), data(id, 100, FLAG.END_STREAM))
  expect(await client.sync()).toBe(true)
  expect(server.limitEnds).toEqual([])
  client.close()
})

describe('header limits', () => {
  test('an oversized header list gets 431, and the connection stays open', async () => {
    await start({ headerListBytesMax: 2_000 })
    const client = RawClient.open(server.port)
    client.send(headers(1, END, request('/', 'x-large', 'y'.repeat(2_000))), headers(3))
    expect(await client.streamEnd(1)).toBe('end')
    expect(client.field(1, ':status')).toBe('431')
    expect(await client.streamEnd(3)).toBe('end')
    expect(client.field(3, ':status')).toBe('200')
    client.close()
  })

  test('too many header fields get 431', async () => {
    await start({ headerCountMax: 20 })
    const client = RawClient.open(server.port)
    client.send(headers(1, END, block(...pseudo(), ...Array(40).fill('a'))))
    expect(await client.streamEnd(1)).toBe('end')
    expect(client.field(1, ':status')).toBe('431')
    client.close()
  })

  test('thousands of references to one table entry get 431', async () => {
    await start()
    const client = RawClient.open(server.port)
    const entry = Buffer.concat([Buffer.from('4001617fa11e', 'hex'), Buffer.alloc(4000, 'v')])
    client.send(headers(1, END, Buffer.concat([request(), entry, Buffer.alloc(12_000, 0xbe)])))
    expect(await client.streamEnd(1)).toBe('end')
    expect(client.field(1, ':status')).toBe('431')
    client.close()
  })
})

describe('time limits', () => {
  test('a client that does not complete the preface is disconnected', async () => {
    await start()
    const client = new RawClient(server.port)
    client.send(PREFACE.subarray(0, 10))
    while (server.connections.size === 0) await new Promise((resolve) => setTimeout(resolve, 1))
    tick(9_000)
    tick(2_000)
    expect((await client.goAway())?.text).toBe('too_slow')
  })

  test.each([
    ['a frame that is never finished', () => data(1, 100).subarray(0, 50)],
    ['a header block that is never finished', () => headers(1, 0)],
  ])('%s times out', async (_kind, bytes) => {
    await start()
    const client = RawClient.open(server.port)
    await client.sync()
    const bytesRead = () => ([...server.connections][0]?.socket as Socket).bytesRead
    const before = bytesRead()
    client.send(bytes())
    await expect.poll(bytesRead).toBeGreaterThanOrEqual(before + bytes().length)
    tick(1_000)
    tick(9_000)
    expect(client.isClosed).toBe(false)
    tick(2_000)
    expect((await client.goAway())?.text).toBe('too_slow')
  })

  test('an idle connection is closed gracefully after the idle timeout', async () => {
    await start({ idleTimeoutMs: 60_000 })
    const client = RawClient.open(server.port)
    client.send(headers(1, END, request('/wait')))
    await client.sync()
    tick(61_000)
    client.send(frame(FRAME.RST_STREAM, 0, 1, uint32(8)))
    await client.sync()
    expect(client.frames.some((each) => each.type === FRAME.GOAWAY)).toBe(false)
    tick(61_000)
    expect((await client.goAway())?.code).toBe(ERROR.NO_ERROR)
    client.close()
  })

  test('a drain completes even if the client never acknowledges its ping', async () => {
    await start()
    const client = RawClient.open(server.port)
    await client.sync()
    for (const connection of server.connections) connection.drain()
    await client.goAway()
    tick(4_000)
    expect(server.connections.size).toBe(1)
    tick(2_000)
    await client.until(() => false)
    expect(client.frames.filter((each) => each.type === FRAME.GOAWAY)).toHaveLength(2)
  })

  test('a silent client is pinged, and disconnected if it does not respond', async () => {
    await start({ keepaliveIntervalMs: 7_000, keepaliveTimeoutMs: 3_000 })
    const client = RawClient.open(server.port)
    await client.sync()
    tick(8_000)
    const ping = await client.until((each) => each.type === FRAME.PING && each.flags === 0)
    client.send(frame(FRAME.PING, FLAG.ACK, 0, ping?.payload))
    await client.sync()
    tick(4_000)
    expect(await client.sync()).toBe(true)
    tick(8_000)
    tick(4_000)
    await client.until(() => false)
    expect(client.isClosed).toBe(true)
  })

  test('a complete response that is never read is reset', async () => {
    await start({ stallTimeoutMs: 30_000 })
    const client = RawClient.open(server.port, [4, 0])
    client.send(headers(1))
    await client.sync()
    tick(1_000)
    tick(29_000)
    expect(server.state.resets).toBe(0)
    tick(2_000)
    expect(await client.streamEnd(1)).toBe(ERROR.CANCEL)
    expect(server.state.resets).toBe(1)
    client.close()
  })
})

describe('keep-alive pings', () => {
  const pingTwice = async (client: RawClient, gapMs: number, count: number): Promise<void> => {
    for (let at = 0; at < count; at++) {
      // The acknowledgement shows that the ping arrived before the clock moves; an excess ping gets
      // none.
      await client.sync()
      nowMs += gapMs
    }
  }

  test('without open streams, more than two in two hours are rejected', async () => {
    await start({ keepaliveMinTimeMs: 5_000 })
    const client = RawClient.open(server.port)
    await pingTwice(client, 60_000, 4)
    expect(await client.goAway()).toEqual({
      code: ERROR.ENHANCE_YOUR_CALM,
      text: 'too_many_pings',
    })
  })

  test('with an open stream, are allowed at the minimum interval', async () => {
    await start({ keepaliveMinTimeMs: 5_000 })
    const client = RawClient.open(server.port)
    client.send(headers(1, END, request('/wait')))
    await pingTwice(client, 5_000, 10)
    expect(client.frames.some((each) => each.type === FRAME.GOAWAY)).toBe(false)
    await pingTwice(client, 1_000, 5)
    expect((await client.goAway())?.text).toBe('too_many_pings')
  })

  test('are not counted if a response was sent between them', async () => {
    await start({ keepaliveMinTimeMs: 5_000 })
    const client = RawClient.open(server.port)
    for (let at = 0; at < 10; at++) {
      client.send(headers(at * 2 + 1))
      await client.streamEnd(at * 2 + 1)
      await pingTwice(client, 10, 1)
    }
    expect(client.frames.some((each) => each.type === FRAME.GOAWAY)).toBe(false)
    client.close()
  })
})

describe('slow readers', () => {
  test('new requests are refused while too much output waits for flow control', async () => {
    await start({ queuedBytesMax: 1_000_000 })
    const client = RawClient.open(server.port, [4, 0])
    for (let at = 0; at < 10; at++) client.send(headers(at * 2 + 1, END, request('/big')))
    expect(await client.streamEnd(13)).toBe(ERROR.REFUSED_STREAM)
    expect(client.frames.filter((each) => each.type === FRAME.RST_STREAM)).not.toHaveLength(10)
    client.close()
  })

  test('a client that reads nothing is paused, and eventually disconnected', async () => {
    await start({ stallTimeoutMs: 30_000, queuedBytesMax: 1_000_000, pingsMax: 1e9 })
    const client = RawClient.open(server.port, [4, 0x7fff_ffff])
    client.send(frame(FRAME.WINDOW_UPDATE, 0, 0, uint32(0x7000_0000)))
    await client.sync()
    client.socket.pause()
    const [connection] = server.connections
    let sent = 0
    // Reading also pauses briefly for fairness, so wait until it stays paused.
    for (let stoppedFor = 0; sent < 5_000 && stoppedFor < 20; stoppedFor++) {
      if (connection?.socket.isPaused() === false) {
        client.send(headers(sent++ * 2 + 1, END, request('/big')))
        stoppedFor = 0
      }
      await new Promise((resolve) => setTimeout(resolve, 1))
    }
    expect(connection?.socket.isPaused()).toBe(true)
    const seen = server.state.requests.length
    expect(connection?.socket.writableLength).toBeLessThan(1_000_000)
    for (let at = 0; at < 20; at++) client.send(headers((sent + at) * 2 + 1))
    await new Promise((resolve) => setTimeout(resolve, 50))
    expect(server.state.requests.length).toBe(seen)
    tick(1_000)
    tick(31_000)
    expect(server.connections.size).toBe(0)
    client.close()
  })

  test('a request is read while a large response is queued', async () => {
    await start()
    const client = RawClient.open(server.port, [4, 0x7fff_ffff])
    client.send(frame(FRAME.WINDOW_UPDATE, 0, 0, uint32(0x7000_0000)))
    await client.sync()
    client.socket.pause()
    client.send(headers(1, END, request('/size/32000000')))
    await expect.poll(() => [...server.connections][0]?.socket.writableNeedDrain).toBe(true)
    client.send(headers(3))
    await expect.poll(() => server.state.requests.length).toBe(2)
    client.close()
  })

  test('a ping is read between the writes of a backlog that is over the limit', async () => {
    await start({ queuedBytesMax: 1_000_000 })
    const client = RawClient.open(server.port, [4, 0x7fff_ffff])
    client.send(frame(FRAME.WINDOW_UPDATE, 0, 0, uint32(0x7000_0000)))
    await client.sync()
    client.socket.pause()
    client.send(headers(1, END, request('/size/32000000')))
    const socket = [...server.connections][0]?.socket
    await expect.poll(() => socket?.writableNeedDrain && socket.isPaused()).toBe(true)
    client.socket.resume()
    await client.sync()
    const framesBefore = client.frames.findLastIndex(({ type }) => type === FRAME.PING)
    expect(framesBefore * 16_384).toBeLessThan(24_000_000)
    client.close()
  })

  test('a client that resumes reading gets all responses', async () => {
    await start({ outputBacklogBytesMax: 50_000 })
    const client = RawClient.open(server.port, [4, 0x7fff_ffff])
    client.send(frame(FRAME.WINDOW_UPDATE, 0, 0, uint32(0x7000_0000)))
    await client.sync()
    client.socket.pause()
    const ids = Array.from({ length: 100 }, (_, at) => at * 2 + 1)
    for (const id of ids) client.send(headers(id, END, request('/big')))
    await new Promise((resolve) => setTimeout(resolve, 100))
    client.socket.resume()
    for (const id of ids) expect(await client.streamEnd(id)).toBe('end')
    expect(ids.every((id) => client.bodyBytes(id) === 200_000)).toBe(true)
    client.close()
  })
})
