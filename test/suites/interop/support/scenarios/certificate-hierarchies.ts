/**
 * Generates certificate hierarchies as CA rotations leave them, with occasional defects. It writes
 * DER itself, because libraries do not issue defective certificates.
 */
import { constants, generateKeyPairSync, type KeyPairKeyObjectResult, sign } from 'node:crypto'
import {
  curve,
  der,
  extension,
  hex,
  integer,
  NULL,
  nameOf,
  oid,
  rsa,
  sequence,
  TRUE,
  timeIn,
} from '../../../../platform/tls/der-certificates.js'
import type { Random } from '../../../crash/random.js'

const KEYS = [
  ...['P-256', 'P-256', 'P-256', 'P-256', 'P-384'].map(curve),
  generateKeyPairSync('ed25519'),
  rsa(1024),
  rsa(2048),
]
const UNSUPPORTED_KEYS = [rsa(768), curve('brainpoolP256r1'), generateKeyPairSync('ed448')]

const HASHES = {
  sha256: { rsa: '0b', ec: '040302', id: '608648016503040201', bytes: 32 },
  sha384: { rsa: '0c', ec: '040303', id: '608648016503040202', bytes: 48 },
  sha1: { rsa: '05', ec: '0401', id: '2b0e03021a', bytes: 20 },
}
const USAGES = ['2b06010505070301', '2b06010505070302', '551d2500', '2b06010505070303']
const POLICIES = ['2a01', '2a02', '551d2000']
const DOMAINS = ['a.etcd', 'b.a.etcd', 'A.Etcd', 'etcd', '*.etcd', '*.a.etcd', 'a*.etcd', 'a.etcd.']
const HOSTS = ['a.etcd', 'a.etcd', 'b.a.etcd', 'a.etcd.', 'B.etcd', 'etcd', '127.0.0.1', '::1']
const NAMES = [
  ...DOMAINS.map((domain) => der(0x82, domain)),
  ...['7f000001', '0a000001', '1'.padStart(32, '0')].map((address) => der(0x87, hex(address))),
  ...['spiffe://a.etcd/x', 'https://u@b.etcd:1/', 'urn:x'].map((uri) => der(0x86, uri)),
  ...['root@a.etcd', 'Root@other'].map((mailbox) => der(0x81, mailbox)),
]
const CONSTRAINTS = [
  ...['etcd', '.etcd', 'a.etcd', 'other', ''].map((domain) => der(0x82, domain)),
  ...['7f000000ff000000', '0a000000ffffff00'].map((network) => der(0x87, hex(network))),
  ...['a.etcd', '.etcd'].map((domain) => der(0x86, domain)),
  ...['root@a.etcd', 'etcd'].map((mailbox) => der(0x81, mailbox)),
  der(0xa4, nameOf('ca')),
]

interface Identity {
  readonly name: string
  readonly keys: KeyPairKeyObjectResult
}

export interface Hierarchy {
  readonly anchors: readonly Buffer[]
  /** The leaf first. */
  readonly presented: readonly Buffer[]
  /** The leaf's private key in PEM. */
  readonly key: string
  /** The name for which a server is verified; '' for a client. */
  readonly host: string
}

