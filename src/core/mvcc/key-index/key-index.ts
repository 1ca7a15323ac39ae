import { invariant } from '../../../base/invariant.js'
import { tombstoneBytes } from '../stored-key-value.js'
import { CounterColumn, WordColumn } from './columns.js'
import { KeyTree } from './key-tree.js'
import { KeyTreeBuilder } from './key-tree-builder.js'
import { LivenessLog } from './liveness-log.js'
import { RevisionChains, type TruncateOptions } from './revision-chains.js'
import { type HashSeed, SlotTable } from './slot-table.js'
import { sortedSlots } from './sorted-slots.js'

/** No such key. */
export const NO_SLOT = -1

/** Keys of the index, each with the link of the revision to read. */
export interface FoundKeys {
  readonly slots: readonly number[]
  readonly links: readonly number[]
}

/** Live keys in ascending order, each with its slot. */
export interface LiveKeys {
  readonly keys: readonly string[]
  readonly slots: readonly number[]
}

/**
 * The in-memory index from keys to their revisions (etcd's treeIndex). Each key has a slot, a small
 * integer that indexes the columns with its metadata. A key with one revision costs its string, an
 * entry in the hash table and in the tree, and 48 bytes of columns.
 */
export class KeyIndex {
  readonly chains = new RevisionChains()
  readonly #keys: string[] = []
  readonly #slots: SlotTable
  /** The newest link of the key's chain; 0 = the slot is free. */
  readonly #head = new WordColumn()
  /** Create revision and version of a live key; 0 if its newest revision is a tombstone. */
  readonly #created = new CounterColumn()
  readonly #version = new CounterColumn()
  readonly #ordered = new KeyTree((slot) => this.#version.get(slot) !== 0)
  readonly #freeSlots: number[] = []
  readonly #liveness = new LivenessLog()
  #firstRewriteMain = 0

  constructor(seed?: HashSeed) {
    this.#slots = new SlotTable(this.#keys, seed)
  }

  /** The lowest main revision at which a compaction removes a restored row; 0 = none. */
  get firstRewriteMain(): number {
    return this.#firstRewriteMain
  }

  /** Number of keys that are live at the newest revision. */
  get liveCount(): number {
    return this.#ordered.liveCount
  }

  /** Exclusive upper bound of the slots. */
  get slotEnd(): number {
    return this.#keys.length
  }

  slotOf(key: string): number {
    return this.#slots.get(key)
  }

  keyOf(slot: number): string {
    return this.#keys[slot] as string
  }

  isLive(slot: number): boolean {
    return this.#version.get(slot) !== 0
  }

  createRevision(slot: number): number {
    return this.#created.get(slot)
  }

  version(slot: number): number {
    return this.#version.get(slot)
  }

  /** The newest link of the key; 0 = the slot is free. */
  head(slot: number): number {
    return this.#head.get(slot)
  }

