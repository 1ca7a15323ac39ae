/** One node of a tree: a leaf or a branch. */
export interface PlannedNode {
  /** The node's first key: a view that is valid until the next node. */
  readonly firstKey: Uint8Array
  /** Number of elements. */
  readonly count: number
  /** Number of pages. */
  readonly pages: number
}

const CHUNK_BYTES = 64 * 1024
/** Four lengths and two counts, at most. */
const NODE_HEADER_BYTES_MAX = 6 * 5
const FIRST_KEY_BYTES = 64

/**
 * The nodes of one tree level, in order. A file of gigabytes has a million, so each key is stored
 * as its difference from the previous key: revisions differ only in a few middle bytes. Memory:
 * about 8 bytes per such node.
 */
export class NodeList {
  /** Total over all nodes. */
  pages = 0
  length = 0
  readonly #chunks: Uint8Array[] = []
  #chunk = new Uint8Array()
  #end = 0
  #last = new Uint8Array()

  push({ firstKey: key, count, pages }: PlannedNode): void {
    const last = this.#last
    const both = Math.min(last.length, key.length)
    let prefix = 0
    while (prefix < both && key[prefix] === last[prefix]) prefix += 1
    let suffix = 0
    while (suffix < both - prefix && key.at(-1 - suffix) === last.at(-1 - suffix)) suffix += 1
    const middle = key.subarray(prefix, key.length - suffix)
    if (this.#end + NODE_HEADER_BYTES_MAX + middle.length > this.#chunk.length) {
      this.#chunk = new Uint8Array(Math.max(CHUNK_BYTES, NODE_HEADER_BYTES_MAX + middle.length))
      this.#chunks.push(this.#chunk)
      this.#end = 0
    }
    for (const number of [count, pages, prefix, suffix, middle.length]) this.#varint(number)
    this.#chunk.set(middle, this.#end)
    this.#end += middle.length
    this.#last = key.slice()
    this.pages += pages
    this.length += 1
  }

  *[Symbol.iterator](): Generator<PlannedNode, undefined> {
    // One buffer for all keys: a large file has a million of them.
    let bytes = new Uint8Array(FIRST_KEY_BYTES)
    let firstKey = bytes.subarray(0, 0)
    let left = this.length
    for (const chunk of this.#chunks) {
      let at = 0
      const varint = (): number => {
        let value = 0
        for (let factor = 1; ; factor *= 128) {
          const byte = chunk[at++] as number
          if (byte < 0x80) return value + byte * factor
          value += (byte - 0x80) * factor
        }
      }
      // A count is never 0, so a zero byte marks the end of a chunk.
      while (left > 0 && at < chunk.length && chunk[at] !== 0) {
        const count = varint()
        const pages = varint()
        const prefix = varint()
        const suffix = varint()
        const middle = varint()
        const length = prefix + middle + suffix
        if (length > bytes.length) {
          const larger = new Uint8Array(length * 2)
          larger.set(bytes)
          bytes = larger
        }
        if (length !== firstKey.length || firstKey.buffer !== bytes.buffer) {
          bytes.copyWithin(prefix + middle, firstKey.length - suffix, firstKey.length)
          firstKey = bytes.subarray(0, length)
        }
        for (let index = prefix; index < prefix + middle; index++)
          bytes[index] = chunk[at++] as number
        left -= 1
        yield { firstKey, count, pages }
      }
    }
    return undefined
  }

  #varint(value: number): void {
    let rest = value
    for (; rest > 0x7f; rest = Math.floor(rest / 128)) {
      this.#chunk[this.#end++] = (rest % 128) + 0x80
    }
    this.#chunk[this.#end++] = rest
  }
}
