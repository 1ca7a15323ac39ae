import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { writeFileAtomically } from '../../platform/fs/atomic-write.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { generateKeyPem, MemberKey } from '../../platform/member-key/member-key.js'
import type { Log } from '../../ports/log.js'

/** Keeps the private key of a data directory in `member/key.pem`. */
export class KeyFile {
  readonly #path: string
  readonly #log: Log
  #key: MemberKey | undefined
  #hasFailed = false

  constructor(dataDir: string, log: Log) {
    this.#path = join(dataDir, 'member', 'key.pem')
    this.#log = log
  }

  /** Undefined until a key is loaded or created. */
  get key(): MemberKey | undefined {
    return this.#key
  }

  /** Reads the file again. A corrupt file counts as none. Throws if it cannot be read. */
  load(): void {
    this.#key = undefined
    if (nodeDisk.stat(this.#path) === undefined) return
    const pem = readFileSync(this.#path, 'latin1')
    try {
      this.#key = new MemberKey(pem)
    } catch (error) {
      const fields = { path: this.#path, error: failureText(error) }
      this.#log.warn('ignoring a corrupt member key; check the disk', fields)
    }
  }

  /** The key, which is first created and synced if necessary; undefined if that fails. */
  ensure(): MemberKey | undefined {
    if (this.#key !== undefined) return this.#key
    try {
      const pem = generateKeyPem()
      writeFileAtomically(this.#path, pem)
      nodeDisk.syncDirectory(dirname(this.#path))
      this.#key = new MemberKey(pem)
    } catch (error) {
      const fields = { path: this.#path, error: failureText(error) }
      if (!this.#hasFailed) this.#log.error('failed to create the member key; retrying', fields)
      this.#hasFailed = true
    }
    return this.#key
  }
}
