import { createSecureContext } from 'node:tls'
import { failureText } from '../../base/failure-text.js'
import type { Log } from '../../ports/log.js'
import { certificateBlocks, unusableCertificates, warnOfUnusable } from './certificate-file.js'
import { opensslCiphers } from './openssl-ciphers.js'
import { pemForOpenssl } from './pem.js'
import { assertCompletePem, assertPair, fileStamp, readPem } from './pem-files.js'

/** A certificate chain and its key, both in PEM. */
export interface CertificatePair {
  readonly cert: string
  readonly key: string
}

/** A file that is read again when its modification time, size or inode changed. */
class WatchedFile {
  readonly path: string
  #stamp = ''
  #content = ''

  constructor(path: string) {
    this.path = path
  }

  /**
   * Whether the file changed since the last call; its new content is kept. Throws when it cannot be
   * read.
   */
  refresh(): boolean {
    const stamp = fileStamp(this.path)
    if (stamp === this.#stamp) return false
    this.#content = readPem(this.path)
    this.#stamp = stamp
    return true
  }

  get content(): string {
    return this.#content
  }
}

/** A certificate and its key, re-read when their files change. */
export class ReloadedPair {
  readonly #certificate: WatchedFile
  readonly #key: WatchedFile
  readonly #log: Log | undefined
  /** Whether the files have changes that are not loaded yet. */
  #isStale = true
  /** Whether the current failure has been logged. */
  #isReported = false
  #current: CertificatePair | undefined

  constructor(certFile: string, keyFile: string, log?: Log) {
    this.#certificate = new WatchedFile(certFile)
    this.#key = new WatchedFile(keyFile)
    this.#log = log
  }

  /**
   * The newest complete and matching pair; the same object while nothing changes. During a partial
   * write or renewal, the last good pair stays in use and one warning is logged. Throws if there
   * has never been a good pair.
   */
  current(): CertificatePair {
    try {
      this.#isStale = this.#certificate.refresh() || this.#isStale
      this.#isStale = this.#key.refresh() || this.#isStale
      if (this.#current !== undefined && !this.#isStale) return this.#current
      this.#current = this.#read()
      this.#isStale = false
      this.#isReported = false
      return this.#current
    } catch (error) {
      if (this.#current === undefined) throw error
      this.#report(error)
      return this.#current
    }
  }

  #read(): CertificatePair {
    const [cert, key] = [this.#certificate.content, this.#key.content]
    const pair = { cert: pemForOpenssl(cert), key: pemForOpenssl(key) }
    assertPair(pair.cert, pair.key)
    if (this.#current !== undefined) {
      assertCompletePem(this.#certificate.path, cert)
      assertCompletePem(this.#key.path, key)
      if (certificateBlocks(cert).some(({ der }) => der === undefined))
        throw new Error(`${this.#certificate.path} has a corrupt certificate`)
    }
    // `assertPair` parses only the first certificate. OpenSSL parses the rest of the chain too.
    createSecureContext({ ...pair, ciphers: opensslCiphers([]) })
    if (this.#log !== undefined)
      warnOfUnusable(this.#log, this.#certificate.path, unusableCertificates(cert, 'presented'))
    return pair
  }

  #report(error: unknown): void {
    if (this.#isReported) return
    this.#isReported = true
    this.#log?.warn('certificate files cannot be used; the last good ones stay in use', {
      'cert-file': this.#certificate.path,
      'key-file': this.#key.path,
      error: failureText(error),
    })
  }
}
