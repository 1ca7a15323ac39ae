import { createPublicKey, type KeyObject, sign } from 'node:crypto'
import { DER } from '../tls/der.js'

function element(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  const { length } = content
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length]
  return Buffer.concat([Uint8Array.of(tag, ...size), content])
}

const oid = (hex: string): Buffer => element(DER.oid, Buffer.from(hex, 'hex'))
const ECDSA_WITH_SHA256 = '2a8648ce3d040302'
const ORGANIZATION = '55040a'
const UTF8_STRING = 0x0c

/**
 * The smallest self-signed certificate that carries an ECDSA key in a TLS handshake, as PEM. Only
 * its key is checked, so it never expires. `@peculiar/x509` would block a running member to load.
 */
export function certificateFor(privateKey: KeyObject): string {
  const algorithm = element(DER.sequence, oid(ECDSA_WITH_SHA256))
  const organization = element(
    DER.sequence,
    oid(ORGANIZATION),
    element(UTF8_STRING, Buffer.from('etcd')),
  )
  const name = element(DER.sequence, element(DER.set, organization))
  const validity = element(
    DER.sequence,
    element(DER.utcTime, Buffer.from('700101000000Z')),
    element(DER.generalizedTime, Buffer.from('99991231235959Z')),
  )
  const publicKey = createPublicKey(privateKey).export({ type: 'spki', format: 'der' })
  const serial = element(DER.integer, Uint8Array.of(1))
  const signed = element(DER.sequence, serial, algorithm, name, validity, name, publicKey)
  const signature = element(DER.bitString, Uint8Array.of(0), sign('sha256', signed, privateKey))
  const base64 = element(DER.sequence, signed, algorithm, signature).toString('base64')
  const lines = base64.match(/.{1,64}/g) ?? []
  return ['-----BEGIN CERTIFICATE-----', ...lines, '-----END CERTIFICATE-----', ''].join('\n')
}
