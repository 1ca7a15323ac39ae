// Goal: a web page of another origin is bound by --cors and cannot use the browser's client certificate. Method: requests
// with an Origin header to members in this process.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { request as plainRequest } from 'node:http'
import { type RequestOptions, request as secureRequest } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { selfSignedCertificate } from '../../../src/platform/tls/self-signed.js'
import { Etcd, type EtcdOptions } from '../../../src/server/etcd.js'

const [FRIEND, OTHER] = ['https://friend.example:1', 'https://other.example']
const UPGRADE = {
  Connection: 'Upgrade',
  Upgrade: 'websocket',
  'Sec-WebSocket-Version': '13',
  'Sec-WebSocket-Key': 'dGhlIHNhbXBsZSBub25jZQ==',
}

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'origins-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

async function start(scheme: string, options: EtcdOptions): Promise<string> {
  const etcd = await Etcd.start({
    dataDir: temporaryDirectory(),
    listenClientUrls: [`${scheme}://127.0.0.1:0`],
    listenPeerUrls: ['http://127.0.0.1:0'],
    ...options,
  })
  onTestFinished(() => etcd.stop())
  return etcd.clientUrl
}

/** The statuses of a WebSocket, a gateway request and a v2 request. */
function statuses(url: string, origin: string | undefined, tls: RequestOptions = {}) {
  const send = url.startsWith('https') ? secureRequest : plainRequest
  const status = (method: string, path: string, more: object, body = '') =>
    new Promise<number | undefined>((resolve, reject) => {
      const headers = { Connection: 'keep-alive', ...more, ...(origin && { Origin: origin }) }
      const sent = send(url + path, { ...tls, method, headers, agent: false })
      for (const event of ['response', 'upgrade'] as const) {
        sent.on(event, ({ statusCode, socket }) => {
          resolve(statusCode)
          socket.destroy()
        })
      }
      sent.on('error', reject).end(body)
    })
  return Promise.all([
    status('GET', '/v3/watch', UPGRADE),
    status('POST', '/v3/kv/put', {}, '{"key":"YQ=="}'),
    status('POST', '/v2/keys/queue', {}),
  ])
}

const SERVED = [101, 200, 201]

test('WebSockets and forms respect --cors', async () => {
  const url = await start('http', { cors: [FRIEND] })
  for (const origin of [undefined, url, FRIEND]) expect(await statuses(url, origin)).toEqual(SERVED)
  for (const origin of [OTHER, 'null']) expect(await statuses(url, origin)).toEqual([403, 403, 403])
})

test('* does not let a page use a client certificate', async () => {
  const wish = { hosts: ['127.0.0.1'], validityYears: 1, nowMs: Date.now() }
  const files = await selfSignedCertificate({ ...wish, directory: temporaryDirectory() })
  const { certFile, keyFile } = files
  const tls = {
    cert: readFileSync(certFile),
    key: readFileSync(keyFile),
    rejectUnauthorized: false,
  }
  const url = await start('https', { certFile, keyFile, trustedCaFile: certFile, cors: ['*'] })
  for (const origin of [undefined, url]) expect(await statuses(url, origin, tls)).toEqual(SERVED)
  expect(await statuses(url, OTHER, tls)).toEqual([403, 403, 403])
})
