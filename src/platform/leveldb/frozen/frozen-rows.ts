import type { BoltEntry } from '../../../store/bolt/bolt-file.js'
import { scanLog } from '../format/level-format.js'
import { logBlock } from '../format/log-block.js'
import { MergedRows } from '../format/merged-rows.js'
import { type Block, type BlockSource, SortedRun } from '../format/sorted-run.js'
import { readFully, TableBlocks } from '../format/table-blocks.js'
import type { FrozenFiles } from './frozen-files.js'

/** The rows of a frozen database, read from its files on the calling thread. */
export class FrozenRows {
  readonly #files: FrozenFiles
  readonly #firstByte: number
  /** The changes that are in no table yet. */
  readonly #changes: Block
  #runs: readonly SortedRun[] = []
  #rows = new MergedRows([])
  #lastByte = Number.POSITIVE_INFINITY

  /** Rows whose keys begin with a smaller byte than `firstByte` are left out. */
  constructor(files: FrozenFiles, firstByte: number) {
    this.#files = files
    this.#firstByte = firstByte
    this.#changes = logBlock(files.logs.map(({ file, bytes }) => recordsOf(file, bytes)))
  }

  /**
   * The rows whose keys begin with `byte`, with that byte removed. A row is valid until the next is
   * requested. Calls with ascending bytes share one scan; any other call starts a new scan.
   */
  rowsOf(byte: number): IterableIterator<BoltEntry, undefined> {
    if (byte <= this.#lastByte) {
      this.close()
      const { directory, tables } = this.#files
      const inTables = tables.map((names) => new TableBlocks(directory, names, this.#firstByte))
      const sources = [only(this.#changes), ...inTables]
      this.#runs = sources.map((source) => new SortedRun(source))
      this.#rows = new MergedRows(this.#runs)
    }
    this.#lastByte = byte
    return this.#rows.rowsOf(byte)
  }

  /** Closes the scan in progress. */
  close(): void {
    for (const run of this.#runs) run.close()
  }
}

function recordsOf(file: number, length: number): readonly Uint8Array[] {
  const bytes = new Uint8Array(length)
  readFully(file, bytes, 0)
  const { records, goodEnd } = scanLog(bytes)
  if (goodEnd !== length) throw new Error('a LevelDB log is corrupt or truncated')
  return records
}

function only(block: Block): BlockSource {
  const blocks = [block]
  return { next: () => blocks.pop(), close: () => undefined }
}
