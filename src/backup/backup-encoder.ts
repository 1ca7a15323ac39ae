import type { BackupConfig } from '../config/server-config.js'
import { AgeError, AgeThread } from './age-thread.js'
import type { BackupTarget, NextChunk } from './backup-target.js'
import { withChecksum } from './checksum.js'
import { gzipped } from './gzip.js'

type Encoding = Pick<BackupConfig, 'isCompressed' | 'recipients'>

/** Writes snapshots and WAL archive files: content and SHA-256, then gzip, then age. */
export class BackupEncoder {
  readonly #encoding: Encoding
  readonly #age = new AgeThread()

  constructor(encoding: Encoding = { isCompressed: false, recipients: [] }) {
    this.#encoding = encoding
  }

  /** Throws if a recipient is invalid. The error omits its text, which may be a secret. */
  async checkRecipients(): Promise<void> {
    for (const [at, key] of this.#encoding.recipients.entries()) {
      const empty = withChecksum(async () => undefined)
      try {
        for await (const _ of this.#age.transform({ operation: 'encrypt', keys: [key] }, empty));
      } catch (error) {
        if (!(error instanceof AgeError)) throw error
        throw new Error(
          `--backup-encryption-recipients: recipient ${at + 1} is not a valid age public key; ` +
            'print the key with "age-keygen -y IDENTITY-FILE"',
        )
      }
    }
  }

  /** Writes a file. Returns its name, with the extensions of the encoding, and its stored size. */
  async write(
    target: BackupTarget,
    plainName: string,
    next: NextChunk,
    signal: AbortSignal,
  ): Promise<{ readonly name: string; readonly bytes: number }> {
    const { isCompressed, recipients: keys } = this.#encoding
    const name = `${plainName}${isCompressed ? '.gz' : ''}${keys.length > 0 ? '.age' : ''}`
    return { name, bytes: await target.write(name, this.#encoded(next, signal), signal) }
  }

  async *#encoded(next: NextChunk, signal: AbortSignal): AsyncGenerator<Buffer> {
    const { isCompressed, recipients: keys } = this.#encoding
    const content = withChecksum(next, signal)
    const packed = isCompressed ? gzipped(content) : content
    try {
      yield* keys.length > 0 ? this.#age.transform({ operation: 'encrypt', keys }, packed) : packed
    } finally {
      // gzip reads ahead. The caller may close the source only once no read is in flight.
      await content.return(undefined)
    }
  }

  close(): Promise<void> {
    return this.#age.close()
  }
}
