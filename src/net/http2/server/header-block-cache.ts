/** Header blocks cached per connection. A power of two. */
const SLOT_COUNT = 8
/** Longer blocks are decoded each time. */
const BLOCK_BYTES_MAX = 512

interface CachedBlock<Value> {
  readonly bytes: Uint8Array
  /** The generation of the HPACK table with which the block was decoded. */
  readonly generation: number
  readonly value: Value
}

/**
 * Caches decoded header blocks. A block may be cached only if decoding it did not change the HPACK
 * dynamic table, and an entry is valid only until that table changes.
 */
export class HeaderBlockCache<Value> {
  #slots: (CachedBlock<Value> | undefined)[] | undefined

  get(bytes: Uint8Array, start: number, end: number, generation: number): Value | undefined {
    const slot = this.#slots?.[slotOf(bytes, start, end)]
    if (slot === undefined || slot.generation !== generation) return undefined
    const cached = slot.bytes
    if (cached.length !== end - start) return undefined
    for (let at = 0; at < cached.length; at++) {
      if (cached[at] !== bytes[start + at]) return undefined
    }
    return slot.value
  }

  put(
    bytes: Uint8Array,
    start: number,
    end: number,
    entry: { readonly generation: number; readonly value: Value },
  ): void {
    if (end - start > BLOCK_BYTES_MAX) return
    this.#slots ??= new Array<CachedBlock<Value> | undefined>(SLOT_COUNT).fill(undefined)
    const { generation, value } = entry
    this.#slots[slotOf(bytes, start, end)] = {
      bytes: Uint8Array.prototype.slice.call(bytes, start, end),
      generation,
      value,
    }
  }
}

/** The blocks of one client differ in few bytes: the length and the last 12 distinguish most. */
function slotOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = end - start
  for (let at = Math.max(start, end - 12); at < end; at++) hash = (hash * 31 + (bytes[at] ?? 0)) | 0
  return hash & (SLOT_COUNT - 1)
}
