import type { BackupConfig } from '../config/server-config.js'
import type { Log } from '../ports/log.js'
import { AgeError, AgeThread } from './age-thread.js'
import type { BackupTarget, NextChunk } from './backup-target.js'
import { withChecksum } from './checksum.js'
import { gzipped } from './gzip.js'

type Encoding = Pick<BackupConfig, 'isCompressed' | 'recipients'>

/** Enough for the checksum that ends a plain, compressed or encrypted file. */
const TAIL_BYTES = 32
/** The recipients that withstand a quantum computer. */
const POST_QUANTUM = /^age1(tag)?pq1/

/** A file as it is stored. */
export interface WrittenFile {
  /** With the extensions of the encoding. */
  readonly name: string
  readonly bytes: number
  /** Its last bytes. */
  readonly tail: Buffer
}

/** Writes snapshots and WAL archive files: content and SHA-256, then gzip, then age. */
export class BackupEncoder {
  readonly #encoding: Encoding
  readonly #age = new AgeThread()

  constructor(encoding: Encoding = { isCompressed: false, recipients: [] }) {
    this.#encoding = encoding
  }

  /**
   * Warns about a weak combination of recipients. Throws if one is invalid; the error omits its
   * text, which may be a secret.
   */
  async checkRecipients(log: Log): Promise<void> {
    const { recipients } = this.#encoding
    if (new Set(recipients.map((key) => POST_QUANTUM.test(key))).size > 1) {
      log.warn('backups are not post-quantum secure, because a classic key can also decrypt them', {
        advice: 'give --backup-encryption-recipients only post-quantum keys (age1pq1...)',
      })
    }
    for (const [at, key] of recipients.entries()) {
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

  /** Writes a file, whose name gains the extensions of the encoding. */
  async write(
    target: BackupTarget,
    plainName: string,
    next: NextChunk,
    signal: AbortSignal,
  ): Promise<WrittenFile> {
    const { isCompressed, recipients: keys } = this.#encoding
    const name = `${plainName}${isCompressed ? '.gz' : ''}${keys.length > 0 ? '.age' : ''}`
    const blocks = this.#encoded(next, signal)
    let tail = Buffer.alloc(0)
    async function* recorded(): AsyncGenerator<Buffer> {
      for await (const block of blocks) {
        tail = Buffer.concat([tail, block.subarray(-TAIL_BYTES)]).subarray(-TAIL_BYTES)
        yield block
      }
    }
    const bytes = await target.write(name, recorded(), signal)
    return { name, bytes, tail }
  }

  /** The size that a file would have, bytes. Costs as much CPU time as writing it. */
  async measure(next: NextChunk, signal: AbortSignal): Promise<number> {
    let bytes = 0
    for await (const block of this.#encoded(next, signal)) bytes += block.length
    return bytes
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
