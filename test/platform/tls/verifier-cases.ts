/** For each check of the certificate verifier, a chain that only this check rejects. */
import { generateKeyPairSync } from 'node:crypto'
import { DerValue } from '../../../src/platform/tls/der.js'
import { anchorsPem, type ChainCase, chain } from './chain-cases.js'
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
  NULL,
  nameOf,
  oid,
  type Parts,
  pss,
  rsa,
  SERVER_AUTH,
  SHARED_KEYS,
  sequence,
  spkiOf,
  TRUE,
  timeIn,
} from './der-certificates.js'

const has = (...extensions: Buffer[]): Parts => ({ extensions })
const ca = (...extensions: Buffer[]) => has(IS_CA, ...extensions)
const list = (id: string, ...items: Buffer[]) => extension(id, sequence(...items))
const leafWith = (id: string, value: string, isCritical = false) =>
  chain(has(extension(id, hex(value), isCritical)))
const textName = (tag: number) => (name: string) => der(tag, name)
const [email, dns, uri] = [textName(0x81), textName(0x82), textName(0x86)]
const ip = (digits: string) => der(0x87, hex(digits))
const named = (name: Buffer) => has(list('551d11', name))
const server = (name: Buffer, host: string) => ({ ...chain(named(name)), host })
const subtree = (base: Buffer, tag = 0xa0) => list('551d1e', der(tag, sequence(base)))
const permits = (base: Buffer, name: Buffer) => chain(named(name), ca(subtree(base)))
const excludes = (base: Buffer, name: Buffer) => chain(named(name), ca(subtree(base, 0xa1)))
const attribute = (value: string) => sequence(der(0x31, sequence(oid('55040a'), hex(value))))
const subject = (value: string) => chain({ subject: attribute(value) })
const until = (tag: number, time: string) => chain({ notAfter: der(tag, time) })
const pathLength = (length: number) => has(list('551d13', TRUE, integer(length)))
const pinned = (leaf: Buffer) => ({ anchors: [leaf], presented: [leaf], host: '' })
const sentWith = (...others: Buffer[]) => ({ ...chain(), presented: [LEAF, ...others] })
const keyed = (key: Buffer, ...algorithm: Buffer[]) =>
  chain({ spki: sequence(sequence(...algorithm), der(0x03, hex('00'), key)) })
const rsaKey = (modulus: string, exponent = '03', parameters = [NULL]) =>
  keyed(
    sequence(der(2, hex(modulus)), der(2, hex(exponent))),
    oid('2a864886f70d010101'),
    ...parameters,
  )
const ecKey = (point: Buffer) => keyed(point, oid('2a8648ce3d0201'), oid('2a8648ce3d030107'))
const signedBy = (signer: typeof RSA, algorithm: Buffer, parts: Parts = {}) =>
  chain({ signer, algorithm, ...parts }, { spki: spkiOf(signer) })
const policy = (id: string) => list('551d20', sequence(oid(id)))
const mapping = (from: string, to: string) => list('551d21', sequence(oid(from), oid(to)))

const [RSA, ED25519] = [rsa(1024), generateKeyPairSync('ed25519')]
const RSA_SHA256 = sequence(oid('2a864886f70d01010b'), NULL)
const SHA1: Parts = { algorithm: sequence(oid('2a8648ce3d0401')), hash: 'sha1' }
const ED448 = spkiOf(generateKeyPairSync('ed448'))
const MODULUS = '7f'.repeat(256)
const POINT = spkiOf(SHARED_KEYS).subarray(-65)
const LEAF = certificate('app', 'ca0')
const [A, B, ANY] = ['2a01', '2a02', '551d2000']
const EXPLICIT = list('551d24', integer(0, 0x80))
const NO_MAPPING = list('551d24', integer(0, 0x80), integer(0, 0x81))
const NO_ANY = extension('551d36', integer(0))

