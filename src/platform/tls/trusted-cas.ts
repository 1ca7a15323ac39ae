import type { X509Certificate } from 'node:crypto'
import { failureText } from '../../base/failure-text.js'
import type { Log } from '../../ports/log.js'
import { keyDigestOf } from './certificate.js'
import {
  certificateBlocks,
  certificatesIn,
  parseCertificates,
  unusableCertificates,
  warnOfUnusable,
} from './certificate-file.js'
import type { Anchor, Usage } from './certificate-path.js'
import { assertCompletePem, fileStamp, readPem } from './pem-files.js'

/** An immutable set of trusted CAs. A reload creates a new object. */
export class Trust {
  readonly pem: string
  #anchors: readonly X509Certificate[] | undefined
  #parsed: readonly Anchor[] | undefined
  #byKey: readonly (readonly [digest: string, anchor: Anchor])[] | undefined

  constructor(pem: string) {
    this.pem = pem
  }

  /** Parsed lazily, because the system's bundle is large. */
  get anchors(): readonly X509Certificate[] {
    this.#anchors ??= certificatesIn(this.pem)
    return this.#anchors
  }

  /** The same CAs, for verifying chains. */
  get parsed(): readonly Anchor[] {
    this.#parsed ??= parseCertificates(this.pem)
    return this.#parsed
  }

  /**
   * Whether a CA with this `keyDigestOf` is trusted for the usage. A CA that is renewed with its
   * key stays trusted. Cost: linear in the CAs.
   */
  hasKey(keyDigest: string, usage: Usage): boolean {
    this.#byKey ??= this.parsed.map((anchor) => [keyDigestOf(anchor), anchor])
    return this.#byKey.some(
      ([digest, { trustedFor }]) => digest === keyDigest && trustedFor.includes(usage),
    )
  }
}

/** A file of trusted CAs that is reloaded when it changes. */
export class TrustedCaFile {
  readonly #file: string
  readonly #log: Log | undefined
  #stamp: string
  #current: Trust
  #isReported = false

  /** Throws when the file cannot be read. */
  constructor(file: string, log?: Log) {
    this.#file = file
    this.#log = log
    this.#stamp = fileStamp(file)
    this.#current = new Trust(readPem(file))
    this.#warnOfUnusable()
  }

  /**
   * The CAs of the newest complete file. If the file is missing, partly written or has no
   * certificate, the last good set stays in force and one warning is logged.
   */
  current(): Trust {
    try {
      const stamp = fileStamp(this.#file)
      if (stamp === this.#stamp) return this.#current
      const pem = readPem(this.#file)
      assertCompletePem(this.#file, pem)
      const next = new Trust(pem)
      if (next.anchors.length === 0) throw new Error(`${this.#file} has no certificate`)
      if (next.anchors.length < certificateBlocks(pem).length)
        throw new Error(`${this.#file} has a corrupt certificate`)
      this.#stamp = stamp
      this.#current = next
      this.#isReported = false
      this.#log?.info('reloaded the trusted CA file', {
        'trusted-ca-file': this.#file,
        certificates: next.anchors.length,
      })
      this.#warnOfUnusable()
    } catch (error) {
      this.#report(error)
    }
    return this.#current
  }

  #warnOfUnusable(): void {
    if (this.#log === undefined) return
    warnOfUnusable(this.#log, this.#file, unusableCertificates(this.#current.pem, 'trusted'))
    if (this.#current.parsed.length > 0) return
    this.#log.warn('trusted CA file has no usable certificate; every certificate is rejected', {
      'trusted-ca-file': this.#file,
    })
  }

  #report(error: unknown): void {
    if (this.#isReported) return
    this.#isReported = true
    this.#log?.warn('trusted CA file cannot be read; the last good CAs stay in force', {
      'trusted-ca-file': this.#file,
      error: failureText(error),
    })
  }
}

/**
 * Returns a getter for the trusted CAs: those in `file`, or those from `fallback` if `file` is ''.
 * `fallback` is called only once, because reading the system's bundle takes milliseconds.
 */
export function trustIn(file: string, fallback: () => string, log?: Log | undefined): () => Trust {
  if (file !== '') {
    const caFile = new TrustedCaFile(file, log)
    return () => caFile.current()
  }
  const trust = new Trust(fallback())
  return () => trust
}
