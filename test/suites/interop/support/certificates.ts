import 'reflect-metadata'
import { webcrypto } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as x509 from '@peculiar/x509'

x509.cryptoProvider.set(webcrypto)
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const DAY_MS = 24 * 3600 * 1000

/** Paths of a certificate and its key, in PEM. */
export interface CertificateFiles {
  readonly certFile: string
  readonly keyFile: string
}

async function pemOf(key: webcrypto.CryptoKey): Promise<string> {
  const bytes = await webcrypto.subtle.exportKey('pkcs8', key)
  return x509.PemConverter.encode(bytes, 'PRIVATE KEY')
}

function validity(): { notBefore: Date; notAfter: Date } {
  return { notBefore: new Date(Date.now() - DAY_MS), notAfter: new Date(Date.now() + DAY_MS) }
}

/** A CA in a directory, which issues certificates for 127.0.0.1. */
export class Authority {
  readonly caFile: string
  readonly #directory: string
  readonly #keys: webcrypto.CryptoKeyPair
  readonly #name: string
  #serial = 1

  private constructor(directory: string, name: string, keys: webcrypto.CryptoKeyPair) {
    this.#directory = directory
    this.#name = `CN=${name}`
    this.#keys = keys
    this.caFile = join(directory, `${name}.pem`)
  }

  static async create(directory: string, name = 'ca'): Promise<Authority> {
    const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
    const authority = new Authority(directory, name, keys)
    const certificate = await x509.X509CertificateGenerator.createSelfSigned({
      ...validity(),
      serialNumber: '01',
      name: authority.#name,
      keys,
      signingAlgorithm: ALGORITHM,
      extensions: [
        new x509.BasicConstraintsExtension(true, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
      ],
    })
    writeFileSync(authority.caFile, certificate.toString('pem'))
    return authority
  }

  /**
   * Issues a server and client certificate with 127.0.0.1 as IP SAN, or `dnsName` as its only name.
   * Overwrites `name`.pem.
   */
  async issue(name: string, commonName = name, dnsName?: string): Promise<CertificateFiles> {
    const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
    this.#serial += 1
    const certificate = await x509.X509CertificateGenerator.create({
      ...validity(),
      serialNumber: this.#serial.toString(16).padStart(4, '0'),
      subject: `CN=${commonName}`,
      issuer: this.#name,
      publicKey: keys.publicKey,
      signingKey: this.#keys.privateKey,
      signingAlgorithm: ALGORITHM,
      extensions: [
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension([
          x509.ExtendedKeyUsage.serverAuth,
          x509.ExtendedKeyUsage.clientAuth,
        ]),
        new x509.SubjectAlternativeNameExtension([
          dnsName === undefined
            ? { type: 'ip', value: '127.0.0.1' }
            : { type: 'dns', value: dnsName },
        ]),
      ],
    })
    const files = {
      certFile: join(this.#directory, `${name}.pem`),
      keyFile: join(this.#directory, `${name}-key.pem`),
    }
    writeFileSync(files.keyFile, await pemOf(keys.privateKey))
    writeFileSync(files.certFile, certificate.toString('pem'))
    return files
  }
}