/** The cases by a part of their error; '' for those that are accepted. Go has the same verdicts. */
export const VERIFIER_CASES: Readonly<Record<string, Readonly<Record<string, ChainCase>>>> = {
  '': {
    'two intermediate CAs': chain({}, pathLength(0), pathLength(1), pathLength(2)),
    'a leaf that is trusted by itself': pinned(LEAF),
    'a root of version 1': chain({}, { version: '', extensions: [] }),
    'version 1 with extensions': chain({ version: '', ...has(extension(A, NULL, true)) }),
    'a root signed with SHA-1': chain({}, SHA1),
    'a root with a PEM header': {
      ...chain(),
      anchors: anchorsPem(chain()).replace('\n', '\nComment: a\n'),
    },
    'a renewed root': {
      ...chain(),
      anchors: [authority('ca0', 'ca0', { notAfter: timeIn(-1) }), authority('ca0')],
    },
    'CAs that have signed each other': {
      anchors: [authority('root')],
      presented: [
        LEAF,
        authority('ca0', 'b'),
        authority('b', 'ca0'),
        authority('b', 'c'),
        authority('c', 'root'),
      ],
      host: '',
    },
    RSA: signedBy(RSA, RSA_SHA256),
    'RSA-PSS': signedBy(RSA, pss(32), { saltLength: 32 }),
    Ed25519: signedBy(ED25519, sequence(oid('2b6570')), { hash: null }),
    'an RSA leaf': rsaKey(MODULUS),
    'the usage clientAuth': chain(has(list('551d25', CLIENT_AUTH))),
    'any usage': chain(has(list('551d25', oid('551d2500')))),
    'a key usage without bits': chain({}, ca(extension('551d0f', hex('03020000')))),
    'a permitted domain': permits(dns('A.etcd'), dns('b.a.Etcd')),
    'a permitted address': permits(ip('0a000000ff800000'), ip('0a000001')),
    'a permitted URI': permits(uri('.etcd'), uri('spiffe://u@a.etcd:1/x%20?%#y')),
    'a permitted mailbox': permits(email('a@etcd'), email('a@ETCD')),
    'a permitted mail domain': permits(email('etcd'), email('a@etcd')),
    'a relative URI': chain(named(uri('a/b:c'))),
    'a sibling of an excluded domain': excludes(dns('a.etcd'), dns('b.etcd')),
    'a wildcard in another domain': excludes(dns('a.etcd'), dns('*.other')),
    'a wildcard without a domain': excludes(dns('a'), dns('*')),
    'data after basic constraints': leafWith('551d13', '30000500'),
    'an unneeded Ed448 CA': sentWith(authority('x', 'x', { spki: ED448 })),
    'a second root without the limits of the first': {
      ...chain(),
      anchors: [authority('ca0', 'ca0', ca(list('551d25', SERVER_AUTH))), authority('ca0')],
    },
    "the CA's name with another key": chain({ subject: nameOf('ca0'), spki: spkiOf(RSA) }),
    "the CA's name and key with another host": chain({
      subject: nameOf('ca0'),
      ...named(dns('a')),
    }),
    'a policy mapped under any': chain(
      has(policy(B)),
      ca(policy(ANY), mapping(A, B), EXPLICIT),
      {},
    ),
    'a mapping without policies': chain({}, ca(mapping(A, ANY)), {}),
    'an opaque URI': chain(named(uri('urn:a:%'))),
    'a URI with an IPv6 address': chain(named(uri('https://[::1]:2379'))),
    'a wildcard': server(dns('*.etcd'), 'A.etcd.'),
    'an IPv6 address': server(ip('1'.padStart(32, '0')), '::1'),
    'a required policy': chain(has(policy(A)), ca(policy(A), EXPLICIT), {}),
    'any policy': chain(has(policy(ANY)), ca(policy(A), EXPLICIT), {}),
    'a mapped policy': chain(has(policy(B)), ca(policy(A), mapping(A, B), EXPLICIT), {}),
    'a policy with a large number': chain(has(policy('69ffffffffff01'))),
    'a time with a zone': until(0x17, '4901010000+0100'),
    'a time after 2049': until(0x18, '99991231235959Z'),
    PrintableString: subject('13032a2641'),
    NumericString: subject('120131'),
    IA5String: subject('160140'),
    T61String: subject('1401e4'),
    BMPString: subject('1e0200e4'),
  },
  'unknown authority': {
    'a forged leaf': chain({ signer: curve('P-256') }),
    'a forged intermediate CA': chain({}, { signer: curve('P-256') }, {}),
    'a forged RSA signature': signedBy(RSA, RSA_SHA256, { hash: 'sha384' }),
    "an algorithm that is not the key's": chain({ algorithm: RSA_SHA256 }),
    'SHA-1': chain(SHA1),
    'RSA with SHA-1': signedBy(RSA, sequence(oid('2a864886f70d010105'), NULL), { hash: 'sha1' }),
    'a short salt': signedBy(RSA, pss(16), { saltLength: 16 }),
    'Ed25519 with parameters': signedBy(ED25519, sequence(oid('2b6570'), NULL), { hash: null }),
    'a CA with a short key': signedBy(rsa(768), RSA_SHA256),
    'another issuer name': chain({ issuer: nameOf('CA0') }),
    'a root that is only presented': { ...sentWith(authority('ca0')), anchors: [] },
    'another leaf that is trusted': { ...chain({ serial: integer(2) }), anchors: [LEAF] },
    'an issuer that is no CA': chain({}, has(list('551d13')), {}),
    'an issuer with CA:FALSE': chain({}, has(list('551d13', hex('010100'))), {}),
    'a root without basic constraints': chain({}, has()),
    'an intermediate CA of version 1': chain({}, { version: '' }, {}),
    'a CA without keyCertSign': chain({}, ca(extension('551d0f', hex('03020780')))),
    'too many signature checks': chain({}, ...Array.from({ length: 101 }, () => ({}))),
  },
  'expired or is not yet valid': {
    'an expired leaf': chain({ notAfter: timeIn(-1) }),
    'a future leaf': chain({ notBefore: timeIn(1) }),
    'an expired intermediate CA': chain({}, { notAfter: timeIn(-1) }, {}),
    'an expired root': chain({}, { notAfter: timeIn(-1) }),
    'the year 1950': until(0x17, '500101000000Z'),
  },
  'too many intermediates': { 'a path length of 0': chain({}, {}, pathLength(0)) },
  'unhandled critical': {
    'in the leaf': leafWith(A, '0500', true),
    'in the root': chain({}, ca(extension(A, NULL, true))),
    'after a unique id': chain({
      uniqueIds: hex('810100820100'),
      ...has(extension(A, NULL, true)),
    }),
    'only unknown names': leafWith('551d11', '300388012a', true),
    'an unknown constraint': leafWith('551d1e', '300ba009300388012a30028200', true),
  },
  'incompatible key usage': {
    'in a client': chain(has(list('551d25', SERVER_AUTH))),
    'in a server': { ...chain(has(list('551d25', CLIENT_AUTH))), host: 'a' },
    'in a CA': chain({}, ca(list('551d25', SERVER_AUTH))),
    'in a trusted leaf': pinned(certificate('a', 'a', has(list('551d25', SERVER_AUTH)))),
  },
  'is not permitted': {
    'a partial label': permits(dns('a.etcd'), dns('ba.etcd')),
    'the parent of subdomains': permits(dns('.etcd'), dns('etcd')),
    'a wider wildcard': permits(dns('a.etcd'), dns('*.etcd')),
    'an address': permits(ip('0a000000ff800000'), ip('0a800001')),
    'another address family': permits(ip('00'.repeat(8)), ip('01'.repeat(16))),
    'a URI': permits(uri('a.etcd'), uri('x://a.etcd@b.etcd')),
    'a mailbox': permits(email('a@etcd'), email('A@etcd')),
    'a mail domain': permits(email('etcd'), email('a@b')),
    'by a distant CA': chain(named(dns('b')), {}, ca(subtree(dns('a')))),
    'in a CA': chain({}, ca(list('551d11', dns('b'))), ca(subtree(dns('a')))),
  },
  'is excluded': {
    'a domain': excludes(dns('a'), dns('A')),
    'every domain': excludes(dns(''), dns('a')),
    'a wildcard': excludes(dns('a.etcd'), dns('*.etcd')),
  },
  'cannot be matched': {
    'a trailing dot': excludes(dns('a'), dns('a.')),
    'a URI with an address': excludes(uri('a'), uri('x://10.0.0.1')),
    'a URI without a host': excludes(uri('a'), uri('urn:a')),
    'a malformed mailbox': excludes(email('a'), email('a..b@b')),
    'a malformed mail domain': excludes(email('a'), email('b@a.')),
  },
  'valid for': {
    'another host': server(dns('a.etcd'), 'b.etcd'),
    'a wildcard for two labels': server(dns('*.etcd'), 'a.b.etcd'),
    'the root domain': server(dns('.'), '.'),
    'a name in a constructed string': server(der(0xa2, der(0x04, 'a')), 'a'),
    'a name in version 1': { ...chain({ version: '', ...named(dns('a')) }), host: 'a' },
  },
  'invalid policies': {
    'another policy': chain(has(policy(B)), ca(policy(A), EXPLICIT), {}),
    'required by the leaf': chain(has(EXPLICIT)),
    'required further down': chain({}, {}, ca(list('551d24', integer(2, 0x80))), {}),
    'mapped away': chain(has(policy(A)), ca(policy(A), mapping(A, B), EXPLICIT), {}),
    'mapped from another': chain(has(policy(B)), ca(policy(A), mapping(B, B), EXPLICIT), {}),
    'mapped to any': chain({}, ca(policy(A), mapping(A, ANY)), {}),
    'mapped from any': chain({}, ca(policy(A), mapping(ANY, A)), {}),
    'an inhibited mapping': chain(
      has(policy(B)),
      ca(policy(A), mapping(A, B)),
      ca(policy(A), NO_MAPPING),
      {},
    ),
    'an inhibited any in a CA': chain(
      has(policy(A)),
      ca(policy(ANY)),
      ca(policy(ANY), EXPLICIT, NO_ANY),
      {},
    ),
    'an inhibited any in a self-issued leaf': chain(
      { subject: nameOf('ca0'), spki: spkiOf(RSA), ...has(policy(ANY)) },
      ca(policy(A), EXPLICIT, NO_ANY),
      {},
    ),
    'an inhibited any': chain(has(policy(ANY)), ca(policy(A), EXPLICIT, NO_ANY), {}),
  },
  'public key': {
    short: rsaKey('7f'.repeat(128)),
    Ed448: chain({ spki: ED448 }),
    'a negative modulus': rsaKey(`80${MODULUS}`),
  },
  'malformed public key': {
    'the exponent 0': rsaKey(MODULUS, '00'),
    'unused bits': chain({
      spki: sequence(sequence(oid('2b6570')), der(0x03, hex('01'), Buffer.alloc(31))),
    }),
  },
  'NULL parameters': { 'an RSA key': rsaKey(MODULUS, '03', []) },
  'elliptic curve': {
    secp256k1: chain({ spki: spkiOf(curve('secp256k1')) }),
    'a curve that is no OID': keyed(
      POINT,
      oid('2a8648ce3d0201'),
      der(0x04, hex('2a8648ce3d030107')),
    ),
    compressed: ecKey(Buffer.concat([hex('02'), POINT.subarray(1, 33)])),
  },
  'failed to parse': { 'a point off its curve': ecKey(Buffer.alloc(65, 4)) },
  'trailing data': { 'after a certificate': sentWith(Buffer.concat([LEAF, NULL])) },
  'malformed certificate': { empty: sentWith(sequence()) },
  'invalid version': { 'version 4': chain({ version: der(0xa0, integer(3)) }) },
  'negative serial': { 'in a leaf': chain({ serial: integer(200) }) },
  "don't match": { 'two algorithms': chain({ outerAlgorithm: RSA_SHA256 }) },
  'invalid attribute value': {
    UTF8String: subject('0c01ff'),
    PrintableString: subject('13015f'),
    NumericString: subject('120141'),
    IA5String: subject('160180'),
    BMPString: subject('1e02ffff'),
    'half a BMP character': subject('1e0141'),
    UniversalString: subject('1c0400000041'),
    'in the issuer': chain({ issuer: attribute('13015f') }),
  },
  'malformed validity': {
    'February 30': until(0x17, '490230000000Z'),
    'no seconds': until(0x18, '209901010000Z'),
    'a zone of 0': until(0x17, '490101000000+0000'),
    'a zone of 99 hours': until(0x17, '490101000000+9900'),
    'another type': until(0x0c, '20990101000000Z'),
  },
  duplicate: {
    extensions: chain(ca(IS_CA)),
    policies: chain(has(list('551d20', sequence(oid(A)), sequence(oid(A))))),
  },
  'x509: malformed': {
    'an extension without a value': chain(has(sequence(oid(A)))),
    'a domain': chain(named(dns('ä'))),
    'a mailbox': chain(named(email('ä@a'))),
    'an address': chain(named(ip('0a00'))),
    ...Object.fromEntries(
      [
        'x:\t',
        ':a',
        '%',
        'x://a/%',
        'x:#%',
        'x://%@a',
        'x://a b',
        'x://a.',
        'x://a:b',
        'x://[1]',
        'http://a:1:2',
      ].map((text) => [`the URI ${text}`, chain(named(uri(text)))]),
    ),
    'a domain constraint': chain(has(subtree(dns('.')))),
    'a mailbox constraint': chain(has(subtree(email('@a')))),
    'a mail domain constraint': chain(has(subtree(email('a.')))),
    'a URI constraint': chain(has(subtree(uri('a.')))),
    'an address as a URI constraint': chain(has(subtree(uri('10.0.0.1')))),
    'a mask with a gap': chain(has(subtree(ip('0a000000ff00ff00')))),
    'a short network': chain(has(subtree(ip('0aff')))),
  },
  'x509: invalid': {
    'constraints in the wrong order': leafWith('551d1e', '300ca10430028200a00430028200'),
    'data after constraints': leafWith('551d1e', '3006a004300282000500'),
    'a mapping to nothing': chain(has(list('551d21', sequence(oid(A), NULL)))),
    'a mapping from nothing': chain(has(list('551d21', sequence(NULL, oid(A))))),
    'a subject key id': leafWith('551d0e', '0500'),
  },
  'empty name constraints': { 'no subtree': leafWith('551d1e', '3000') },
  'marked critical': { 'a key id': leafWith('551d0e', '0400', true) },
  'asn1: ': {
    'an authority key id': leafWith('551d23', '0500'),
    'a distribution point': leafWith('551d1f', '30063004a0020500'),
    'an access method': leafWith('2b06010505070101', '30053003020101'),
    'a signature': sentWith(
      sequence(
        ...DerValue.of(LEAF)
          .children(0x30)
          .slice(0, 2)
          .map(({ raw }) => raw),
        hex('03020101'),
      ),
    ),
    'an attribute type': chain({
      subject: sequence(der(0x31, sequence(oid('2a8880808000'), hex('0c00')))),
    }),
    'an algorithm': chain({ algorithm: sequence(NULL) }),
    'a missing element': leafWith('551d20', '30023000'),
    'a truncated element': leafWith('551d0e', '040200'),
    'a padded length': leafWith('551d13', '308100'),
    'a long tag': leafWith('551d11', '30021f00'),
    'the boolean 1': leafWith('551d13', '3003010101'),
    'a padded integer': chain({ serial: hex('02020001') }),
    'another type than integer': leafWith('551d36', '040101'),
    'a negative path length': chain(pathLength(255)),
    'a padded OID': leafWith('55801d13', '3000'),
    'a large OID': leafWith('2a8880808000', '0500'),
    'another type than bit string': leafWith('551d0f', '04020004'),
    'unused bits that are set': leafWith('551d0f', '03020784'),
    'eight unused bits': leafWith('551d0f', '03020800'),
  },
}

/** Keys that Go parses, and rejects only when it uses them. */
export const UNUSABLE_KEYS: Readonly<Record<string, ChainCase>> = {
  'more than 8192 bits': rsaKey('7f'.repeat(1025)),
  'the exponent 1': rsaKey(MODULUS, '01'),
  'an exponent of 32 bits': rsaKey(MODULUS, '0080000001'),
}
