// Goal: CRLs of any length are read completely, and a partly written one is ignored. Method:
// generated CRLs of up to 100,000 entries, in DER and PEM, truncated at each byte, and deleted.
import { X509Certificate } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseRevocationLists, RevocationList } from '../../../src/platform/tls/revocation-list.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { issue } from './issuer.js'

const base = fileURLToPath(new URL('../../../.tmp/', import.meta.url))
let directory = ''
beforeAll(() => {
  mkdirSync(base, { recursive: true })
  directory = mkdtempSync(join(base, 'revoked-'))
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

function element(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  const { length } = content
  const bytes = [24, 16, 8, 0].map((shift) => (length >>> shift) & 0xff)
  const head = length < 0x80 ? [tag, length] : [tag, 0x84, ...bytes]
  return Buffer.concat([Buffer.from(head), content])
}

const time = element(0x17, Buffer.from('260101000000Z'))
const algorithm = element(0x30, element(0x06, Buffer.from('2a8648ce3d040302', 'hex')))

const entryOf = (serial: Uint8Array): Buffer => element(0x30, element(2, serial), time)

/** A CRL with these serial numbers (RFC 5280 5.1); its signature is not checked. */
const listOf = (serials: readonly string[], issuer?: Buffer): Buffer =>
  listWith(Buffer.concat(serials.map((hex) => entryOf(Buffer.from(hex, 'hex')))), issuer)

function listWith(entries: Uint8Array, issuer = element(0x30)): Buffer {
  const revoked = entries.length === 0 ? [] : [element(0x30, entries)]
  const version = element(2, Buffer.from([1]))
  const signed = element(0x30, version, algorithm, issuer, time, time, ...revoked, element(0xa0))
  return element(0x30, signed, algorithm, element(3, Buffer.from([0])))
}

const pemOf = (der: Buffer): string =>
  `-----BEGIN X509 CRL-----\n${der.toString('base64')}\n-----END X509 CRL-----\n`

const revokedSerials = (file: Buffer): ReadonlySet<string> =>
  new Set(parseRevocationLists(file).flatMap(({ serials }) => [...serials]))

test('a CRL with 100,000 entries is read completely', () => {
  const first = entryOf(Buffer.from('00100000', 'hex'))
  const entries = Buffer.alloc(100_000 * first.length, first)
  const serialAt = first.indexOf('00100000', 0, 'hex')
  for (let at = 0; at < 100_000; at++)
    entries.writeUInt32BE(0x100000 + at, at * first.length + serialAt)
  const revoked = revokedSerials(listWith(entries))
  expect(revoked.size).toBe(100_000)
  expect(revoked.has('100000')).toBe(true)
  expect(revoked.has('1186a0')).toBe(false)
})

test('an empty CRL and a PEM-encoded one are read', () => {
  expect(revokedSerials(listOf([])).size).toBe(0)
  const pem = pemOf(listOf(['01', '00ff']))
  expect([...revokedSerials(Buffer.from(pem))]).toEqual(['01', 'ff'])
})

test('all lists of a file count, and a file whose last list is cut off is rejected', () => {
  const [first, second] = [listOf(['01']), listOf(['02'])]
  const indented = pemOf(second).replace(/^(?=.)/gm, '  ')
  for (const file of [
    Buffer.concat([first, second]),
    Buffer.from(pemOf(first) + pemOf(second)),
    Buffer.from(`${pemOf(first)}\n# The new CA\n${indented}`),
  ]) {
    expect([...revokedSerials(file)]).toEqual(['01', '02'])
    expect(() => revokedSerials(file.subarray(0, -10))).toThrow(Error)
  }
})

test("a sequential serial number counts for the list's issuer, and a random one for all", async () => {
  const [UTF8, PRINTABLE, BMP] = [0x0c, 0x13, 0x1e]
  const nameOf = (tag: number, text: Buffer): Buffer => {
    const commonName = element(0x06, Buffer.from('550403', 'hex'))
    return element(0x30, element(0x31, element(0x30, commonName, element(tag, text))))
  }
  const RANDOM = '1122334455667788'
  const certificates: Buffer[] = []
  for (const name of ['old', 'new']) {
    const ca = await issue(name, { authority: true })
    for (const serial of ['07', RANDOM])
      certificates.push(new X509Certificate((await issue('app', { serial }, ca)).cert).raw)
  }
  const file = join(directory, 'by-issuer')
  for (const issuer of [
    nameOf(UTF8, Buffer.from('old')),
    nameOf(PRINTABLE, Buffer.from('Old ')),
    nameOf(BMP, Buffer.from('old', 'utf16le').swap16()),
  ]) {
    writeFileSync(file, listOf(['07', RANDOM], issuer))
    const check = new RevocationList(file).currentCheck()
    expect(certificates.map((der) => check([der]) !== undefined)).toEqual([true, true, false, true])
  }
})

test('a truncated CRL, or one with trailing data, is rejected', () => {
  const whole = listOf(['0102', '0304'])
  for (let bytes = 0; bytes < whole.length; bytes++)
    expect(() => revokedSerials(whole.subarray(0, bytes))).toThrow(Error)
  expect(() => revokedSerials(Buffer.concat([whole, Buffer.from([0])]))).toThrow('trailing data')
})

test('the last valid CRL stays in force, and without one every client is rejected', async () => {
  const file = join(directory, 'list')
  const log = new MemoryLog()
  const list = new RevocationList(file, log)
  const one = new X509Certificate((await issue('one', { serial: '0a01' })).cert)
  const two = new X509Certificate((await issue('two', { serial: '0a02' })).cert)
  const who = () => [list.problem([one.raw]), list.problem([two.raw])]
  const missing = `open ${file}: no such file or directory`
  expect(who()).toEqual([missing, missing])
  expect(log.lines).toHaveLength(1)
  const revoked = 'transport: certificate serial 0a01 revoked'
  writeFileSync(file, listOf(['0a01']))
  expect(who()).toEqual([revoked, undefined])
  writeFileSync(file, listOf(['0a02', '0a01']).subarray(0, 30))
  expect(who()).toEqual([revoked, undefined])
  rmSync(file)
  expect(who()).toEqual([revoked, undefined])
  expect(log.lines).toHaveLength(2)
  writeFileSync(file, listOf([]))
  expect(who()).toEqual([undefined, undefined])
})
