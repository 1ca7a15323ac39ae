import type { ByteString } from '../../../src/base/bytes/byte-string.js'

/** The key count and size of one folder. */
export interface FolderUsage {
  readonly prefix: ByteString
  readonly keys: number
  readonly bytes: number
}

/** Maximum number of folders tracked individually. Beyond it, the smallest are merged. */
const PARTS_MAX = 2000
const KEPT_AFTER_MAX = PARTS_MAX / 2

/** Sums up space usage that arrives in chunks. A folder may span several chunks. */
export class SpaceUsage {
  /** The keys outside any folder are counted under this prefix, and can occur in every chunk. */
  readonly #prefix: ByteString
  #parts = new Map<ByteString, FolderUsage>()
  #rest = { folders: 0, keys: 0, bytes: 0 }
  #total = { keys: 0, bytes: 0 }

  constructor(prefix: ByteString) {
    this.#prefix = prefix
  }

  get total(): Readonly<{ keys: number; bytes: number }> {
    return this.#total
  }

  add(parts: readonly FolderUsage[]): void {
    for (const { prefix, keys, bytes } of parts) {
      const known = this.#parts.get(prefix)
      const sum = { prefix, keys: keys + (known?.keys ?? 0), bytes: bytes + (known?.bytes ?? 0) }
      this.#parts.set(prefix, sum)
      this.#total = { keys: this.#total.keys + keys, bytes: this.#total.bytes + bytes }
    }
    if (this.#parts.size <= PARTS_MAX) return
    const unfinished = new Set([this.#prefix, parts.at(-1)?.prefix])
    const isKept = ({ prefix }: FolderUsage, at: number): boolean =>
      at < KEPT_AFTER_MAX || unfinished.has(prefix)
    const sorted = this.#sorted()
    const dropped = sorted.filter((part, at) => !isKept(part, at))
    this.#parts = new Map(sorted.filter(isKept).map((part) => [part.prefix, part]))
    this.#rest = addAll(this.#rest, dropped)
  }

  /** The `count` largest folders in descending order, and the total of the others. */
  largest(count: number): {
    readonly parts: readonly FolderUsage[]
    readonly rest: Readonly<{ folders: number; keys: number; bytes: number }>
  } {
    const sorted = this.#sorted()
    return { parts: sorted.slice(0, count), rest: addAll(this.#rest, sorted.slice(count)) }
  }

  #sorted(): FolderUsage[] {
    return [...this.#parts.values()].sort((one, other) => other.bytes - one.bytes)
  }
}

const addAll = (
  rest: Readonly<{ folders: number; keys: number; bytes: number }>,
  parts: readonly FolderUsage[],
) => ({
  folders: rest.folders + parts.length,
  keys: parts.reduce((sum, { keys }) => sum + keys, rest.keys),
  bytes: parts.reduce((sum, { bytes }) => sum + bytes, rest.bytes),
})
