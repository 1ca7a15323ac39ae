// Goal: the CA variables apply to every connection without a configured CA, and to no other.
// Method: the client and the S3 target connect to an HTTPS server with a private CA on loopback.
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { delimiter, join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { rootCertificates } from 'node:tls'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { openS3Target } from '../../../src/backup/s3/s3-target.js'
import { tlsDialer } from '../../../src/client/transport/tls.js'
import { connectTls } from '../../../src/platform/tls/connect-tls.js'
import { systemCas } from '../../../src/platform/tls/system-cas.js'
import {
  authority,
  certificate,
  curve,
  LOOPBACK,
  pemOf,
  SHARED_KEY,
  spkiOf,
} from './der-certificates.js'

mkdirSync('.tmp', { recursive: true })
const directory = mkdtempSync(join('.tmp', 'authorities-'))
const [caFile = '', empty = '', missing = ''] = ['ca', 'empty', 'missing'].map((name) =>
  join(directory, name),
)
const VARIABLES = {
  SSL_CERT_FILE: caFile,
  SSL_CERT_DIR: missing + delimiter + directory,
  NODE_EXTRA_CA_CERTS: caFile,
}

const cert = pemOf([certificate('server', 'ca', { extensions: [LOOPBACK] })])
let stored: Buffer = Buffer.alloc(0)
const server = createServer({ cert, key: SHARED_KEY }, async (request, response) => {
  if (request.method === 'PUT') stored = await buffer(request)
  response.end(request.method === 'GET' && request.url?.includes('/file') ? stored : '')
})
let port = 0

beforeAll(async () => {
  writeFileSync(caFile, pemOf([authority('ca')]))
  writeFileSync(empty, '')
  await once(server.listen(0, '127.0.0.1'), 'listening')
  port = (server.address() as AddressInfo).port
})
beforeEach(() => {
  for (const name of [...Object.keys(VARIABLES), 'AWS_CA_BUNDLE']) vi.stubEnv(name, '')
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) vi.stubEnv(name, 'test')
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true')
})
afterEach(() => vi.unstubAllEnvs())
afterAll(() => {
  server.close()
  rmSync(directory, { recursive: true })
})

/** The error of a connection; '' if it succeeds. */
function problemOf(dial: typeof connectTls): Promise<string> {
  return new Promise((resolve) => {
    const socket = dial({ host: '127.0.0.1', port })
    socket.on('secureConnect', () => socket.destroy())
    socket.on('error', ({ message }) => resolve(message)).on('close', () => resolve(''))
  })
}

async function upload(bytes: number): Promise<number> {
  const target = await openS3Target(`s3://saved?endpoint=https://127.0.0.1:${port}&region=r`)
  const { signal } = new AbortController()
  return target
    .write('file', Readable.from([Buffer.alloc(bytes)]), signal)
    .finally(() => target.close())
}

test.each(
  Object.entries(VARIABLES),
)('%s applies unless a CA is configured', async (name, value) => {
  expect(await problemOf(connectTls)).toContain('unknown authority')
  vi.stubEnv(name, value)
  for (const dial of [connectTls, tlsDialer({}), tlsDialer({ cert, key: SHARED_KEY })])
    expect(await problemOf(dial)).toBe('')
  expect(await upload(1)).toBe(1)
  for (const tls of [{ caFile: empty }, { ca: '' }, { ca: Buffer.alloc(0) }])
    expect(await problemOf(tlsDialer(tls))).toContain('unknown authority')
})

test('AWS_CA_BUNDLE replaces the CAs for S3, also for an upload with `Expect`', async () => {
  vi.stubEnv('AWS_CA_BUNDLE', caFile)
  expect(await upload(3_000_000)).toBe(3_000_000)
  expect(await problemOf(connectTls)).toContain('unknown authority')
  vi.stubEnv('SSL_CERT_FILE', caFile)
  vi.stubEnv('AWS_CA_BUNDLE', empty)
  await expect(upload(1)).rejects.toThrow(/unable to .* certificate/)
  vi.stubEnv('AWS_CA_BUNDLE', missing)
  await expect(upload(1)).rejects.toThrow(`cannot read AWS_CA_BUNDLE: open ${missing}`)
})

test("Node's CAs apply if SSL_CERT_FILE is missing, but not if it is empty", () => {
  vi.stubEnv('SSL_CERT_FILE', missing)
  expect(systemCas()).toContain(rootCertificates[0])
  vi.stubEnv('SSL_CERT_FILE', empty)
  expect(systemCas()).toBe('')
})

test("a client's error names a CA that it cannot use", async () => {
  const ca = pemOf([authority('ca', 'ca', { spki: spkiOf(curve('secp256k1')) })])
  expect(await problemOf(tlsDialer({ ca }))).toContain('CN=ca cannot be used: x509: unsupported')
})
