import { crc32c } from '../../../base/bytes/crc32c.js'
import { seekStoredKey } from '../../../core/mvcc/stored-key-value.js'
import { Reader } from '../../../wire/reader.js'
import { Writer } from '../../../wire/writer.js'

const CELLS_MIN = 1024
/** The words of a cell: the key's hash, its offset and length in `#keys`, and its state. */
const [HASH, OFFSET, LENGTH, STATE, CELL_WORDS] = [0, 1, 2, 3, 4]
const [FREE, LIVE, DELETED] = [0, 1, 2]

/**
 * Counts the keys that are live after all rows of a backend are read. A hash table of bytes with
 * linear probing: a `Set` would need a string per key, which takes longer than all other work on a
 * small row. Memory: each distinct key, and about 32 bytes for it.
 */
export class LiveKeys {
  /** Number of live keys. */
  size = 0
  readonly #keys = new Writer()
  #cells = new Uint32Array(CELLS_MIN * CELL_WORDS)
  #usedCells = 0

  /** Adds the next row. Throws WireError if `encoded` is not a KeyValue. */
  add(encoded: Uint8Array, isTombstone: boolean): void {
    const reader = new Reader(encoded)
    const length = seekStoredKey(reader)
    const cell = this.#cellOf(encoded, reader.position, length)
    if (this.#cells[cell + STATE] === LIVE) this.size -= 1
    if (!isTombstone) this.size += 1
    this.#cells[cell + STATE] = isTombstone ? DELETED : LIVE
    if (this.#usedCells * 4 > (this.#cells.length / CELL_WORDS) * 3) this.#grow()
  }

  /** The offset of the key's cell. A new cell is filled in, except for its state. */
  #cellOf(bytes: Uint8Array, start: number, length: number): number {
    const [cells, keys] = [this.#cells, this.#keys]
    const hash = crc32c(bytes, start, start + length)
    let cell = firstCell(cells, hash)
    for (; cells[cell + STATE] !== FREE; cell = nextCell(cells, cell)) {
      if (cells[cell + HASH] !== hash || cells[cell + LENGTH] !== length) continue
      const offset = cells[cell + OFFSET] as number
      let at = 0
      while (at < length && keys.buffer[offset + at] === bytes[start + at]) at++
      if (at === length) return cell
    }
    keys.reserve(length)
    const { buffer, position } = keys
    for (let at = 0; at < length; at++) buffer[position + at] = bytes[start + at] as number
    keys.position += length
    cells[cell + HASH] = hash
    cells[cell + OFFSET] = position
    cells[cell + LENGTH] = length
    this.#usedCells += 1
    return cell
  }

  #grow(): void {
    const old = this.#cells
    const cells = new Uint32Array(old.length * 2)
    for (let from = 0; from < old.length; from += CELL_WORDS) {
      if (old[from + STATE] === FREE) continue
      let cell = firstCell(cells, old[from + HASH] as number)
      while (cells[cell + STATE] !== FREE) cell = nextCell(cells, cell)
      for (let word = 0; word < CELL_WORDS; word++) cells[cell + word] = old[from + word] as number
    }
    this.#cells = cells
  }
}

const firstCell = ({ length }: Uint32Array, hash: number): number =>
  (hash & (length / CELL_WORDS - 1)) * CELL_WORDS
const nextCell = ({ length }: Uint32Array, cell: number): number =>
  (cell + CELL_WORDS) & (length - 1)
