// Goal: the flags for client connections take effect on the wire. Method: Node's HTTP/2 client or a
// silent socket, and a member with short intervals.
import { type ClientHttp2Session, connect } from 'node:http2'
import { connect as dial } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { startWith } from './running.js'

async function session(url: string): Promise<ClientHttp2Session> {
  const opened = connect(url)
  opened.on('error', () => undefined)
  onTestFinished(() => opened.destroy())
  await new Promise((done) => opened.once('remoteSettings', done))
  return opened
}

test('--max-concurrent-streams is announced in SETTINGS', async () => {
  const { url } = await startWith(['--max-concurrent-streams=7'])
  expect((await session(url)).remoteSettings.maxConcurrentStreams).toBe(7)
})

test('--grpc-keepalive-interval and --grpc-keepalive-timeout ping and close a silent connection', async () => {
  const { server } = await startWith([
    ...['--grpc-keepalive-interval=1s', '--grpc-keepalive-timeout=200ms'],
  ])
  const [host, port] = (server.clientAddresses[0] ?? '').split(':')
  const socket = dial(Number(port), host)
  onTestFinished(() => void socket.destroy())
  const startedMs = performance.now()
  const frames: Buffer[] = []
  socket.on('data', (bytes) => frames.push(bytes))
  // Send the preface and empty settings, and then ignore all pings.
  socket.write(Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1'))
  await new Promise((done) => socket.once('close', done))
  const tookMs = performance.now() - startedMs
  expect(tookMs).toBeGreaterThan(1100)
  expect(tookMs).toBeLessThan(10_000)
  const ping = Buffer.from([0, 0, 8, 6, 0, 0, 0, 0, 0])
  expect(Buffer.concat(frames).includes(ping)).toBe(true)
})

test.each([
  ['--grpc-keepalive-min-time=1h', true],
  ['--grpc-keepalive-min-time=0s', false],
])('%s', async (flag, isSentAway) => {
  const { url } = await startWith([flag])
  const client = await session(url)
  let wasSentAway = false
  client.on('goaway', () => {
    wasSentAway = true
  })
  for (let count = 0; count < 8 && !client.destroyed && !wasSentAway; count++) {
    await new Promise<void>((done) => {
      client.once('close', done)
      if (!client.ping(() => done())) done()
    }).catch(() => undefined)
  }
  expect(wasSentAway).toBe(isSentAway)
})

test('--socket-reuse-address lets a port be reused at once', async () => {
  const first = await startWith(['--socket-reuse-address'])
  await fetch(`${first.url}/version`)
  await first.server.stop()
  const second = await startWith(['--socket-reuse-address', `--listen-client-urls=${first.url}`])
  expect(second.url).toBe(first.url)
})

const canReusePort = Number(process.versions.node.split('.')[0]) > 22

test.runIf(canReusePort)('--socket-reuse-port lets two members share a port', async () => {
  const first = await startWith(['--socket-reuse-port'])
  const second = await startWith(['--socket-reuse-port', `--listen-client-urls=${first.url}`])
  expect(second.url).toBe(first.url)
})
