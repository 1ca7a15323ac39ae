// Goal: the DER, PEM and name parsers never crash or hang, and accept nothing that Go rejects.
// Method: seeded mutations of valid chains, signed after the mutation, and verified by both.
import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import {
  parseCertificates,
  unusableCertificates,
} from '../../../../src/platform/tls/certificate-file.js'
import { DER, DerValue } from '../../../../src/platform/tls/der.js'
import { anchorsPem, type ChainCase, chain, problemOf } from '../../../platform/tls/chain-cases.js'
import {
  CLIENT_AUTH,
  der,
  extension,
  hex,
  IS_CA,
  integer,
  oid,
  type Parts,
  pemOf,
  pss,
  rsa,
  SERVER_AUTH,
  sequence,
  spkiOf,
  TRUE,
} from '../../../platform/tls/der-certificates.js'
import { VERIFIER_CASES } from '../../../platform/tls/verifier-cases.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { createRandom, pick, type Random } from '../../crash/random.js'
import { goProblems } from '../support/go-verifies.js'
import { describeWith } from '../support/requirements.js'

const CASES = Number(process.env.CERTIFICATE_CASES ?? 1000)
const TAGS = [...hex('0102030405060c1213141617181c1e1f2430318081828687a0a1a2a3a6a7')]
const BYTES = [...hex('000102072e2f303239405a7f8081ff')]
const [EMAIL, DNS, URI, IP] = [0x81, 0x82, 0x86, 0x87]
const NAME_PARTS = [...'..aA1*@:/?#%[]\\" ,_-<|\0\nä', '//', '%41', '%25', '::1', 'etcd', ', DNS:']
const PEM_PARTS = [
  ...'\n\n\r\t\v\0 #-=:A_\u2028',
  '-----',
  'a: b\n',
  '-----BEGIN ',
  '-----END ',
  '-----BEGIN CERTIFICATE-----\n',
  '-----END CERTIFICATE-----\n',
]

const list = (id: string, ...items: Buffer[]) => extension(id, sequence(...items), true)
const location = der(URI, 'http://a.etcd/ca')
const bases = [
  der(DNS, 'etcd'),
  der(URI, '.etcd'),
  der(EMAIL, 'a@etcd'),
  der(IP, hex('0a000000ff000000')),
]
const EXTENSIONS = [
  list('551d13', TRUE, integer(1)),
  list('551d11', der(DNS, 'a.etcd'), location, der(EMAIL, 'a@etcd'), der(IP, hex('0a000001'))),
  list(
    '551d1e',
    der(0xa0, ...bases.map((base) => sequence(base))),
    der(0xa1, sequence(der(DNS, 'b.etcd'))),
  ),
  list('551d25', SERVER_AUTH, CLIENT_AUTH),
  list('551d20', sequence(oid('2a01'))),
  list('551d21', sequence(oid('2a01'), oid('2a01'))),
  list('551d24', integer(0, 0x80), integer(1, 0x81)),
  list('551d1f', sequence(der(0xa0, der(0xa0, location)))),
  extension('551d0f', hex('03020284')),
  extension('551d36', integer(1)),
  extension('551d0e', der(0x04, 'a')),
  extension('551d23', sequence(der(0x80, 'a'))),
  extension('2b06010505070101', sequence(sequence(oid('2b06010505073002'), location))),
]
const [RSA, ED25519] = [rsa(1024), generateKeyPairSync('ed25519')]
const ALGORITHMS: readonly Parts[] = [
  {},
  { signer: RSA, spki: spkiOf(RSA), algorithm: sequence(oid('2a864886f70d01010b'), hex('0500')) },
  { signer: RSA, spki: spkiOf(RSA), algorithm: pss(32), saltLength: 32 },
  { signer: ED25519, spki: spkiOf(ED25519), algorithm: sequence(oid('2b6570')), hash: null },
]

function mutateBytes(random: Random, bytes: Buffer): Buffer {
  const at = random(bytes.length + 1)
  const added = pick(random, [[], [pick(random, BYTES)], [(bytes[at] ?? 0) ^ (1 << random(8))]])
  return Buffer.concat([bytes.subarray(0, at), Buffer.from(added), bytes.subarray(at + random(2))])
}

/** The value of an extension is an octet string with one element. */
const childrenOf = (value: DerValue): DerValue[] =>
  value.tag & 0x20 || (value.tag === DER.octetString && value.content.length > 1)
    ? value.children(value.tag)
    : []
const sizeOf = (value: DerValue): number =>
  childrenOf(value).reduce((sum, child) => sum + sizeOf(child), 1)