  /** The link of the revision that is visible at `main`; 0 if the key is not live there. */
  visibleAt(slot: number, main: number): number {
    const link = this.chains.find(this.#head.get(slot), main)
    return link === 0 || this.chains.isTombstone(link) ? 0 : link
  }

  /**
   * Records a put. Returns the slot, of which `createRevision` and `version` are then up to date.
   */
  put(key: string, main: number, sub: number): number {
    const slot = this.#slots.get(key)
    if (slot === NO_SLOT) return this.#add(key, main, sub)
    const version = this.#version.get(slot)
    this.#head.set(slot, this.chains.push(this.#head.get(slot), main, sub, false))
    if (version === 0) this.#created.set(slot, main)
    this.#version.set(slot, version + 1)
    if (version !== 0) return slot
    this.#ordered.addLive(key, 1)
    this.#liveness.add(slot, main, true)
    return slot
  }

  /** Records the value size of the key's newest row. */
  setRowBytes(slot: number, bytes: number): void {
    this.chains.setRowBytes(this.#head.get(slot), bytes)
  }

  /** Records the deletion of a live key. */
  delete(slot: number, main: number, sub: number): void {
    invariant(this.#version.get(slot) !== 0, 'only a live key can be deleted')
    this.#head.set(slot, this.chains.push(this.#head.get(slot), main, sub, true))
    this.#created.set(slot, 0)
    this.#version.set(slot, 0)
    this.#ordered.addLive(this.keyOf(slot), -1)
    this.#liveness.add(slot, main, false)
  }

  /** All live keys of [start, end). */
  liveKeys(start: string, end: string | undefined): LiveKeys {
    // Arrays that grow would take three times the memory, and a deletion may have little.
    const keys = new Array<string>(this.countLive(start, end))
    return { keys, slots: this.#ordered.liveSlots(start, end, Number.POSITIVE_INFINITY, keys) }
  }

  /**
   * Records the deletion of many keys, with sub revisions starting at `sub`. Returns the total
   * value size of their tombstones. Much cheaper than calling `delete` for each.
   */
  deleteMany({ keys, slots }: LiveKeys, main: number, sub: number): number {
    this.#ordered.endLive(keys)
    // In the order of the slots, memory is read sequentially, which is several times as fast.
    const count = slots.length
    const order = new Float64Array(count)
    for (let at = 0; at < count; at++) order[at] = (slots[at] as number) * count + at
    let totalBytes = 0
    for (const item of order.sort()) {
      const slot = Math.floor(item / count)
      invariant(this.#version.get(slot) !== 0, 'only a live key can be deleted')
      const link = this.chains.push(this.#head.get(slot), main, sub + item - slot * count, true)
      const bytes = tombstoneBytes(this.keyOf(slot))
      this.chains.setRowBytes(link, bytes)
      totalBytes += bytes
      this.#head.set(slot, link)
      this.#created.set(slot, 0)
      this.#version.set(slot, 0)
      this.#liveness.add(slot, main, false)
    }
    return totalBytes
  }

  /** Restores a row read from disk. Rows arrive in revision order, followed by `endRestore`. */
  restore(
    key: string,
    row: Readonly<{
      main: number
      sub: number
      createRevision: number
      version: number
      bytes: number
    }>,
  ): void {
    const found = this.#slots.get(key)
    const isNew = found === NO_SLOT
    const slot = isNew ? this.#takeSlot(key) : found
    if (isNew) this.#slots.addLastLookup(slot)
    else if (this.#firstRewriteMain === 0) this.#firstRewriteMain = row.main
    const isTombstone = row.version === 0
    const head = isNew ? 0 : this.#head.get(slot)
    this.#head.set(slot, this.chains.push(head, row.main, row.sub, isTombstone))
    this.setRowBytes(slot, row.bytes)
    this.#created.set(slot, isTombstone ? 0 : row.createRevision)
    this.#version.set(slot, row.version)
    this.#liveness.skipTo(row.main)
  }

  /**
   * Sorts the restored keys in bulk, which is three times faster than inserting them one by one.
   */
  endRestore(): void {
    const keys = new KeyTreeBuilder()
    for (const slot of sortedSlots(this.#keys)) {
      keys.append(this.keyOf(slot), slot, this.#version.get(slot) !== 0)
    }
    this.#ordered.build(keys)
  }

  /** Number of live keys in [start, end) at the newest revision; O(log n). */
  countLive(start: string, end: string | undefined): number {
    return this.#ordered.countLive(start, end)
  }

  /**
   * Number of live keys in [start, end) at a revision that is not compacted, from the creations
   * and deletions since. `visited` is the number of those changes. Undefined if some are unknown,
   * or if they outnumber `visitsMax` or the keys of the range.
   */
  countLiveAt(
    start: string,
    end: string | undefined,
    main: number,
    visitsMax = Number.POSITIVE_INFINITY,
  ): { readonly count: number; readonly visited: number } | undefined {
    const now = this.countLive(start, end)
    const visited = this.#liveness.countAfter(main)
    if (visited > Math.min(now, visitsMax)) return undefined
    const growth = this.#liveness.growth(visited, (slot) => {
      const key = this.keyOf(slot)
      return key >= start && (end === undefined || key < end)
    })
    return { count: now - growth, visited }
  }

  /** The first `max` live keys of [start, end), in order, each with its newest link. */
  newest(start: string, end: string | undefined, max: number): FoundKeys {
    const slots = this.#ordered.liveSlots(start, end, max)
    return { slots, links: this.#head.getAll(slots) }
  }

  /** Create revisions and versions of live keys. */
  metadataOf(slots: readonly number[]): {
    readonly created: number[]
    readonly versions: number[]
  } {
    return { created: this.#created.getAll(slots), versions: this.#version.getAll(slots) }
  }

  /**
   * Visits the keys of [start, end) in order, deleted ones included, until `visit` returns false.
   */
  walk(
    start: string,
    end: string | undefined,
    visit: (key: string, slot: number) => boolean,
  ): void {
    this.#ordered.walk(start, end, visit)
  }

  /** Like `walk`, in descending order. */
  walkBack(
    start: string,
    end: string | undefined,
    visit: (key: string, slot: number) => boolean,
  ): void {
    this.#ordered.walkBack(start, end, visit)
  }

  /**
   * Removes the revisions of one key that are invisible from `main` on; see
   * RevisionChains.truncate.
   */
  compactSlot(slot: number, options: TruncateOptions, visit: (link: number) => void): void {
    const head = this.#head.get(slot)
    if (head === 0) return
    const isSettled = this.chains.previous(head) === 0 && !this.chains.isTombstone(head)
    if (isSettled) return
    const rest = this.chains.truncate(head, options, visit)
    this.#head.set(slot, rest)
    if (rest !== 0) return
    const key = this.keyOf(slot)
    this.#ordered.remove(key)
    this.#slots.delete(key)
    this.#keys[slot] = ''
    this.#freeSlots.push(slot)
  }

  /** Whether the key in this slot has a row at or before `main`. */
  hasRowAt(slot: number, main: number): boolean {
    return this.chains.find(this.#head.get(slot), main) !== 0
  }

  #add(key: string, main: number, sub: number): number {
    const slot = this.#takeSlot(key)
    this.#slots.addLastLookup(slot)
    this.#head.set(slot, this.chains.push(0, main, sub, false))
    this.#created.set(slot, main)
    this.#version.set(slot, 1)
    this.#ordered.insert(key, slot)
    this.#liveness.add(slot, main, true)
    return slot
  }

  #takeSlot(key: string): number {
    const slot = this.#freeSlots.pop() ?? this.#keys.length
    this.#keys[slot] = key
    return slot
  }
}
