// Goal: grpc-go's bandwidth probes are deferred with small responses, and acknowledged at once with
// large ones. Method: a raw client, and a server with manual ticks.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { PROBE_PING, PROBED_BYTES_MIN } from '../../../../src/net/http2/server/bandwidth-probe.js'
import { type HelloServer, startHelloServer } from '../hello-server.js'
import { END, FRAME, type Frame, frame, headers, RawClient, request } from '../raw-client.js'

const PROBE = frame(FRAME.PING, 0, 0, Buffer.from(PROBE_PING).toString('hex'))
let server: HelloServer
let client: RawClient

beforeEach(async () => {
  server = await startHelloServer({ keepaliveMinTimeMs: 0 })
  client = RawClient.open(server.port)
})
afterEach(async () => {
  client.close()
  await server.close()
  expect(server.errors).toEqual([])
})

/** Counts after another ping, which is acknowledged at once. */
async function answerCount(): Promise<number> {
  expect(await client.sync()).toBe(true)
  const isAnswer = ({ type, payload }: Frame) => type === FRAME.PING && payload.equals(PROBE_PING)
  return client.frames.filter(isAnswer).length
}

async function ask(id: number, bytes: number): Promise<void> {
  client.send(headers(id, END, request(`/size/${bytes}`)))
  expect(await client.streamEnd(id)).toBe('end')
}

test('with small responses, the acknowledgement waits for a tick', async () => {
  await ask(1, 100)
  client.send(PROBE)
  await ask(3, 100)
  expect(await answerCount()).toBe(0)
  for (const _ of [1, 2])
    for (const connection of server.connections) connection.onTick(performance.now())
  expect(await answerCount()).toBe(1)
})

test('a large response flushes the acknowledgement, and the next probe is acknowledged at once', async () => {
  client.send(PROBE)
  await ask(1, PROBED_BYTES_MIN)
  expect(await answerCount()).toBe(1)
  client.send(PROBE)
  expect(await answerCount()).toBe(2)
  client.send(PROBE)
  expect(await answerCount()).toBe(2)
})

test('a new probe flushes the acknowledgement of the previous one', async () => {
  client.send(PROBE, PROBE, PROBE)
  expect(await answerCount()).toBe(2)
})