export function generateHierarchy(random: Random): Hierarchy {
  const chance = (percent: number) => random(100) < percent
  const pick = <T>(items: readonly T[]) => items[random(items.length)] as T
  const some = <T>(items: readonly T[]) => [...new Set([pick(items), pick(items)])]
  const maybe = (percent: number, make: () => Buffer) => (chance(percent) ? make() : '')
  const [hasPolicies, hasConstraints] = [chance(25), chance(30)]

  function extensionsOf(isCa: boolean): Buffer {
    const subtrees = (tag: number) => der(tag, ...some(CONSTRAINTS).map((base) => sequence(base)))
    const basic = [chance(isCa ? 97 : 10) ? TRUE : '', maybe(15, () => integer(random(3)))]
    const skip = (tag: number) => maybe(60, () => integer(random(3), tag))
    const usualNames = [der(0x82, '*.etcd'), der(0x87, hex('7f000001'))]
    const withPolicies = (percent: number, id: string, make: () => Buffer) =>
      maybe(hasPolicies ? percent : 0, () => extension(id, make(), true))
    return sequence(
      maybe(isCa ? 97 : 50, () => extension('551d13', sequence(...basic), true)),
      maybe(50, () => extension('551d0f', der(0x03, Buffer.of(0, chance(95) ? 0x84 : 0x20)), true)),
      maybe(isCa ? 8 : 30, () => extension('551d25', sequence(...some(USAGES).map(oid)))),
      maybe(isCa ? 5 : 90, () =>
        extension('551d11', sequence(...(chance(50) ? usualNames : some(NAMES)))),
      ),
      maybe(50, () => extension('551d0e', der(0x04, pick(['a', 'b'])), chance(2))),
      maybe(50, () =>
        extension(
          '551d23',
          sequence(
            der(0x80, pick(['a', 'b'])),
            maybe(20, () => integer(9, 0x82)),
          ),
        ),
      ),
      maybe(isCa && hasConstraints ? 50 : 0, () =>
        extension('551d1e', sequence(subtrees(chance(60) ? 0xa0 : 0xa1)), chance(50)),
      ),
      withPolicies(85, '551d20', () => sequence(...some(POLICIES).map((id) => sequence(oid(id))))),
      withPolicies(30, '551d21', () =>
        sequence(sequence(oid(pick(POLICIES)), oid(pick(POLICIES)))),
      ),
      withPolicies(50, '551d24', () => sequence(skip(0x80), skip(0x81))),
      withPolicies(20, '551d36', () => integer(random(2))),
      extension('2a03', NULL, chance(2)),
      maybe(1, () => extension('2a03', NULL)),
    )
  }

  function issue(subject: Identity, issuer: Identity, isCa: boolean): Buffer {
    const { privateKey: key } = issuer.keys
    const hashName = chance(2) ? 'sha1' : pick(['sha256', 'sha384'] as const)
    const hash = HASHES[hashName]
    const isPss = key.asymmetricKeyType === 'rsa' && chance(30)
    const hashId = sequence(oid(hash.id), NULL)
    const pss = sequence(
      der(0xa0, hashId),
      der(0xa1, sequence(oid('2a864886f70d010108'), hashId)),
      der(0xa2, integer(hash.bytes)),
    )
    const algorithms: Record<string, Buffer> = {
      rsa: sequence(oid(`2a864886f70d0101${isPss ? '0a' : hash.rsa}`), isPss ? pss : NULL),
      ec: sequence(oid(`2a8648ce3d${hash.ec}`)),
      ed25519: sequence(oid('2b6570')),
      ed448: sequence(oid('2b6571')),
    }
    const type = key.asymmetricKeyType ?? ''
    const algorithm = algorithms[type] as Buffer
    const isVersion1 = chance(4)
    const [from, to] = chance(95) ? [-2, 2] : pick([[-4, -2] as const, [2, 4] as const])
    const signed = sequence(
      isVersion1 ? '' : der(0xa0, integer(2)),
      integer(chance(1) && !isCa ? 200 : 1 + random(100)),
      algorithm,
      nameOf(issuer.name),
      sequence(timeIn(from), timeIn(to)),
      nameOf(subject.name),
      subject.keys.publicKey.export({ format: 'der', type: 'spki' }),
      isVersion1 ? '' : der(0xa3, extensionsOf(isCa)),
    )
    const padding = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: hash.bytes }
    const canPad =
      isPss && hash.bytes < HASHES.sha384.bytes + Number(issuer.keys !== UNSUPPORTED_KEYS[0])
    const data = chance(2) ? Buffer.from('forged') : signed
    const signature = sign(type.startsWith('ed') ? null : hashName, data, {
      key,
      ...(canPad && padding),
    })
    return sequence(signed, algorithm, der(0x03, Buffer.of(0), signature))
  }

  // Few names and keys, so that CAs often share one of them.
  const identity = (names: readonly string[]): Identity => ({
    name: pick(names),
    keys: pick(chance(2) ? UNSUPPORTED_KEYS : KEYS),
  })
  const CA_NAMES = ['ca', 'ca', 'CA', 'old', 'new']
  const line = Array.from({ length: 1 + random(3) }, () => identity(CA_NAMES))
  const cas = [...line, identity(CA_NAMES)]
  const [anchors, intermediates]: [Buffer[], Buffer[]] = [[], []]
  for (const [at, ca] of line.entries()) {
    const certificate = issue(ca, line[at - 1] ?? ca, true)
    if (chance(at === 0 ? 90 : 10)) anchors.push(certificate)
    if (chance(at === 0 ? 30 : 95)) intermediates.unshift(certificate)
  }
  // Renewed, cross-signed and unrelated CAs.
  for (let left = random(4); left > 0 || anchors.length === 0; left--) {
    const [ca, list] = [pick(cas), chance(50) ? anchors : intermediates]
    list.splice(random(list.length + 1), 0, issue(ca, chance(50) ? ca : pick(cas), true))
  }
  const own = identity(['app', 'app', 'app', 'a.etcd', 'ca'])
  const leaf = issue(own, chance(3) ? own : (line.at(-1) as Identity), false)
  // Unlike Go, we allow a negative serial number in an anchor.
  if (chance(3) && !leaf.subarray(0, 16).includes(integer(200))) anchors.push(leaf)
  const key = own.keys.privateKey.export({ format: 'pem', type: 'pkcs8' }).toString()
  return { anchors, presented: [leaf, ...intermediates], key, host: chance(60) ? '' : pick(HOSTS) }
}
