// Goal: no aborted request can crash a process. Method: every port of a member and of each proxy
// gets partial requests followed by a close, reset or half-close, while DNS lookups are slow.
// Afterwards all must still serve. The seed is in the title; TEST_SEED overrides it.
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testSeed } from '../../../support/test-seed.mjs'
import { createRandom, pick } from '../../crash/random.js'
import type { CertificateFiles } from '../support/certificates.js'
import { temporaryDirectory } from '../support/cluster.js'
import { MemberProcess } from '../support/member-process.js'
import { OpensslAuthority } from '../support/openssl-authority.js'
import { freePort } from '../support/ports.js'
import { ProxyProcess } from '../support/proxy-process.js'
import { describeWith } from '../support/requirements.js'
import { endRudely, RudeProxy } from '../support/rude-proxy.js'
import { pause, until, untilReady } from '../support/until.js'

const SEED = testSeed()
const CALLS_PER_DOOR = 60
const AT_ONCE = 24
/** Delays between a caller's last byte and its disconnect, ms. */
const PAUSES = [0, 0, 1, 5, 20, 100]

/** A preload script that makes DNS lookups as slow as those of a struggling resolver. */
const SLOW_DNS = `
const dns = require('node:dns').promises
let state = ${SEED}
const nextDelayMs = () => {
  state = (Math.imul(state, 1664525) + 1013904223) >>> 0
  return 100 + (state / 2 ** 32) * 400
}
for (const name of ['lookup', 'lookupService']) {
  const real = dns[name]
  dns[name] = async (...args) => {
    await new Promise((resolve) => setTimeout(resolve, nextDelayMs()))
    return real.apply(dns, args)
  }
}
require('node:module').syncBuiltinESMExports()
`

