/** Tests the client's TLS against a member with a self-signed certificate. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { SERVER_VERSION } from '../../../src/base/version.js'
import { type ClientOptions, EtcdClient } from '../../../src/client/client.js'
import { METHODS } from '../../../src/client/methods.js'
import { selfSignedCertificate } from '../../../src/platform/tls/self-signed.js'
import { withEnoughTime } from '../../support/with-enough-time.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../test-member.js'

const directory = mkdtempSync(join(tmpdir(), 'etcd-client-tls-'))
let member: TestMember

beforeAll(async () => {
  member = await startMember({
    autoTls: true,
    listenClientUrls: ['https://127.0.0.1:0'],
  })
})
afterAll(async () => {
  await member.stop()
  rmSync(directory, { recursive: true })
})

async function statusOf(
  tls: ClientOptions['tls'],
  endpoint = member.url,
  timeoutMs = CALL_TIMEOUT_MS,
) {
  const client = new EtcdClient({ endpoints: [endpoint], tls })
  try {
    return (await client.call(METHODS.status, {}, { timeoutMs })).version
  } catch (error) {
    return (error as Error).message
  } finally {
    await client.close()
  }
}

/** The client keeps connecting, so it reports the failure only when the call times out. */
function expectFailure(tls: ClientOptions['tls'], endpoint: string, text: string): Promise<void> {
  return withEnoughTime(async (scale) => {
    expect(await statusOf(tls, endpoint, 1000 * scale)).toContain(text)
  })
}

test('a server with an unknown CA is rejected, unless verification is disabled', async () => {
  await expectFailure(
    undefined,
    member.url,
    'authentication handshake failed: tls: failed to verify certificate: x509: ' +
      'certificate signed by unknown authority',
  )
  expect(await statusOf({ skipVerify: true })).toBe(SERVER_VERSION)
})

test('an endpoint without a scheme uses TLS if TLS options are given', async () => {
  const { host } = new URL(member.url)
  expect(await statusOf({ skipVerify: true }, host)).toBe(SERVER_VERSION)
  await expectFailure(undefined, host, 'this port is served over TLS')
})

test('a "certificate required" alert after the handshake is reported', async () => {
  const { certFile, keyFile } = await selfSignedCertificate({
    directory: directory,
    hosts: ['127.0.0.1'],
    validityYears: 1,
    nowMs: Date.now(),
  })
  const strict = await startMember({
    certFile,
    keyFile,
    clientCertAuth: true,
    trustedCaFile: certFile,
    listenClientUrls: ['https://127.0.0.1:0'],
  })
  try {
    await expectFailure(
      { caFile: certFile },
      strict.url,
      'connection error: desc = "error reading server preface: ' +
        'remote error: tls: certificate required"',
    )
  } finally {
    await strict.stop()
  }
})

test('a missing CA file is reported when the client is created', () => {
  const missing = join(directory, 'missing.pem')
  const create = () => new EtcdClient({ endpoints: [member.url], tls: { caFile: missing } })
  expect(create).toThrow(`open ${missing}: no such file or directory`)
})
