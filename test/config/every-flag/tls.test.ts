// Goal: the TLS flags control which clients connect, and how. Method: members with certificates
// from a test CA, and a client that reports what was negotiated.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { type Issued, issue } from '../../platform/tls/issuer.js'
import { createDirectory, startPair, startWith } from './running.js'

/** The extended key usage of server-only certificates. */
const SERVER_ONLY = '1.3.6.1.5.5.7.3.1'
const SECURE = 'https://127.0.0.1:0'
const CLIENT = [`--listen-client-urls=${SECURE}`, `--advertise-client-urls=${SECURE}`, '--auto-tls']
const PEER = [
  ...[`--listen-peer-urls=${SECURE}`, `--initial-advertise-peer-urls=${SECURE}`],
  `--initial-cluster=default=${SECURE}`,
]

/** Resolves with the connection once it responds to a request, and rejects otherwise. */
async function dial(address: string, options: ConnectionOptions): Promise<TLSSocket> {
  const [host, port] = address.split(':')
  const socket = connect({ host, port: Number(port), rejectUnauthorized: false, ...options })
  onTestFinished(() => void socket.destroy())
  await new Promise((done, fail) => {
    socket.once('data', done).once('error', fail).once('close', fail)
    socket.write('GET /version HTTP/1.1\r\nHost: a\r\n\r\n')
  })
  return socket
}

const clientOf = (flags: readonly string[], options: ConnectionOptions = {}) =>
  startWith([...CLIENT, ...flags]).then(({ server }) =>
    dial(server.clientAddresses[0] ?? '', options),
  )

test('--tls-max-version and --tls-min-version limit the protocol version', async () => {
  expect((await clientOf(['--tls-max-version=TLS1.2'])).getProtocol()).toBe('TLSv1.2')
  expect((await clientOf([])).getProtocol()).toBe('TLSv1.3')
  await expect(clientOf(['--tls-min-version=TLS1.3'], { maxVersion: 'TLSv1.2' })).rejects.toThrow()
})

test('--cipher-suites rejects a client with other suites', async () => {
  const wish = { ciphers: 'ECDHE-ECDSA-AES256-GCM-SHA384', maxVersion: 'TLSv1.2' } as const
  await clientOf([], wish)
  const suite = 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'
  await expect(clientOf([`--cipher-suites=${suite}`], wish)).rejects.toThrow()
})

test("--self-signed-cert-validity sets the certificate's lifetime", async () => {
  const { valid_to: end } = (await clientOf(['--self-signed-cert-validity=3'])).getPeerCertificate()
  const years = (Date.parse(end) - Date.now()) / (365 * 24 * 3600 * 1000)
  expect(Math.round(years)).toBe(3)
})

async function peerFlags(directory: string): Promise<{ flags: readonly string[]; ca: Issued }> {
  const ca = await issue('ca', { authority: true })
  const own = await issue('server', { usages: [SERVER_ONLY] }, ca)
  const client = await issue('client', {}, ca)
  const texts = { ca: ca.cert, cert: own.cert, key: own.key }
  const all = { ...texts, 'client-cert': client.cert, 'client-key': client.key }
  for (const [name, text] of Object.entries(all)) writeFileSync(join(directory, name), text)
  const files = [
    `--peer-cert-file=${join(directory, 'cert')}`,
    `--peer-key-file=${join(directory, 'key')}`,
    `--peer-trusted-ca-file=${join(directory, 'ca')}`,
    '--peer-client-cert-auth',
  ]
  return { ca, flags: files }
}

const names = (value: string) => ({ names: [{ type: 'dns' as const, value }] })

test('--peer-cert-allowed-hostname and --peer-skip-client-san-verification select the accepted peers', async () => {
  const { ca, flags } = await peerFlags(createDirectory())
  const { cert, key } = await issue('other', names('a.example'), ca)
  const peerOf = (more: readonly string[]) =>
    startWith([...PEER, ...flags, ...more]).then(({ server }) =>
      dial(server.peerAddresses[0] ?? '', { cert, key }),
    )
  const skip = '--peer-skip-client-san-verification'
  await expect(peerOf([])).rejects.toThrow()
  await peerOf([skip])
  await peerOf([skip, '--peer-cert-allowed-hostname=a.example'])
  await expect(peerOf([skip, '--peer-cert-allowed-hostname=b.example'])).rejects.toThrow()
})

test('--client-cert-allowed-cn rejects other common names', async () => {
  const directory = createDirectory()
  const { ca } = await peerFlags(directory)
  const files = ['cert', 'key', 'ca'].map((name) => join(directory, name))
  const flags = [
    ...[`--listen-client-urls=${SECURE}`, `--advertise-client-urls=${SECURE}`],
    ...[`--cert-file=${files[0]}`, `--key-file=${files[1]}`, `--trusted-ca-file=${files[2]}`],
    '--client-cert-allowed-cn=good',
  ]
  const { server } = await startWith(flags)
  const dialAs = async (name: string) => {
    const { cert, key } = await issue(name, {}, ca)
    return dial(server.clientAddresses[0] ?? '', { cert, key })
  }
  await dialAs('good')
  await expect(dialAs('other')).rejects.toThrow()
})

test('--peer-client-cert-file and --peer-client-key-file are used to dial peers', async () => {
  const directory = createDirectory()
  const { flags } = await peerFlags(directory)
  // The members' server certificate is not valid as a client certificate.
  const [first, second] = await startPair('https', [
    ...flags,
    `--peer-client-cert-file=${join(directory, 'client-cert')}`,
    `--peer-client-key-file=${join(directory, 'client-key')}`,
  ])
  await first.client.put('k', 'v')
  await second.server.stop()
  await first.line('peer became inactive')
})
