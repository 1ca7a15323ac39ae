// Goal: a CA file trusts only its well-formed blocks, and unusable certificates are named. Method:
// one CA in many spellings, and the log of an identity while its files change.
import { generateKeyPairSync } from 'node:crypto'
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import {
  certificatesIn,
  parseCertificates,
  unusableCertificates,
} from '../../../src/platform/tls/certificate-file.js'
import { TlsIdentity } from '../../../src/platform/tls/tls.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { chain, problemOf } from './chain-cases.js'
import {
  authority,
  CLIENT_AUTH,
  certificate,
  curve,
  der,
  extension,
  hex,
  IS_CA,
  integer,
  LOOPBACK,
  NULL,
  nameOf,
  oid,
  type Parts,
  pemOf,
  SERVER_AUTH,
  SHARED_KEY,
  sequence,
  spkiOf,
} from './der-certificates.js'

mkdirSync('.tmp', { recursive: true })
const directory = mkdtempSync(join('.tmp', 'certificate-file-'))
afterAll(() => rmSync(directory, { recursive: true }))

const ROOT = authority('ca0')
const PEM = pemOf([ROOT])
const labelled = (prefix: string, pem = PEM) => pem.replaceAll(' CERT', ` ${prefix} CERT`)
const withSettings = (settings: Buffer) => pemOf([Buffer.concat([ROOT, sequence(settings)])])
const trusted = (settings: Buffer) => labelled('TRUSTED', withSettings(settings))

test.each<[string, boolean, number, string]>([
  ['among text and keys', true, 0, `# a\n${SHARED_KEY}text\n${PEM}more`],
  ['with an indented body', true, 0, PEM.replace(/^[^-]/gm, ' \t$&')],
  ['after an incomplete block', true, 1, `${PEM.slice(0, 99)}\n${PEM}`],
  ['with a header', true, 0, PEM.replace('\n', '\nComment: a\n\n')],
  ['with a header after a blank line', false, 1, PEM.replace('\n', '\n\nComment: a\n')],
  ['labelled TRUSTED', true, 0, labelled('TRUSTED')],
  ['labelled X509', true, 0, labelled('X509')],
  ['trusted for clients', true, 0, trusted(sequence(CLIENT_AUTH))],
  ['trusted for servers', false, 0, trusted(sequence(SERVER_AUTH))],
  ['rejected for clients', false, 0, trusted(der(0xa0, CLIENT_AUTH))],
  ['commented out', false, 0, PEM.replace(/^/gm, '# ')],
  ['with # before BEGIN', false, 0, `#${PEM}`],
  ['with # before END', false, 1, PEM.replace('-----END', '#$&')],
  ['with # in the body', false, 1, PEM.replace('\n', '\n####')],
  [
    'with wrong padding',
    false,
    1,
    PEM.replace(/=?\n-----END/, (end) => (end.startsWith('=') ? end.slice(1) : `=${end}`)),
  ],
  ['indented', false, 1, ` ${PEM}`],
  ['with text after BEGIN', false, 1, PEM.replace('\n', 'x\n')],
  ['with text after END', false, 1, `${PEM.trim()}x`],
  ['labelled OLD', false, 1, labelled('OLD')],
  ['with trailing data', false, 1, withSettings(NULL)],
])('a CA %s: trusted %s, with %i warnings', (_, isTrusted, warnings, anchors) => {
  expect(problemOf({ ...chain(), anchors }) === '').toBe(isTrusted)
  expect(unusableCertificates(anchors, 'trusted')).toHaveLength(warnings)
  if (warnings === 0)
    expect(certificatesIn(anchors)).toHaveLength(parseCertificates(anchors).length)
})

function saved(name: string, content: string): string {
  const path = join(directory, name)
  writeFileSync(`${path}.new`, content)
  renameSync(`${path}.new`, path)
  return path
}

const OWN = pemOf([certificate('app', 'ca0')])

/** The log of an identity that starts with this file, and of one that reloads it. */
function logsWith(name: 'ca' | 'cert', content: string): MemoryLog['lines'][] {
  const files = {
    certFile: saved('cert', OWN),
    keyFile: saved('key', SHARED_KEY),
    trustedCaFile: saved('ca', PEM + OWN),
  }
  const start = (log: MemoryLog) =>
    new TlsIdentity({
      ...files,
      ...{ clientCertFile: '', clientKeyFile: '', clientCertAuth: true, cipherSuites: [], log },
      ...{ minVersion: 'TLS1.2', maxVersion: undefined, skipServerVerification: false },
    })
  const [started, reloaded] = [new MemoryLog(), new MemoryLog()]
  const running = start(reloaded)
  expect(reloaded.lines).toEqual([])
  saved(name, content)
  for (const identity of [running, running, start(started)]) identity.serverContext()
  return [started.lines, reloaded.lines.filter(({ message }) => !message.startsWith('reloaded'))]
}

test.each<['ca' | 'cert', string, Parts]>([
  ['ca', 'elliptic curve', { spki: spkiOf(curve('secp256k1')) }],
  ['ca', 'the key is not', { spki: spkiOf(generateKeyPairSync('ed448')) }],
  ['ca', 'CA:TRUE', { extensions: [extension('551d0f', hex('03020204'))] }],
  ['ca', 'keyCertSign', { extensions: [IS_CA, extension('551d0f', hex('03020780'))] }],
  ['ca', 'critical', { extensions: [extension('2a01', NULL, true)] }],
  ['cert', 'negative serial', { serial: integer(200) }],
  ['cert', 'algorithm', { algorithm: sequence(oid('2a8648ce3d040301')), hash: 'sha224' }],
  ['cert', 'version 3', { version: '', extensions: [LOOPBACK] }],
  ['cert', "issuer's name", { issuer: nameOf('CA0') }],
])('the %s file is reported at startup and on reload: %s', (name, text, parts) => {
  const reason = expect.stringContaining(text)
  const fields = { file: join(directory, name), line: 2, subject: 'CN=odd', reason }
  const content = `\n${pemOf([certificate('odd', 'ca0', parts), ROOT])}`
  expect(logsWith(name, content)).toMatchObject([[{ fields }], [{ fields }]])
})

test('an empty or corrupt CA file is reported, and is not reloaded', () => {
  const saying = (text: string) => [{ message: expect.stringContaining(text) }]
  const kept = saying('last good CAs')
  expect(logsWith('ca', '')).toMatchObject([saying('no usable certificate'), kept])
  expect(logsWith('ca', PEM + pemOf([NULL]))).toMatchObject([saying('cannot be used'), kept])
})
