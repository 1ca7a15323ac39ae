// Goal: the port-level attacks in etcd's published advisories fail here. Method: a server on
// loopback; test/api/v3/advisories.test.ts covers those about permissions.
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { connect } from 'node:tls'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Etcd } from '../../../src/index.js'
import { issue, revocationListOf } from '../../platform/tls/issuer.js'

const parent = resolve('.tmp')
let directory = ''
beforeEach(() => {
  mkdirSync(parent, { recursive: true })
  directory = mkdtempSync(join(parent, 'advisories-'))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

const file = (name: string, content: string | Uint8Array): string => {
  writeFileSync(join(directory, name), content)
  return join(directory, name)
}

const BEGINNINGS: Readonly<Record<string, string | Uint8Array>> = {
  // The preface and an empty SETTINGS frame.
  h2: Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1'),
  'http/1.1': 'GET /health HTTP/1.1\r\nHost: x\r\n\r\n',
}

test('GHSA-3wh4-j44w-pg92: gRPC rejects a revoked certificate even if HTTP has a separate port', async () => {
  const root = await issue('root', { authority: true })
  const [own, good, bad] = [
    await issue('own', {}, root),
    await issue('g', {}, root),
    await issue('b', {}, root),
  ]
  const etcd = await Etcd.start({
    name: 'n',
    dataDir: join(directory, 'data'),
    listenPeerUrls: ['http://127.0.0.1:0'],
    listenClientUrls: ['https://127.0.0.1:0'],
    listenClientHttpUrls: ['https://localhost:0'],
    certFile: file('own.pem', own.cert),
    keyFile: file('own.key', own.key),
    clientCertAuth: true,
    trustedCaFile: file('root.pem', root.cert),
    clientCrlFile: file('list', await revocationListOf(root, [bad.serial])),
  })
  /** Whether the server responds to a client with this certificate and protocol. */
  const isLetIn = (address: string, protocol: string, { cert, key }: typeof good) =>
    new Promise<boolean>((done) => {
      const port = Number(address.split(':').at(-1))
      const options = { host: '127.0.0.1', port, ca: root.cert, cert, key }
      const socket = connect({ ...options, ALPNProtocols: [protocol] }, () =>
        socket.write(BEGINNINGS[protocol] ?? ''),
      )
      socket.once('data', () => {
        done(true)
        socket.destroy()
      })
      socket.on('error', () => done(false))
      socket.on('close', () => done(false))
    })
  try {
    const [grpc = '', pages = ''] = etcd.clientAddresses
    expect([await isLetIn(grpc, 'h2', good), await isLetIn(grpc, 'h2', bad)]).toEqual([true, false])
    const both = [good, bad].map((one) => isLetIn(pages, 'http/1.1', one))
    expect(await Promise.all(both)).toEqual([true, false])
  } finally {
    await etcd.stop()
  }
})

test('the peer port limits request bodies, and the data directory is owner-only', async () => {
  const etcd = await Etcd.start({
    name: 'n',
    dataDir: join(directory, 'data'),
    listenPeerUrls: ['http://127.0.0.1:0'],
    listenClientUrls: ['http://127.0.0.1:0'],
  })
  try {
    const url = `http://${etcd.peerAddresses[0]}/leases`
    const answer = await fetch(url, { method: 'POST', body: 'x'.repeat(65 * 1024) })
    expect(answer.status).toBe(413)
    // CVE-2020-15113.
    expect(statSync(join(directory, 'data')).mode & 0o077).toBe(0)
  } finally {
    await etcd.stop()
  }
})
