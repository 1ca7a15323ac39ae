import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { blockEnd, type Handle, readFooter, TABLE_TAIL_BYTES, tableIndex } from './level-format.js'
import type { Block, BlockSource } from './sorted-run.js'

/** Adjacent blocks are read together up to this size, to save system calls. */
const READ_BYTES = 128 * 1024

/**
 * The blocks of consecutive tables, in key order. Memory: one read, or the largest block. This
 * server writes no compressed blocks, and throws on one.
 */
export class TableBlocks implements BlockSource {
  readonly #directory: string
  readonly #names: readonly string[]
  readonly #firstByte: number
  #nextName = 0
  #file: number | undefined
  #fileBytes = 0
  #index: readonly Handle[] = []
  /** The next block to return and the next block to read, in the open table. */
  #next = 0
  #unread = 0
  /** The read buffer, and its offset in the table. */
  #bytes = new Uint8Array()
  #offset = 0

  /** Blocks whose keys all begin with a smaller byte than `firstByte` are left out. */
  constructor(directory: string, names: readonly string[], firstByte: number) {
    this.#directory = directory
    this.#names = names
    this.#firstByte = firstByte
  }

  next(): Block | undefined {
    while (this.#next >= this.#index.length) if (!this.#openNext()) return undefined
    if (this.#next >= this.#unread) this.#read()
    const handle = this.#index[this.#next++] as Handle
    const at = handle.offset - this.#offset
    return { bytes: this.#bytes, at, end: blockEnd(this.#bytes, at, handle.bytes) }
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file)
    this.#file = undefined
  }

  #read(): void {
    const { offset } = this.#index[this.#unread] as Handle
    do this.#unread += 1
    while (this.#endOf(this.#unread) - offset <= READ_BYTES)
    this.#offset = offset
    this.#fill(offset, this.#endOf(this.#unread - 1) - offset)
  }

  /** End offset of a block, including its compression type; infinite after the last block. */
  #endOf(at: number): number {
    const block = this.#index[at]
    return block === undefined ? Number.POSITIVE_INFINITY : block.offset + block.bytes + 1
  }

  #openNext(): boolean {
    this.close()
    const name = this.#names[this.#nextName++]
    if (name === undefined) return false
    this.#file = openSync(join(this.#directory, name), 'r')
    this.#fileBytes = fstatSync(this.#file).size
    const tail = this.#fill(this.#fileBytes - TABLE_TAIL_BYTES, TABLE_TAIL_BYTES)
    const { offset, bytes } = readFooter(tail)
    this.#index = tableIndex(this.#fill(offset, bytes), this.#firstByte)
    this.#next = 0
    this.#unread = 0
    return true
  }

  #fill(offset: number, bytes: number): Uint8Array {
    // A corrupt table can contain any offset and length.
    if (offset < 0 || offset + bytes > this.#fileBytes) {
      throw new RangeError('a LevelDB table is truncated')
    }
    if (this.#bytes.length < bytes) this.#bytes = new Uint8Array(Math.max(bytes, READ_BYTES))
    const target = this.#bytes.subarray(0, bytes)
    readFully(this.#file as number, target, offset)
    return target
  }
}

/** Fills `target` from an offset in a file. Throws if the file is too short. */
export function readFully(file: number, target: Uint8Array, offset: number): void {
  for (let at = 0; at < target.length; ) {
    const read = readSync(file, target, at, target.length - at, offset + at)
    if (read === 0) throw new RangeError('a LevelDB file is truncated')
    at += read
  }
}
