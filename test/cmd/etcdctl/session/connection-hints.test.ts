// Goal: each connection hint appears for its cause, and for no other. Method: etcdctl fails to reach
// real members and other servers on loopback.
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createServer as createTlsServer } from 'node:tls'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { runEtcdctl } from '../../../../src/cmd/etcdctl/program.js'
import { REFUSING_URL } from '../../../client/refusing-url.js'
import { startMember, type TestMember } from '../../../client/test-member.js'
import { type Issued, issue } from '../../../platform/tls/issuer.js'
import { withEnoughTime } from '../../../support/with-enough-time.js'
import { RecordedConsole } from '../recorded-console.js'

const directory = mkdtempSync(join(tmpdir(), 'etcdctl-hints-'))
const fileOf = (name: string): string => join(directory, name)
const CA = `--cacert=${fileOf('ca.crt')}`
const identity = (name: string): string[] => [
  `--cert=${fileOf(`${name}.crt`)}`,
  `--key=${fileOf(`${name}.key`)}`,
]

const members: TestMember[] = []
const servers: Server[] = []
/** The `host:port` of each server, by its name in the table below. */
const addresses = new Map<string, string>()

function save(name: string, issued: Issued): Issued {
  writeFileSync(fileOf(`${name}.crt`), issued.cert)
  writeFileSync(fileOf(`${name}.key`), issued.key)
  return issued
}

