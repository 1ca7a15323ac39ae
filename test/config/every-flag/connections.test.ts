// Goal: the flags for client connections take effect on the wire. Method: Node's HTTP/2 client or a
// silent socket, and a member with short intervals.

import { once } from 'node:events'
import { type ClientHttp2Session, connect } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { dial as dialPeer } from '../../../src/net/peer/http/dial.js'
import { configWith } from './from-flags.js'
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

test('--experimental-set-member-localaddr connects to peers from the advertised address', async () => {
  const { url } = await startWith([])
  // The flag ignores loopback addresses. This one is reserved for documentation, so binding to it fails.
  const advertised = '--initial-advertise-peer-urls=http://192.0.2.1:2380'
  const connectWith = async (flag: string): Promise<void> => {
    const localAddress = configWith(advertised, flag).peerLocalAddress
    const socket = dialPeer(new URL(url), { dialTimeoutMs: 60_000, localAddress })
    await once(socket, 'connect').finally(() => socket.destroy())
  }
  await connectWith('--experimental-set-member-localaddr=false')
  await expect(connectWith('--experimental-set-member-localaddr')).rejects.toThrow('192.0.2.1')
})
