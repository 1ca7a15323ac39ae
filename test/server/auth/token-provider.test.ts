// Goal: `--auth-token` selects the token type, or fails the start with etcd's message and a logged
// reason. Method: create providers from flag values, with test keys on disk.
import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { TokenProvider } from '../../../src/api/v3/tokens/token-provider.js'
import { parseAuthToken } from '../../../src/config/sections/auth-token.js'
import { createTokens } from '../../../src/server/auth/token-provider.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

const directory = mkdtempSync(join(tmpdir(), 'auth-tokens-'))
afterAll(() => rmSync(directory, { recursive: true }))

function file(name: string, content: string | Buffer): string {
  const path = join(directory, name)
  writeFileSync(path, content)
  return path
}
const privatePem = (key: KeyObject) => key.export({ type: 'pkcs8', format: 'pem' })
const publicPem = (key: KeyObject) => key.export({ type: 'spki', format: 'pem' })

/**
 * The minimum for the longest signature. A 2048-bit key takes several times as long to generate.
 */
const RSA_BITS = 1280
const rsa = generateKeyPairSync('rsa', { modulusLength: RSA_BITS })
const otherRsa = generateKeyPairSync('rsa', { modulusLength: RSA_BITS })
const ec = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
const paths = {
  rsa: file('rsa', privatePem(rsa.privateKey)),
  rsaPublic: file('rsa.pub', publicPem(rsa.publicKey)),
  otherPublic: file('other.pub', publicPem(otherRsa.publicKey)),
  ec: file('ec', ec.privateKey.export({ type: 'sec1', format: 'pem' })),
  empty: file('empty', ''),
  text: file('text', 'no key'),
}

function create(flag: string, log = new MemoryLog()): { tokens: TokenProvider; log: MemoryLog } {
  const authToken = parseAuthToken(flag)
  if (authToken.kind === 'refused') throw new Error(authToken.reason)
  const clock = { wallMs: () => 0, monotonicMs: () => 0 }
  const tokens = createTokens({
    log,
    clock,
    entropy: { below: () => 0 },
    appliedIndex: () => 0,
    config: { authToken: authToken.value, authTokenTtlSeconds: 300 },
  })
  return { tokens, log }
}

const ANN = { username: 'ann', authRevision: 2 }

test('each token type is created from its flag value', () => {
  for (const flag of ['simple', 'simple,no=matter']) {
    expect(create(flag).tokens.issue(ANN, 'x.1')).toEqual({ kind: 'token', token: 'x.1' })
  }
  expect(create('').tokens.issue(ANN, '').kind).toBe('refused')
  for (const options of [
    `sign-method=RS256,priv-key=${paths.rsa}`,
    `sign-method=PS512,priv-key=${paths.rsa},pub-key=${paths.rsaPublic},ttl=1h`,
    `sign-method=ES256,priv-key=${paths.ec}`,
    `sign-method=HS256,priv-key=${paths.text}`,
  ]) {
    const { tokens, log } = create(`jwt,${options}`)
    const given = tokens.issue(ANN, '')
    expect(given.kind, options).toBe('token')
    const reading = tokens.read(given.kind === 'token' ? given.token : '', 2)
    expect(reading, options).toEqual({ kind: 'caller', caller: ANN })
    expect(log.lines, options).toEqual([])
  }
})

test('a mismatched public key is logged, and the private key is used', () => {
  const { tokens, log } = create(
    `jwt,sign-method=RS256,priv-key=${paths.rsa},pub-key=${paths.otherPublic}`,
  )
  expect(tokens.issue(ANN, '').kind).toBe('token')
  expect(log.lines).toHaveLength(1)
})

const OPTIONS = 'auth: invalid auth options'
test.each([
  ['foo', OPTIONS, ''],
  ['jwt,sign-method', OPTIONS, ''],
  ['jwt,ttl=1m,ttl=2m', OPTIONS, ''],
  ['jwt,a=b=c', OPTIONS, ''],
  ['jwt', OPTIONS, 'auth: invalid auth signature method'],
  ['jwt,sign-method=RS1', OPTIONS, 'auth: invalid auth signature method'],
  ['jwt,sign-method=RS256,ttl=5', OPTIONS, 'time: missing unit in duration "5"'],
  ['jwt,sign-method=RS256,ttl=0s', OPTIONS, 'a token would expire immediately: ttl=0s'],
  ['jwt,sign-method=RS256,priv-key=/no', OPTIONS, 'open /no: no such file or directory'],
  ['jwt,sign-method=RS256', 'auth: missing key data', ''],
  ['jwt,sign-method=ES256', 'auth: missing key data', ''],
  [`jwt,sign-method=HS256,pub-key=${paths.text}`, 'auth: missing key data', ''],
  [`jwt,sign-method=HS256,priv-key=${paths.empty}`, 'auth: missing key data', ''],
  [`jwt,sign-method=RS256,priv-key=${paths.text}`, 'auth: the key for RS256 is not a PEM key', ''],
  [
    `jwt,sign-method=RS256,priv-key=${paths.ec}`,
    'auth: RS256 signs with a key of the kind rsa, not prime256v1',
    '',
  ],
  [
    `jwt,sign-method=ES384,priv-key=${paths.ec}`,
    'auth: ES384 signs with a key of the kind secp384r1, not prime256v1',
    '',
  ],
])('%s is rejected', (flag, reason, logged) => {
  const log = new MemoryLog()
  expect(() => create(flag, log)).toThrow(reason)
  expect(log.lines.map(({ fields }) => fields.error)).toEqual(logged === '' ? [] : [logged])
})