/** Changes one element, and corrects the lengths around it so that the parser gets that far. */
function mutateDer(random: Random, bytes: Buffer): Buffer {
  let left = random(sizeOf(DerValue.of(bytes)))
  function rewrite(value: DerValue): Buffer {
    const { tag, raw, content } = value
    const children = childrenOf(value)
    if (left-- !== 0) return children.length === 0 ? raw : der(tag, ...children.map(rewrite))
    return pick(random, [
      Buffer.alloc(0),
      Buffer.concat([raw, raw]),
      Buffer.concat([der(pick(random, TAGS)), raw]),
      Buffer.concat([Buffer.of(tag, 0x82, content.length >> 8, content.length), content]),
      der(pick(random, TAGS), content),
      der(tag | 0x20, der(DER.octetString, content)),
      der(tag, ...children.reverse().map((child) => child.raw)),
      der(tag, mutateBytes(random, content)),
      der(tag, mutateBytes(random, content)),
      mutateBytes(random, raw),
    ])
  }
  return rewrite(DerValue.of(bytes))
}

function mutateText(random: Random, original: string, parts: readonly string[]): string {
  let text = original
  for (let left = random(3); left > 0; left--) {
    const anywhere = random(text.length + 1)
    const lineStart = text.lastIndexOf('\n', anywhere) + 1
    const at = pick(random, [anywhere, anywhere, lineStart, Math.max(0, lineStart - 1)])
    text = text.slice(0, at) + pick(random, ['', ...parts]) + text.slice(at + random(2))
  }
  return text
}

const GENERATORS: Readonly<Record<string, (random: Random) => ChainCase>> = {
  DER: (random) => {
    const edit = (bytes: Buffer) => mutateDer(random, bytes)
    // Fixed times, so that no mutation yields one that passes between the two verdicts.
    const times = { notBefore: der(0x17, '010228000000Z'), notAfter: der(0x18, '21990228000000Z') }
    const parts = { ...pick(random, ALGORITHMS), ...times, extensions: EXTENSIONS }
    const target = random(5)
    if (target === 3 && parts.algorithm) parts.algorithm = edit(Buffer.from(parts.algorithm))
    const { anchors, presented } = chain(
      ...[0, 1, 2].map((at) => (at === target ? { ...parts, edit } : parts)),
    )
    const unneeded = target === 4 ? presented.slice(1).map(edit) : []
    return {
      anchors,
      presented: [...presented, ...unneeded],
      host: pick(random, ['', 'a.etcd', '10.0.0.1']),
    }
  },
  names: (random) => {
    const vary = (...texts: string[]) => mutateText(random, pick(random, texts), NAME_PARTS)
    const [tag, name] = pick(random, [
      [DNS, vary('a.etcd', '*.etcd', '')],
      [EMAIL, vary('a.b@a.etcd', '"a"@etcd')],
      [URI, vary('http://u:p@a.etcd:1/x?y#z', 'x://a.etcd', 'x://[::1]:1', 'urn:a', '//a', '')],
    ] as const)
    const base = der(tag, vary('etcd', '.etcd', 'a.etcd', 'a.b@a.etcd', ''))
    const constraints = list('551d1e', der(pick(random, [0xa0, 0xa1]), sequence(base)))
    const ca = random(2) === 0 ? {} : { extensions: [IS_CA, constraints] }
    const host = tag === DNS ? pick(random, ['', name, vary('a.etcd')]) : ''
    return { ...chain({ extensions: [list('551d11', der(tag, name))] }, ca), host }
  },
  PEM: (random) => {
    const valid = chain()
    const file = pick(random, ['', pemOf([hex('00')])]) + anchorsPem(valid)
    return { ...valid, anchors: mutateText(random, file, PEM_PARTS) }
  },
}

describeWith(['go-verifies'], 'certificate parsers', () => {
  test('Go agrees with the verdicts of the unit tests', () => {
    for (const [error, cases] of Object.entries(VERIFIER_CASES)) {
      const problems = goProblems(Object.values(cases))
      const differing = Object.keys(cases).filter(
        (_, at) => (problems[at] === '') !== (error === ''),
      )
      expect.soft(differing, error).toEqual([])
    }
  })

  test.each(Object.entries(GENERATORS))('mutated %s', (_, generate) => {
    const random = createRandom(testSeed())
    const accepted = Array.from({ length: CASES }, () => generate(random)).filter((one) => {
      const pem = anchorsPem(one)
      unusableCertificates(pem, 'trusted')
      // An anchor with a negative serial number is the one intended difference.
      return problemOf(one) === '' && !parseCertificates(pem).some((ca) => ca.hasNegativeSerial)
    })
    const problems = goProblems(accepted)
    const differences = accepted.flatMap((one, at) =>
      problems[at] === ''
        ? []
        : {
            go: problems[at],
            host: one.host,
            anchors: anchorsPem(one),
            sent: pemOf(one.presented),
          },
    )
    expect(differences.slice(0, 5)).toEqual([])
    expect(accepted.length / CASES).toBeGreaterThan(0.1)
    expect(accepted.length / CASES).toBeLessThan(0.9)
  })
})
