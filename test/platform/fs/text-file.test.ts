// Goal: files are read the same however an editor or shell saved them. Method: each kind of file in each form.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { encodingOf, readLines, readPasswordFile } from '../../../src/platform/fs/text-file.js'
import { outgoingPem } from '../../../src/platform/tls/outgoing-tls.js'
import { assertCompletePem } from '../../../src/platform/tls/pem-files.js'
import { ReloadedPair } from '../../../src/platform/tls/reloaded-pair.js'
import { parseRevocationLists } from '../../../src/platform/tls/revocation-list.js'
import { selfSignedCertificate } from '../../../src/platform/tls/self-signed.js'
import { TrustedCaFile } from '../../../src/platform/tls/trusted-cas.js'

let directory = ''
let pair = { cert: '', key: '' }
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'text-file-'))
  const options = { directory, hosts: ['127.0.0.1'], validityYears: 1, nowMs: Date.now() }
  const { certFile, keyFile } = await selfSignedCertificate(options)
  pair = { cert: readFileSync(certFile, 'utf8'), key: readFileSync(keyFile, 'utf8') }
})
afterAll(() => rmSync(directory, { recursive: true }))

function saved(name: string, content: string | Buffer): string {
  const path = join(directory, name)
  writeFileSync(path, content)
  return path
}

const crlf = (text: string): string => text.replaceAll('\n', '\r\n')
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${crlf(text)}`, 'utf16le')
const FORMS: Readonly<Record<string, (text: string) => Buffer>> = {
  'a byte order mark': (text) => Buffer.from(`\ufeff${text}`),
  CRLF: (text) => Buffer.from(crlf(text)),
  'blank lines': (text) => Buffer.from(`${text}\r\n \n\n`),
  'trailing spaces': (text) => Buffer.from(text.replaceAll('\n', ' \t\n')),
  'UTF-16': utf16,
  'big-endian UTF-16': (text) => utf16(text).swap16(),
}

/** The skeleton of a CRL that revokes the serial number 7. */
const CRL = Buffer.from('300d300b3000300030053003020107', 'hex').toString('base64')

describe.each(Object.entries(FORMS))('with %s', (name, form) => {
  test('certificates, keys, CAs and CRLs', () => {
    const [cert, key] = [form(pair.cert), form(pair.key)]
    const read = new ReloadedPair(saved('c', cert), saved('k', key)).current()
    expect([read.cert.trim(), read.key.trim()]).toEqual([pair.cert.trim(), pair.key.trim()])
    expect(() => assertCompletePem('c', read.cert)).not.toThrow()
    expect(() => outgoingPem({ ca: cert, cert, key })).not.toThrow()
    const bundle = new TrustedCaFile(saved('ca', Buffer.concat([cert, cert]))).current()
    expect(bundle.anchors).toHaveLength(2)
    expect(bundle.pem).not.toContain('\ufeff')
    const crl = form(`-----BEGIN X509 CRL-----\n${CRL}\n-----END X509 CRL-----\n`)
    expect(parseRevocationLists(Buffer.concat([crl, crl]))).toEqual(
      Array(2).fill({ issuer: [], serials: new Set(['07']) }),
    )
  })

  test('the first byte shows the encoding, because a pipe may deliver it alone', () => {
    expect(encodingOf(form('a').subarray(0, 1))).toBe(encodingOf(form('a')))
  })

  test('a password', () => {
    const password = name === 'trailing spaces' ? 'pä ß \t' : 'pä ß'
    expect(readPasswordFile(saved('p', form('pä ß\n')))).toBe(password)
  })

  test('lines, also longer than one read', async () => {
    const long = `${'€'.repeat(70_000)}\u2028\r.`
    const lines = []
    for await (const line of readLines(saved('l', form(`a\n\n${long}\nb\n`)))) lines.push(line)
    expect(lines).toEqual([
      { number: 1, text: 'a' },
      { number: 3, text: long },
      { number: 4, text: 'b' },
    ])
  })
})

test.each([' a ', '  ', 'a\nb', ''])('the password %j is kept as it is', (password) => {
  for (const end of ['', '\n', '\r\n'])
    expect(readPasswordFile(saved('p', password + end))).toBe(password)
})
