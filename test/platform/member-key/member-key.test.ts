// Goal: both ends learn each other's key, and a server with another key receives no data.
// Method: real TLS on loopback.
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { certificateFor } from '../../../src/platform/member-key/key-certificate.js'
import {
  generateKeyPem,
  MemberKey,
  provedKeyOf,
} from '../../../src/platform/member-key/member-key.js'

const [caller, callee] = [new MemberKey(generateKeyPem()), new MemberKey(generateKeyPem())]

/** Sends `data` to the callee, and returns what each end saw once both have closed. */
async function send(keys: readonly string[] | undefined) {
  const seen = { key: undefined as string | undefined, data: '', error: '' }
  const server = callee.createServer((socket) => {
    seen.key = provedKeyOf(socket)
    socket.on('data', (chunk) => (seen.data += chunk)).on('error', () => undefined)
  })
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const socket = caller.connect({ host: '127.0.0.1', port }, keys)
  socket.on('error', ({ message }) => (seen.error = message)).resume()
  socket.end('data')
  await new Promise((resolve) => socket.on('close', resolve))
  await new Promise((resolve) => server.close(resolve))
  return seen
}

test.each([
  [[caller.fingerprint, callee.fingerprint]],
  [undefined],
])('a server with an accepted key gets the data and the key of its caller', async (keys) => {
  expect(await send(keys)).toEqual({ key: caller.fingerprint, data: 'data', error: '' })
})

test.each([
  [[caller.fingerprint]],
  [[]],
])('a server with another key gets no data', async (keys) => {
  const { data, error } = await send(keys)
  expect(data).toBe('')
  expect(error).toContain('does not have the recorded key')
})

test('OpenSSL verifies the certificate, whatever the length of its signature', () => {
  for (let round = 0; round < 30; round++) {
    const key = createPrivateKey(generateKeyPem())
    const certificate = new X509Certificate(certificateFor(key))
    expect(certificate.checkPrivateKey(key) && certificate.verify(certificate.publicKey)).toBe(true)
  }
})
