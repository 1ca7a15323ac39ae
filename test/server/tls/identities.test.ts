// Goal: a member starts without certificates behind a proxy that terminates TLS, and trusts the CAs
// in its flags. Method: advertised URLs, and a server with a self-signed certificate.
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { createServer } from 'node:tls'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { connectTls } from '../../../src/platform/tls/connect-tls.js'
import { selfSignedCertificate } from '../../../src/platform/tls/self-signed.js'
import type { Log } from '../../../src/ports/log.js'
import { createIdentities, peerDialOptions } from '../../../src/server/tls/identities.js'
import { configOf, given } from '../../config/given.js'

const say = (): void => {}
const log: Log = { isDebugEnabled: false, debug: say, info: say, warn: say, error: say }

test('advertised https URLs alone need no certificate', async () => {
  const config = configOf(
    given([
      ...['--listen-client-urls=http://127.0.0.1:1', '--advertise-client-urls=https://a:1'],
      ...['--listen-peer-urls=http://127.0.0.1:2', '--initial-advertise-peer-urls=https://a:2'],
      ...['--initial-cluster=default=https://a:2', '--cert-file=gone', '--key-file=gone'],
    ]),
  )
  expect(await createIdentities(config, log)).toEqual({ client: undefined, peer: undefined })
})

test('a member without a certificate trusts the peer CA for TLS peers', async () => {
  const base = fileURLToPath(new URL('../../../.tmp/', import.meta.url))
  mkdirSync(base, { recursive: true })
  const directory = mkdtempSync(join(base, 'dialling-'))
  const made = { directory, hosts: ['127.0.0.1'], validityYears: 1, nowMs: Date.now() }
  const { certFile, keyFile } = await selfSignedCertificate(made)
  const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) })
  server.on('tlsClientError', () => undefined)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const verdictWith = (urlKind: string, caFile: string): Promise<string> | undefined => {
    const url = `${urlKind}://127.0.0.1:2`
    const flags = [`--initial-advertise-peer-urls=${url}`, `--initial-cluster=default=${url}`]
    const config = configOf(given([...flags, `--peer-trusted-ca-file=${caFile}`]))
    const dialling = peerDialOptions(config, undefined, log)
    if (dialling === undefined) return undefined
    return new Promise((resolve) => {
      const socket = connectTls({ ...dialling(), host: '127.0.0.1', port })
      socket.on('secureConnect', () => {
        if (!socket.destroyed) resolve('trusted')
        socket.destroy()
      })
      socket.on('error', (error) => resolve(error.message))
    })
  }
  try {
    expect(await verdictWith('https', certFile)).toBe('trusted')
    expect(await verdictWith('http', certFile)).toBe('trusted')
    const plain = configOf(given([`--peer-cert-file=${certFile}`, `--peer-key-file=${keyFile}`]))
    expect(peerDialOptions(plain, undefined, log)?.().cert).toBe(readFileSync(certFile, 'utf8'))
    expect(verdictWith('http', 'gone')).toBeUndefined()
    expect(verdictWith('https', '')).toBeUndefined()
    expect(() => verdictWith('https', 'gone')).toThrow('gone')
  } finally {
    server.close()
    rmSync(directory, { recursive: true, force: true })
  }
})
