import type { SegmentFiles } from '../../ports/segment-files.js'
import { promisedVoid } from './promised.js'
import { invalidSnapshot } from './snapshot-format.js'

/** A file is synced at this interval, so that a WAL write never waits for much of it. */
const SYNC_BYTES = 16 * 1024 * 1024

/** Writes the segment files of a snapshot, which arrive one after the other. */
export class ReceivedSegments {
  readonly #files: SegmentFiles
  readonly #lengths = new Map<number, number>()
  #currentId: number | undefined
  #unsyncedBytes = 0
  /** The last write, which continues while the next chunk arrives. */
  #written: Promise<unknown> = Promise.resolve()

  constructor(files: SegmentFiles) {
    this.#files = files
  }

  /** The length of a file so far; undefined if none of it has arrived. */
  bytesOf(id: number): number | undefined {
    return this.#lengths.get(id)
  }

  /** Appends to a file. A failure may be reported by the next call. */
  async append(id: number, chunks: readonly Uint8Array[]): Promise<void> {
    await this.#written
    if (id !== this.#currentId || this.#unsyncedBytes >= SYNC_BYTES) await this.finish()
    if (id !== this.#currentId) {
      if (this.#lengths.has(id)) throw invalidSnapshot(`segment ${id} was sent twice`)
      await promisedVoid((done) => this.#files.create(id, done))
      this.#currentId = id
    }
    const offset = this.#lengths.get(id) ?? 0
    const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0)
    this.#lengths.set(id, offset + bytes)
    this.#unsyncedBytes += bytes
    this.#written = promisedVoid((done) => this.#files.write(id, chunks, offset, done))
    this.#written.catch(() => undefined)
  }

  /** Makes everything so far durable. */
  async finish(): Promise<void> {
    await this.#written
    const id = this.#currentId
    if (id !== undefined) await promisedVoid((done) => this.#files.sync(id, done))
    this.#unsyncedBytes = 0
  }
}
