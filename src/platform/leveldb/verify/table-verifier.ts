import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { failureText } from '../../../base/failure-text.js'
import { systemErrorName } from '../../../base/system-error.js'
import { UnreadableStore } from '../../../store/backend/unreadable-store.js'
import { type FilesOfLevel, tablesIn } from '../binding/table-list.js'
import { checkTable } from '../format/level-format.js'

/** Writes start a verification after this many bytes, or after half the size of the tables. */
const WRITTEN_BYTES_MIN = 1024 * 1024

/**
 * Verifies the tables of an open database. LevelDB ignores their checksums, so it would serve a
 * flipped bit, and a compaction would rewrite that bit with a valid checksum. Cost: about 1 s per
 * GB, one table at a time.
 */
export class TableVerifier {
  readonly #database: FilesOfLevel
  /** Settles when the last queued verification has finished. */
  #queue: Promise<unknown> = Promise.resolve()
  #queuedCount = 0
  #verifiedBytes = 0
  #writtenBytes = 0
  /** Set once a table was found corrupt. Read-only outside this class. */
  corruption: UnreadableStore | undefined

  constructor(database: FilesOfLevel) {
    this.#database = database
  }

  /** The names of the current tables. */
  tables(): readonly string[] {
    if (this.#database.status !== 'open') return []
    return tablesIn(this.#database.getProperty('leveldb.sstables'))
  }

  /** Rejects with UnreadableStore if a table is corrupt, or with the reason if it cannot tell. */
  verify(tables = this.tables()): Promise<void> {
    this.#queuedCount++
    this.#writtenBytes = 0
    const verified = this.#queue.then(() => this.#verify(tables)).finally(() => this.#queuedCount--)
    this.#queue = verified.catch(() => undefined)
    return verified
  }

  /**
   * Writes make LevelDB compact its tables, at times that it chooses itself. Verifying them in
   * proportion to the writes finds most corruption before that.
   */
  onWritten(bytes: number): void {
    this.#writtenBytes += bytes
    const isDue = this.#writtenBytes >= Math.max(WRITTEN_BYTES_MIN, this.#verifiedBytes / 2)
    // The next write reports `corruption`.
    if (isDue && this.#queuedCount === 0) this.verify().catch(() => undefined)
  }

  async #verify(tables: readonly string[]): Promise<void> {
    this.#verifiedBytes = 0
    for (const name of tables) {
      if (this.corruption !== undefined) break
      const path = join(this.#database.location, name)
      // A failed read is not corruption until it repeats.
      const problem = (await this.#problemIn(path)) && (await this.#problemIn(path))
      if (problem !== undefined) this.corruption = new UnreadableStore(path, problem)
    }
    if (this.corruption !== undefined) throw this.corruption
  }

  async #problemIn(path: string): Promise<string | undefined> {
    try {
      const bytes = await readFile(path)
      this.#verifiedBytes += bytes.length
      const found = checkTable(bytes)
      return found && `${found.why} at offset ${found.offset}`
    } catch (error) {
      const name = systemErrorName(error)
      // A compaction has removed the table meanwhile. `ObsoleteFiles` may have left a directory.
      if (name === 'ENOENT' || name === 'EISDIR') return undefined
      if (name === 'EIO') return failureText(error)
      throw error
    }
  }
}
