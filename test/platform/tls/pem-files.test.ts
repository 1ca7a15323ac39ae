// Goal: certificates and keys load as in Go, or fail with Go's messages. Method: edited, swapped
// and missing files of the kind that --auto-tls creates.

import { createPrivateKey, generateKeyPairSync } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { outgoingPem } from '../../../src/platform/tls/outgoing-tls.js'
import { assertPair, fileStamp, readPath } from '../../../src/platform/tls/pem-files.js'
import { ReloadedPair } from '../../../src/platform/tls/reloaded-pair.js'
import { selfSignedCertificate } from '../../../src/platform/tls/self-signed.js'

const base = fileURLToPath(new URL('../../../.tmp/', import.meta.url))
let directory = ''
let cert = ''
let key = ''
beforeAll(async () => {
  mkdirSync(base, { recursive: true })
  directory = mkdtempSync(join(base, 'pem-'))
  const made = await selfSignedCertificate({
    directory: directory,
    hosts: ['localhost'],
    validityYears: 1,
    nowMs: Date.now(),
  })
  cert = readFileSync(made.certFile, 'utf8')
  key = readFileSync(made.keyFile, 'utf8')
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

const newKey = (pair: { readonly privateKey: import('node:crypto').KeyObject }): string =>
  pair.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()

test('a matching certificate and key are accepted, also in one file', () => {
  expect(() => assertPair(cert, key)).not.toThrow()
  expect(() => assertPair(`${cert}${key}`, `${cert}${key}`)).not.toThrow()
})

test('each kind of invalid pair has its own error', () => {
  const sameKind = newKey(generateKeyPairSync('ec', { namedCurve: 'P-521' }))
  const otherKind = newKey(generateKeyPairSync('ed25519'))
  for (const [one, other, text] of [
    [cert, sameKind, 'tls: private key does not match public key'],
    [cert, otherKind, 'tls: private key type does not match public key type'],
    ['junk', key, 'tls: failed to find any PEM data in certificate input'],
    [cert, 'junk', 'tls: failed to find any PEM data in key input'],
    [cert, cert, 'tls: found a certificate rather than a key in the PEM for the private key'],
    [
      key,
      cert,
      'tls: failed to find certificate PEM data in certificate input, but did find a private ' +
        'key; PEM inputs may have been switched',
    ],
    [
      cert.replaceAll('CERTIFICATE', 'OTHER'),
      key,
      'tls: failed to find "CERTIFICATE" PEM block in certificate input after skipping PEM ' +
        'blocks of the following types: [OTHER]',
    ],
    [
      cert,
      key.replaceAll('PRIVATE KEY', 'OTHER'),
      'tls: failed to find PEM block with type ending in "PRIVATE KEY" in key input after ' +
        'skipping PEM blocks of the following types: [OTHER]',
    ],
  ] as const)
    expect(() => assertPair(one, other)).toThrow(new Error(text))
})

test('a missing file gives the error of Go', () => {
  const missing = join(directory, 'none')
  const text = `open ${missing}: no such file or directory`
  expect(() => readPath(missing)).toThrow(text)
  expect(() => fileStamp(missing)).toThrow(text)
})

function savePair(pair: { cert: string; key: string }): ReloadedPair {
  writeFileSync(join(directory, 'chain'), pair.cert)
  writeFileSync(join(directory, 'key'), pair.key)
  return new ReloadedPair(join(directory, 'chain'), join(directory, 'key'))
}

const malformed = (pem: string): string => pem.replace('\n', '\n#')

test.each<[string, (pem: string) => string]>([
  ['blank lines', (pem) => pem.replaceAll('\n', '\n\n')],
  ['headers', (pem) => pem.replace('\n', '\nComment: a\nOwner: b\n\n')],
  ['a header without a blank line', (pem) => pem.replace('\n', '\nComment: a\n')],
  ['a malformed block first', (pem) => malformed(pem) + pem],
  ['an unusual key label', (pem) => pem.replace(/(EC )?PRIVATE/g, 'ECDSA PRIVATE')],
  ['the label of another key type', (pem) => pem.replace(/(EC )?PRIVATE/g, 'RSA PRIVATE')],
])('a pair with %s loads', (_, edit) => {
  for (const type of ['pkcs8', 'sec1'] as const) {
    const encoded = createPrivateKey(key).export({ type, format: 'pem' }).toString()
    const pair = { cert: edit(cert), key: edit(encoded) }
    expect(savePair(pair).current().cert.trimStart()).toBe(cert)
    expect(() => outgoingPem({ ...pair, ca: '' })).not.toThrow()
  }
})

test('a chain with a malformed block does not replace a good one', () => {
  const pair = savePair({ cert: cert + cert, key })
  const good = pair.current()
  savePair({ cert: cert + malformed(cert), key })
  expect(pair.current()).toBe(good)
})
