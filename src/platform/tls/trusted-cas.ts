import type { X509Certificate } from 'node:crypto'
import { createSecureContext, rootCertificates } from 'node:tls'
import { failureText } from '../../base/failure-text.js'
import type { Log } from '../../ports/log.js'
import { type Certificate, parseCertificates } from './certificate.js'
import { certificatesIn } from './certificate-path.js'
import { assertCompletePem, fileStamp, readPem } from './pem-files.js'

/** An immutable set of trusted CAs. A reload creates a new object. */
export class Trust {
  /** `undefined` = the built-in CAs of Node.js. */
  readonly pem: string | undefined
  /** When the set took effect, ms since 1970. */
  readonly sinceMs: number
  #anchors: readonly X509Certificate[] | undefined
  #parsed: readonly Certificate[] | undefined

  constructor(pem: string | undefined, sinceMs: number) {
    this.pem = pem
    this.sinceMs = sinceMs
  }

  /** Parsed lazily, because the system's bundle is large. */
  get anchors(): readonly X509Certificate[] {
    this.#anchors ??= certificatesIn(this.pem ?? '')
    return this.#anchors
  }

  /** The same CAs, for verifying chains. */
  get parsed(): readonly Certificate[] {
    this.#parsed ??= parseCertificates(this.pem ?? rootCertificates.join('\n'))
    return this.#parsed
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
    this.#current = new Trust(readPem(file), 0)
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
      const next = new Trust(pem, Date.now())
      if (next.anchors.length === 0) throw new Error(`${this.#file} has no certificate`)
      createSecureContext({ ca: pem })
      this.#stamp = stamp
      this.#current = next
      this.#isReported = false
      this.#log?.info('reloaded the trusted CA file', {
        'trusted-ca-file': this.#file,
        certificates: next.anchors.length,
      })
    } catch (error) {
      this.#report(error)
    }
    return this.#current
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
export function trustIn(
  file: string,
  fallback: () => string | undefined,
  log?: Log | undefined,
): () => Trust {
  if (file !== '') {
    const caFile = new TrustedCaFile(file, log)
    return () => caFile.current()
  }
  const trust = new Trust(fallback(), 0)
  return () => trust
}
