import { readFileSync, rmSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import type { WrittenFile } from './backup-encoder.js'
import type { BackupTarget } from './backup-target.js'
import { isEncryptedName } from './file-names.js'

/** The content of the record file. */
interface SnapshotRecord {
  readonly name: string
  /** Sorted. */
  readonly recipients: readonly string[]
  /** The last bytes of the stored file, in hex. They are a checksum in every encoding. */
  readonly tail: string
}

/**
 * - `usable`: the configured recipients can decrypt it, and nothing shows that it has changed.
 * - `replaced`: the file has other contents than the member wrote.
 * - `other-recipients`: it is not known to be encrypted for exactly the configured recipients.
 */
export type SnapshotState = 'usable' | 'replaced' | 'other-recipients'

/**
 * A record of the last snapshot that a member saved, in its data directory. A member has no secret
 * key, and an age file does not name its recipients, so the file itself cannot be asked.
 */
export class LastSnapshot {
  readonly #path: string
  readonly #recipients: readonly string[]
  #record: SnapshotRecord | undefined

  /**
   * Call this before the WAL archive writes. It drops the record if the recipients have changed:
   * changing them back would leave archive files that only the other key can decrypt.
   */
  constructor(path: string, recipients: readonly string[]) {
    this.#path = path
    this.#recipients = [...new Set(recipients)].sort()
    const record = readRecord(path)
    if (record?.recipients.join() === this.#recipients.join()) this.#record = record
    else rmSync(path, { force: true })
  }

  /** Whether new files are encrypted. */
  get isEncrypted(): boolean {
    return this.#recipients.length > 0
  }

  /** A record that is lost or incomplete costs at most one extra snapshot after a restart. */
  async record({ name, tail }: WrittenFile): Promise<void> {
    this.#record = { name, recipients: this.#recipients, tail: tail.toString('hex') }
    const text = JSON.stringify(this.#record)
    await writeFile(this.#path, text, { mode: 0o600 }).catch(() => undefined)
  }

  /** The state of a snapshot of this member. Reads a few bytes of the file. */
  async stateOf(name: string, target: BackupTarget, signal: AbortSignal): Promise<SnapshotState> {
    if (this.#record?.name !== name)
      return this.isEncrypted || isEncryptedName(name) ? 'other-recipients' : 'usable'
    const written = Buffer.from(this.#record.tail, 'hex')
    // A failed read says nothing about the contents.
    const stored = await target.tail(name, written.length, signal).catch(() => written)
    return stored.equals(written) ? 'usable' : 'replaced'
  }
}

function readRecord(path: string): SnapshotRecord | undefined {
  try {
    const { name, recipients, tail } = JSON.parse(readFileSync(path, 'utf8')) as SnapshotRecord
    const isValid = typeof name === 'string' && typeof tail === 'string'
    return isValid && Array.isArray(recipients) ? { name, recipients, tail } : undefined
  } catch {
    return undefined
  }
}