/** The first bytes of a gRPC client: a call with one message. */
async function grpcCall(path: string, message: Buffer): Promise<Buffer> {
  const chunks: Buffer[] = []
  const server = createServer((socket) => {
    socket.on('error', () => undefined)
    socket.on('data', (chunk) => chunks.push(chunk))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const session = connectHttp2(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  session.on('error', () => undefined)
  const headers = { 'content-type': 'application/grpc', te: 'trailers' }
  const call = session.request({ ':method': 'POST', ':path': path, ...headers })
  call.on('error', () => undefined)
  const head = Buffer.alloc(5)
  head.writeUInt32BE(message.length, 1)
  call.write(Buffer.concat([head, message]))
  await until('the call was sent', () => Buffer.concat(chunks).includes(message))
  session.destroy()
  server.close()
  return Buffer.concat(chunks)
}

interface Door {
  readonly name: string
  readonly port: number
  readonly tls?: ConnectionOptions
  readonly requests: readonly Buffer[]
}

const http = (line: string, ...more: readonly string[]): Buffer =>
  Buffer.from([`${line} HTTP/1.1`, 'Host: 127.0.0.1', ...more, '', 'value=1'].join('\r\n'))
const form = 'Content-Type: application/x-www-form-urlencoded'
const KEYS = [
  http('GET /v2/keys/a?wait=true'),
  http('GET /v2/keys/?recursive=true&quorum=true'),
  http('PUT /v2/keys/a', form, 'Content-Length: 7'),
  http('GET /v2/stats/leader'),
]
const PAGES = [http('GET /metrics'), http('GET /health'), http('GET /version'), http('GET /none')]
const fromPeer = ['X-Server-Version: 3.5.0', 'X-Min-Cluster-Version: 3.0.0', 'X-Server-From: 1']
const PEER = [
  http('GET /raft/stream/message/1', ...fromPeer, 'X-Raft-To: 1'),
  http('GET /raft/stream/msgapp/1', ...fromPeer, 'X-Raft-To: 1'),
  http('POST /raft', ...fromPeer, 'Content-Length: 7'),
  http('POST /raft/snapshot', ...fromPeer, 'Content-Length: 70'),
  http('POST /leases', 'Content-Length: 7'),
  http('GET /members/hashkv', 'Content-Length: 7'),
  http('GET /members'),
]

describeWith(['daemon', 'openssl'], `aborted requests, seed ${SEED}`, () => {
  const directory = temporaryDirectory('rude-callers')
  const proxies: ProxyProcess[] = []
  const doors: Door[] = []
  const networks: RudeProxy[] = []
  const random = createRandom(SEED)
  let member: MemberProcess

  async function place(name: string, says: string, args: (port: number) => string[]) {
    const port = await freePort()
    const proxy = new ProxyProcess({ kind: 'ours', name, directory, args: args(port) })
    proxies.push(proxy)
    await proxy.startUntil(says)
    return port
  }

  beforeAll(async () => {
    const authority = new OpensslAuthority(join(directory, 'ca'))
    const server = authority.issue('server', 'IP:127.0.0.1,DNS:localhost')
    const tlsOf = ({ certFile, keyFile }: CertificateFiles): ConnectionOptions => ({
      cert: readFileSync(certFile),
      key: readFileSync(keyFile),
      rejectUnauthorized: false,
    })
    // Both need a DNS lookup, and the name of one does not match its address.
    const near = tlsOf(authority.issue('near', 'DNS:localhost,DNS:near.invalid'))
    const far = tlsOf(authority.issue('far', 'DNS:far.invalid'))
    writeFileSync(join(directory, 'slow-dns.cjs'), SLOW_DNS)
    const [peer, secure, metrics] = [await freePort(), await freePort(), await freePort()]
    const peerUrl = `https://127.0.0.1:${peer}`
    const files = (side: '' | 'peer-'): string[] => [
      ...[`--${side}cert-file`, server.certFile, `--${side}key-file`, server.keyFile],
      ...[`--${side}trusted-ca-file`, authority.caFile, `--${side}client-cert-auth`],
    ]
    const client = await freePort()
    const clientUrl = `http://127.0.0.1:${client}`
    member = new MemberProcess({
      kind: 'ours',
      name: 'm',
      directory: join(directory, 'm'),
      clientUrl,
      peerUrl,
      flags: [
        ...['--initial-cluster', `m=${peerUrl}`, '--enable-v2', ...files(''), ...files('peer-')],
        ...['--listen-client-urls', `${clientUrl},https://127.0.0.1:${secure}`],
        ...['--listen-metrics-urls', `http://127.0.0.1:${metrics}`],
      ],
      environment: { NODE_OPTIONS: `--require ${join(directory, 'slow-dns.cjs')}` },
    })
    member.start()
    await untilReady('the member serves', async () => (await fetch(`${clientUrl}/health`)).ok)
    const discovery = [await freePort(), await freePort()].map((port) => `http://127.0.0.1:${port}`)
    const [v2, grpcProxy, gateway, service] = await Promise.all([
      place('v2-proxy', 'v2 proxy started listening on client requests', (port) => [
        ...['--name', 'p', '--data-dir', join(directory, 'p'), '--proxy', 'on', ...files('peer-')],
        ...['--listen-client-urls', `http://127.0.0.1:${port}`],
        ...['--initial-cluster', `m=${peerUrl}`],
      ]),
      place('grpc-proxy', 'listening for gRPC proxy client requests', (port) => [
        ...['grpc-proxy', 'start', '--endpoints', `127.0.0.1:${client}`],
        ...['--listen-addr', `127.0.0.1:${port}`],
      ]),
      place('gateway', 'ready to proxy client requests', (port) => [
        ...['gateway', 'start', '--endpoints', `127.0.0.1:${client}`],
        ...['--listen-addr', `127.0.0.1:${port}`],
      ]),
      place('discovery', 'serving discovery', (port) => [
        ...[
          'discovery',
          'serve',
          '--addr',
          `127.0.0.1:${port}`,
          '--data-dir',
          join(directory, 's'),
        ],
        ...['--listen-client-url', discovery[0] ?? '', '--listen-peer-url', discovery[1] ?? ''],
      ]),
    ])
    const grpc = [
      await grpcCall('/etcdserverpb.KV/Range', Buffer.from('0a0161', 'hex')),
      await grpcCall('/etcdserverpb.Watch/Watch', Buffer.from('0a030a0161', 'hex')),
      await grpcCall('/etcdserverpb.KV/Put', Buffer.from('0a0161120162', 'hex')),
      await grpcCall('/etcdserverpb.Lease/LeaseGrant', Buffer.from('0801', 'hex')),
    ]
    const h2 = { ...near, ALPNProtocols: ['h2'] }
    const all = [...KEYS, ...PAGES]
    const tokens = [http('PUT /new?size=3'), http('GET /health'), http('GET /0123456789abcdef')]
    // The socket under TLS belongs to Node, so a relay aborts those connections.
    const rude = async (target: number): Promise<number> => {
      const listen = await freePort()
      const proxy = new RudeProxy({ listen, target }, random)
      networks.push(proxy)
      await proxy.become('cut')
      return listen
    }
    const [rudeSecure, rudePeer] = [await rude(secure), await rude(peer)]
    doors.push(
      { name: 'client, HTTP/1', port: client, requests: all },
      { name: 'client, gRPC', port: client, requests: grpc },
      { name: 'client, HTTP/1 over TLS', port: rudeSecure, requests: all, tls: near },
      { name: 'client, gRPC over TLS', port: rudeSecure, requests: grpc, tls: h2 },
      { name: 'peer', port: rudePeer, requests: PEER, tls: near },
      // Rejected after its DNS lookups, which take longer than most of these connections last.
      { name: 'peer, from elsewhere', port: rudePeer, requests: PEER, tls: far },
      { name: 'peer, from elsewhere again', port: rudePeer, requests: PEER, tls: far },
      { name: 'metrics', port: metrics, requests: PAGES },
      { name: 'v2 proxy', port: v2, requests: all },
      { name: 'gRPC proxy', port: grpcProxy, requests: [...grpc, ...PAGES] },
      { name: 'gateway', port: gateway, requests: [...grpc, ...all] },
      { name: 'discovery', port: service, requests: tokens },
    )
  })
  afterAll(async () => {
    await Promise.all(networks.map((network) => network.become('refuse')))
    await Promise.all([member.kill(), ...proxies.map((proxy) => proxy.stop('SIGKILL'))])
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  })

  async function call({ port, tls, requests }: Door): Promise<void> {
    const request = pick(random, requests)
    const part = request.subarray(0, random(2) === 0 ? request.length : random(request.length))
    const socket =
      tls === undefined
        ? connect({ port, host: '127.0.0.1', allowHalfOpen: true })
        : connectTls({ ...tls, port, host: '127.0.0.1' })
    const closed = new Promise((resolve) => socket.once('close', resolve))
    socket.on('error', () => undefined)
    socket.resume().write(part)
    if (tls === undefined) {
      await pause(pick(random, PAUSES))
      endRudely(socket, random)
    }
    await closed
  }

  test('close only their own connections, and crash no process', async () => {
    const calls = Array.from({ length: CALLS_PER_DOOR }, () => doors).flat()
    const work = async (): Promise<void> => {
      for (let door = calls.pop(); door !== undefined; door = calls.pop()) await call(door)
    }
    await Promise.all(Array.from({ length: AT_ONCE }, work))
    // Lets pending DNS lookups finish.
    await pause(1200)
    for (const one of [member, ...proxies]) {
      expect(one.isRunning, `${one.name}: ${one.log().slice(-2000)}`).toBe(true)
      expect(one.log(), one.name).not.toContain('uncaught exception')
      expect(one.log(), one.name).not.toContain('unhandled error on a broken')
    }
    const pages = doors.filter(({ name, tls }) => tls === undefined && name !== 'client, gRPC')
    for (const { name, port } of pages) {
      const status = async (): Promise<number> =>
        (await fetch(`http://127.0.0.1:${port}/health`)).status
      // After a dial timeout on a busy machine, the v2 proxy skips the member for 5 s.
      await expect.poll(status, { message: name, timeout: 20_000, interval: 250 }).toBe(200)
    }
  })
})
