// Goal: requests keep their bytes although their sockets share one read buffer. Method: concurrent
// requests of many sizes, which the handler holds until later reads have reused the buffer.
import { promisify } from 'node:util'
import { type Client, credentials } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { FRAME_BYTES_MAX } from '../../../src/net/http2/protocol.js'
import { CERTIFICATE, KEY } from '../peer/tls-fixture.js'
import { echoClient, startEchoServer } from './echo-service.js'

const SIZES = [
  ...[1, 300, 100_000, 300_000],
  // One of these fills a frame exactly.
  ...Array.from({ length: 30 }, (_, less) => FRAME_BYTES_MAX - less),
]

test.each(['plaintext', 'TLS'])('requests over %s are echoed intact', async (kind) => {
  const isTls = kind === 'TLS'
  const server = await startEchoServer({}, isTls ? { cert: CERTIFICATE, key: KEY } : undefined)
  const channel = isTls
    ? credentials.createSsl(null, null, null, { rejectUnauthorized: false })
    : undefined
  const options = { 'grpc.use_local_subchannel_pool': 1, 'grpc.ssl_target_name_override': 'server' }
  const clients = [0, 1].map(() => echoClient(server.port, options, channel))
  onTestFinished(async () => {
    for (const client of clients) client.close()
    await server.close()
  })
  let fill = 0
  const echo = async (client: Client, size: number): Promise<boolean> => {
    const blob = Buffer.alloc(size, `request ${fill++}`)
    const echoed = await promisify(Reflect.get(client, 'Unary')).call(client, {
      text: 'later',
      count: 20,
      blob,
    })
    return blob.equals(echoed.blob)
  }
  // A large request moves its connection to the shared buffer.
  for (const client of clients) expect(await echo(client, 100_000)).toBe(true)
  let dataEvents = 0
  for (const socket of server.sockets) socket.on('data', () => dataEvents++)
  const results = clients.flatMap((client) => SIZES.map((size) => echo(client, size)))
  expect(await Promise.all(results)).not.toContain(false)
  expect(dataEvents).toBe(0)
})