async function listen(name: string, server: Server): Promise<void> {
  servers.push(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  addresses.set(name, `127.0.0.1:${(server.address() as AddressInfo).port}`)
}

async function addMember(name: string, options: Parameters<typeof startMember>[0]): Promise<void> {
  const member = await startMember(options)
  members.push(member)
  addresses.set(name, new URL(member.url).host)
}

beforeAll(async () => {
  const ca = save('ca', await issue('ca', { authority: true }))
  const own = save('member', await issue('member', {}, ca))
  save('expired', await issue('expired', { days: [-2, -1] }, ca))
  save('stranger', await issue('stranger', {}))
  const mutual = {
    listenClientUrls: ['https://127.0.0.1:0'],
    certFile: fileOf('member.crt'),
    keyFile: fileOf('member.key'),
    trustedCaFile: fileOf('ca.crt'),
    clientCertAuth: true,
  }
  await addMember('PLAIN', {})
  await addMember('MUTUAL', mutual)
  await addMember('TLS12', { ...mutual, tlsMaxVersion: 'TLS1.2' })
  const misnamed = {
    OTHERADDRESS: [{ type: 'ip', value: '127.0.0.2' }],
    OTHERNAME: [{ type: 'dns', value: 'etcd.invalid' }],
    NONAMES: [],
  } as const
  for (const [name, names] of Object.entries(misnamed))
    await listen(name, createTlsServer(await issue('localhost', { names }, ca)))
  const closing = createTlsServer({ ...own, ALPNProtocols: ['h2'] }, (socket) =>
    socket
      .on('error', () => undefined)
      .resume()
      .end(),
  )
  await listen('CLOSING', closing)
  await listen('SILENT', createHttp2Server())
  await listen(
    'FROZEN',
    createServer((socket) => socket.on('error', () => undefined).resume()),
  )
  const proxy = createHttpServer().on('connect', (_, socket) =>
    socket.on('error', () => undefined).end('HTTP/1.1 403 Forbidden\r\n\r\n'),
  )
  await listen('PROXY', proxy)
})
afterAll(async () => {
  for (const server of servers) server.close()
  await Promise.all(members.map((member) => member.stop()))
  rmSync(directory, { recursive: true })
})

/** Replaces the names of servers with their addresses. */
const resolved = (text: string): string =>
  text.replace(/\b[A-Z][A-Z\d]+\b/g, (name) => addresses.get(name) ?? name)

/** The line after the error message, without the gRPC error that it may quote. */
async function hintOf(words: readonly string[], isTerminal: boolean): Promise<string | undefined> {
  const console = new RecordedConsole('', isTerminal)
  await runEtcdctl(['get', 'key', ...words.map(resolved)], {
    console,
    environment: { NO_COLOR: '1' },
  })
  return console.stderr
    .split('Error: context deadline exceeded\n')[1]
    ?.replace(/: rpc error.*/, '')
    .trim()
}

const START = 'Start one with `etcd`, or select another with --endpoints.'
const SOCKET = `unix://${fileOf('missing.sock')}`
const needsCertificate = (endpoint: string, alert = 'certificate required'): string =>
  `${endpoint} requires a client certificate that it trusts (${alert}): pass --cert=FILE --key=FILE`
const lastAttempt = (endpoint: string): string => `The last attempt at ${endpoint} failed`
const wrongName = (endpoint: string): string =>
  `The certificate of ${endpoint} is not valid for that endpoint: connect with a name that it ` +
  'lists, or reissue it with a matching subjectAltName.'

type Case = readonly [
  cause: string,
  endpoint: string,
  flags: string[],
  inScript: string,
  inTerminal?: string,
]

const CASES: Case[] = [
  [
    'a closed port',
    REFUSING_URL,
    [],
    `No member listens at ${REFUSING_URL} (connection refused). ${START}`,
  ],
  // A member of this server explains the mistake itself.
  [
    'plaintext to a TLS port',
    'CLOSING',
    [],
    'CLOSING closed the plaintext connection. Check that it is a client port (2379), not a peer port (2380). If it uses TLS, use https: --endpoints=https://CLOSING --cacert=FILE',
  ],
  [
    'TLS to a plaintext port',
    'https://PLAIN',
    [],
    'https://PLAIN does not use TLS, use http: --endpoints=http://PLAIN',
  ],
  [
    'an unknown CA',
    'https://MUTUAL',
    [],
    'The certificate of https://MUTUAL is signed by an unknown CA: pass --cacert=FILE',
  ],
  [
    'a certificate for another address',
    'https://OTHERADDRESS',
    [CA],
    wrongName('https://OTHERADDRESS'),
  ],
  ['a certificate for a host name', 'https://OTHERNAME', [CA], wrongName('https://OTHERNAME')],
  ['a certificate without names', 'https://NONAMES', [CA], wrongName('https://NONAMES')],
  ['no client certificate', 'https://MUTUAL', [CA], needsCertificate('https://MUTUAL')],
  ['no client certificate and no scheme', 'MUTUAL', [CA], needsCertificate('MUTUAL')],
  [
    'no client certificate with TLS 1.2',
    'https://TLS12',
    [CA],
    '',
    'The TLS handshake with https://TLS12 failed: "transport: authentication handshake failed: remote error: tls: handshake failure"',
  ],
  [
    'an untrusted client certificate',
    'https://MUTUAL',
    [CA, ...identity('stranger')],
    needsCertificate('https://MUTUAL', 'unknown certificate authority'),
  ],
  [
    'an untrusted client certificate with TLS 1.2',
    'https://TLS12',
    [CA, ...identity('stranger')],
    needsCertificate('https://TLS12', 'unknown certificate authority'),
  ],
  [
    'an expired client certificate',
    'https://MUTUAL',
    [CA, ...identity('expired')],
    needsCertificate('https://MUTUAL', 'expired certificate'),
  ],
  ['a TLS server that disconnects', 'https://CLOSING', [CA], '', lastAttempt('https://CLOSING')],
  ['the same without a scheme', 'CLOSING', [CA], '', lastAttempt('CLOSING')],
  ['a server that sends nothing', 'FROZEN', ['--user=a:b'], '', lastAttempt('FROZEN')],
  [
    'a server that does not respond to calls',
    'SILENT',
    [],
    'SILENT accepted the connection but did not respond in time; the cluster may have no leader. ' +
      'Run `etcdctl doctor`, which works without a quorum.',
  ],
  [
    'an HTTP proxy that rejects the connection',
    'etcd.invalid:2379',
    [],
    'HTTPS_PROXY routes the connection through a proxy. To bypass it, set NO_PROXY=HOST,...',
  ],
]
if (process.platform !== 'win32')
  CASES.push([
    'a missing socket',
    SOCKET,
    [],
    `No member listens at ${SOCKET} (no such file). ${START}`,
  ])

test('each cause gets its hint', () =>
  withEnoughTime(async (scale) => {
    // Connections to loopback addresses never use the proxy.
    onTestFinished(() => void vi.unstubAllEnvs())
    for (const name of ['https_proxy', 'HTTPS_PROXY']) vi.stubEnv(name, resolved('http://PROXY'))
    for (const name of ['no_proxy', 'NO_PROXY']) vi.stubEnv(name, '')
    // Each command keeps connecting until its timeout, so all of them run at once.
    const timeouts = [`--command-timeout=${4 * scale}s`, `--dial-timeout=${2 * scale}s`]
    const checks = CASES.map(async ([cause, endpoint, flags, inScript, inTerminal = inScript]) => {
      const words = [`--endpoints=${endpoint}`, ...flags, ...timeouts]
      const hints = await Promise.all([hintOf(words, false), hintOf(words, true)])
      expect.soft(hints, cause).toEqual([inScript, inTerminal].map(resolved))
    })
    await Promise.all(checks)
  }))
