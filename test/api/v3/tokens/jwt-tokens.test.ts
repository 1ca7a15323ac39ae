// Goal: a JWT is accepted only if it has the configured algorithm and key and has not expired.
// Method: two members issue and verify tokens of every algorithm, then the same tokens with one
// defect.
import {
  constants,
  createHmac,
  createPublicKey,
  createSecretKey,
  generateKeyPairSync,
  sign,
} from 'node:crypto'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { findJwtMethod, type JwtMethod } from '../../../../src/api/v3/tokens/jwt-method.js'
import { JwtTokens, type JwtTokensOptions } from '../../../../src/api/v3/tokens/jwt-tokens.js'
import { invariant } from '../../../../src/base/invariant.js'

const START_MS = 1_700_000_000_000
const ANN = { username: 'ann "é"', authRevision: 7 }
/**
 * The smallest key that fits the longest signature; generating 2048 bits takes several times as
 * long.
 */
const RSA_BITS = 1280
const rsa = generateKeyPairSync('rsa', { modulusLength: RSA_BITS }).privateKey

function methodOf(name: string): JwtMethod {
  const method = findJwtMethod(name)
  invariant(method !== undefined, 'the method is known')
  return method
}

function signingKeyOf({ keyKind, curve = '' }: JwtMethod): JwtTokensOptions['signingKey'] {
  if (keyKind === 'secret') return createSecretKey(Buffer.from('a secret\n'))
  if (keyKind === 'rsa') return rsa
  if (keyKind === 'ed25519') return generateKeyPairSync('ed25519').privateKey
  return generateKeyPairSync('ec', { namedCurve: curve }).privateKey
}

/** Two members with the same keys, and a clock that the test sets. */
function members(name: string) {
  const method = methodOf(name)
  const signingKey = signingKeyOf(method)
  invariant(signingKey !== undefined, 'there is a key')
  const verifyingKey = method.keyKind === 'secret' ? signingKey : createPublicKey(signingKey)
  const time = { nowMs: START_MS }
  const clock = { wallMs: () => time.nowMs }
  const common = { method, verifyingKey, ttlMs: 300_000, clock }
  const giver = new JwtTokens({ ...common, signingKey })
  const given = giver.issue(ANN)
  invariant(given.kind === 'token', 'a member with a key gives tokens')
  return { time, giver, reader: new JwtTokens({ ...common, signingKey: undefined }), ...given }
}

const ALL = ['HS', 'RS', 'PS', 'ES'].flatMap((kind) => [256, 384, 512].map((n) => `${kind}${n}`))

test.each([
  ...ALL,
  'EdDSA',
])('%s: another member accepts the token until it expires, and rejects altered copies', (name) => {
  const { reader, token, time } = members(name)
  expect(reader.read(token)).toEqual({ kind: 'caller', caller: ANN })
  const [header, payload, signature = ''] = token.split('.')
  const other = signature.startsWith('A') ? 'B' : 'A'
  for (const wrong of [
    `${header}.${payload}.${other}${signature.slice(1)}`,
    `${header}.${payload}.${signature.slice(4)}`,
    `${header}.${payload}.`,
    `${header}.${payload}`,
    `${header}.${payload}.${signature}=`,
    `${header}.${payload}.${signature}.`,
    '',
  ]) {
    expect(reader.read(wrong), wrong).toEqual({ kind: 'invalid' })
  }
  time.nowMs += 299_000
  expect(reader.read(token).kind).toBe('caller')
  time.nowMs += 1000
  expect(reader.read(token)).toEqual({ kind: 'invalid' })
})

test('a PS256 token may have any salt length, as with etcd', () => {
  const { reader, token } = members('PS256')
  const signed = token.slice(0, token.lastIndexOf('.'))
  const key = { key: rsa, padding: constants.RSA_PKCS1_PSS_PADDING }
  for (const saltLength of [0, constants.RSA_PSS_SALTLEN_MAX_SIGN]) {
    const signature = sign('sha256', Buffer.from(signed), { ...key, saltLength })
    const reading = reader.read(`${signed}.${signature.toString('base64url')}`)
    expect(reading).toEqual({ kind: 'caller', caller: ANN })
  }
})

test('the alg header of a token cannot change the verification algorithm', () => {
  const { reader, token } = members('RS256')
  const [, payload = ''] = token.split('.')
  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url')
  expect(reader.read(`${part({ alg: 'none' })}.${payload}.AAAA`)).toEqual({ kind: 'invalid' })
  // Signed with the public key as if it were an HMAC secret.
  const publicPem = createPublicKey(rsa).export({ type: 'spki', format: 'pem' })
  const signed = `${part({ alg: 'HS256', typ: 'JWT' })}.${payload}`
  const signature = createHmac('sha256', publicPem).update(signed).digest('base64url')
  expect(reader.read(`${signed}.${signature}`)).toEqual({ kind: 'invalid' })
})

test('incomplete, expired and not yet valid claims are rejected', () => {
  const secret = createSecretKey(Buffer.from('s'))
  const clock = { wallMs: () => START_MS }
  const tokens = new JwtTokens({
    method: methodOf('HS256'),
    verifyingKey: secret,
    signingKey: undefined,
    ttlMs: 1,
    clock,
  })
  const read = (claims: unknown): string => {
    const parts = [{ alg: 'HS256' }, claims].map((part) =>
      Buffer.from(JSON.stringify(part)).toString('base64url'),
    )
    const signed = parts.join('.')
    const signature = createHmac('sha256', secret).update(signed).digest('base64url')
    return tokens.read(`${signed}.${signature}`).kind
  }
  const now = START_MS / 1000
  expect(read({ username: 'a', revision: 1 })).toBe('caller')
  expect(read({ username: 'a', revision: 1, iat: now, nbf: now, exp: now + 1 })).toBe('caller')
  for (const wrong of [
    { username: 'a' },
    { revision: 1 },
    { username: 1, revision: 1 },
    { username: 'a', revision: '1' },
    { username: 'a', revision: -1 },
    { username: 'a', revision: 1, exp: now },
    { username: 'a', revision: 1, exp: String(now + 9) },
    { username: 'a', revision: 1, nbf: now + 1 },
    { username: 'a', revision: 1, iat: now + 1 },
    null,
    'a',
  ]) {
    expect(read(wrong), JSON.stringify(wrong)).toBe('invalid')
  }
})

test('a member without a private key cannot issue tokens', () => {
  expect(members('ES256').reader.issue(ANN)).toEqual({
    kind: 'refused',
    failure: { status: 2, message: 'auth: token signing attempted with verify-only key' },
  })
})

test('corrupt and random tokens never yield another user, and never throw', () => {
  const { reader, token } = members('HS256')
  const place = fc.nat(token.length - 1)
  const damaged = fc
    .tuple(place, place, fc.string({ maxLength: 4 }))
    .map(([from, to, put]) => token.slice(0, from) + put + token.slice(to))
  const part = fc.oneof(fc.constantFrom(...token.split('.')), fc.base64String(), fc.json())
  const invented = fc.array(part, { maxLength: 4 }).map((parts) => parts.join('.'))
  fc.assert(
    fc.property(fc.oneof(damaged, invented, fc.string()), (text) => {
      const reading = reader.read(text)
      if (reading.kind !== 'invalid') expect(reading).toEqual({ kind: 'caller', caller: ANN })
    }),
    { numRuns: Number(process.env.TOKEN_FUZZ_RUNS ?? 5000) },
  )
})
