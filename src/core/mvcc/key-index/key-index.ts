import { CounterColumn, WordColumn } from '../../../base/collections/columns.js'
import { invariant } from '../../../base/invariant.js'
import { KeyArena } from '../../../base/keys/key-arena.js'
import { buildNodes } from '../../../base/keys/key-nodes.js'
import { KeyProbe } from '../../../base/keys/key-record.js'
import { KeyTree } from '../../../base/keys/key-tree.js'
import { tombstoneBytes } from '../stored-key-value.js'
import { HistorySizes } from './history-sizes.js'
import { LivenessLog } from './liveness-log.js'
import { RevisionChains, type TruncateOptions } from './revision-chains.js'
import { type HashSeed, SlotTable } from './slot-table.js'
import { sortedSlots } from './sorted-slots.js'

/** No such key. */
export const NO_SLOT = -1

/** For the bounds of a range. */
const [startProbe, endProbe] = [new KeyProbe(), new KeyProbe()]

/** Keys of the index, each with the link of the revision to read. */
export interface FoundKeys {
  readonly slots: readonly number[]
  readonly links: readonly number[]
}

/** One revision of one key. */
export interface KeyChange {
  readonly key: string
  readonly main: number
  readonly sub: number
  readonly isTombstone: boolean
  /** Size of the row's value. */
  readonly rowBytes: number
}

/** Describes the row of a link. Only the index can tell whether that row is visible. */
type Links = Pick<RevisionChains, 'main' | 'sub' | 'revisionsOf' | 'rowBytes' | 'isTombstone'>

/**
 * The in-memory index from keys to their revisions (etcd's treeIndex). Each key has a slot, a small
 * integer that indexes the columns with its metadata. A key with one revision costs its entries in
 * the arena, the hash table and the tree, and 48 bytes of columns, all outside the JavaScript heap.
 *
 * A deletion allocates nothing here. The tombstone stays in the key's own columns, and gets a link
 * only when the key is put again or compacted. A chain alone therefore does not show that its key
 * was deleted, so no other class may follow one.
 */
export class KeyIndex {
  readonly #chains = new RevisionChains()
  readonly chains: Links = this.#chains
  readonly history = new HistorySizes()
  /** The key of each slot. Only the index may change it. */
  readonly keys = new KeyArena()
  #slotEnd = 0
  readonly #slots: SlotTable
  /** The newest link of the key's chain; 0 = the slot is free. */
  readonly #head = new WordColumn()
  /**
   * | slot                     | `#created`         | `#version`        |
   * | live key                 | create revision    | version           |
   * | tombstone without a link | main revision      | -1 - sub revision |
   * | tombstone with a link    | unused             | 0                 |
   * | free                     | the next free slot | 0                 |
   */
  readonly #created = new CounterColumn()
  readonly #version = new CounterColumn()
  #ordered = new KeyTree(this.keys)
  #freeSlot = NO_SLOT
  /** Number of tombstones without a link. */
  #unlinkedCount = 0
  readonly #liveness = new LivenessLog()
  #firstRewriteMain = 0

  constructor(seed?: HashSeed) {
    this.#slots = new SlotTable(this.keys, seed)
  }

  /** The lowest main revision at which a compaction removes a restored row; 0 = none. */
  get firstRewriteMain(): number {
    return this.#firstRewriteMain
  }

  /** Number of keys that are live at the newest revision. */
  get liveCount(): number {
    return this.#ordered.liveCount
  }

  /** Number of revisions, tombstones included. */
  get revisionCount(): number {
    return this.#chains.count + this.#unlinkedCount
  }

  /** Exclusive upper bound of the slots. */
  get slotEnd(): number {
    return this.#slotEnd
  }

  slotOf(key: string): number {
    return this.#slots.get(key)
  }

  /** The key as a new string, which costs several times as much as a lookup. */
  keyOf(slot: number): string {
    return this.keys.keyOf(slot)
  }

  isLive(slot: number): boolean {
    return this.#version.get(slot) > 0
  }

  /** 0 if the key is not live. */
  createRevision(slot: number): number {
    return this.isLive(slot) ? this.#created.get(slot) : 0
  }

  /** 0 if the key is not live. */
  version(slot: number): number {
    return Math.max(0, this.#version.get(slot))
  }

  /** The link of the key's newest revision; 0 if the key is not live. */
  liveLink(slot: number): number {
    return this.isLive(slot) ? this.#head.get(slot) : 0
  }

  /**
   * The link of the revision that is visible at `main`, or after its first `subEnd` changes; 0 if
   * the key is not live there.
   */
  visibleAt(slot: number, main: number, subEnd = Number.POSITIVE_INFINITY): number {
    if (this.#isUnlinkedBefore(slot, main, subEnd)) return 0
    const chains = this.#chains
    let link = chains.find(this.#head.get(slot), main)
    while (link !== 0 && chains.sub(link) >= subEnd && chains.main(link) === main)
      link = chains.previous(link)
    return chains.isTombstone(link) ? 0 : link
  }

  /** Whether the key's last change in revision `main` is a deletion. */
  hasTombstoneAt(slot: number, main: number): boolean {
    if (this.#isUnlinkedBefore(slot, main + 1, 0)) return this.#created.get(slot) === main
    const link = this.#chains.find(this.#head.get(slot), main)
    return this.#chains.isTombstone(link) && this.#chains.main(link) === main
  }

  /** The key's changes with `from <= main <= to`, newest first. The index must not change. */
  *changesOf(slot: number, from: number, to: number): Generator<KeyChange> {
    const chains = this.#chains
    if (this.#isUnlinkedBefore(slot, to + 1, 0) && this.#created.get(slot) >= from) {
      const [main, sub] = [this.#created.get(slot), -1 - this.#version.get(slot)]
      yield {
        key: this.keyOf(slot),
        main,
        sub,
        isTombstone: true,
        rowBytes: this.#tombstoneBytes(slot),
      }
    }
    let key: string | undefined
    let link = chains.find(this.#head.get(slot), to)
    for (; link !== 0 && chains.main(link) >= from; link = chains.previous(link)) {
      const [main, sub] = [chains.main(link), chains.sub(link)]
      const isTombstone = chains.isTombstone(link)
      key ??= this.keyOf(slot)
      yield { key, main, sub, isTombstone, rowBytes: chains.rowBytes(link) }
    }
  }

  /** The number of the key's rows, and the size of its overwritten and deleted values. */
  historyOf(slot: number): { readonly rowCount: number; readonly bytes: number } {
    const chains = this.#chains
    let rowCount = this.#version.get(slot) < 0 ? 1 : 0
    let bytes = -chains.rowBytes(this.liveLink(slot))
    for (let link = this.#head.get(slot); link !== 0; link = chains.previous(link)) {
      if (!chains.isTombstone(link)) bytes += chains.rowBytes(link)
      rowCount++
    }
    return { rowCount, bytes }
  }

  /**
   * Records a put. Returns the slot, of which `createRevision` and `version` are then up to date.
   */
  put(key: string, main: number, sub: number): number {
    this.history.onChange(main)
    const slot = this.#slots.get(key)
    if (slot === NO_SLOT) return this.#add(key, main, sub)
    this.#linkTombstone(slot)
    const version = this.#version.get(slot)
    if (version !== 0) this.#countReplaced(slot)
    this.#head.set(slot, this.#chains.push(this.#head.get(slot), main, sub, false))
    if (version === 0) this.#created.set(slot, main)
    this.#version.set(slot, version + 1)
    if (version !== 0) return slot
    this.#ordered.setLive(key, slot, true)
    this.#liveness.add(slot, main, true)
    return slot
  }

  /** Records the value size of the row that was just put. */
  setRowBytes(slot: number, bytes: number): void {
    this.#chains.setRowBytes(this.#head.get(slot), bytes)
  }

  /** Records the deletion of a live key. `key` is the key of `slot`. */
  delete(key: string, slot: number, main: number, sub: number): void {
    this.#markDeleted(slot, main, sub)
    this.#ordered.setLive(key, slot, false)
    this.#liveness.add(slot, main, false)
  }

  /** The slots of the first `max` live keys of [start, end), in order. */
  liveSlots(start: string, end: string | undefined, max = Number.POSITIVE_INFINITY): Uint32Array {
    const slots = new Uint32Array(Math.min(max, this.countLive(start, end)))
    this.#ordered.findLive(start, end, slots.length, slots)
    return slots
  }

  /**
   * Records the deletion of many ascending keys, with sub revisions starting at `sub`. Returns the
   * total value size of their tombstones. Much cheaper than calling `delete` for each.
   */
  deleteMany(slots: Uint32Array, main: number, sub: number): number {
    this.#ordered.endLive(slots)
    let totalBytes = 0
    for (let at = 0; at < slots.length; at++) {
      totalBytes += this.#tombstoneBytes(slots[at] as number)
      this.#markDeleted(slots[at] as number, main, sub + at)
      this.#liveness.add(slots[at] as number, main, false)
    }
    return totalBytes
  }

  /**
   * Restores a row read from disk, and returns the slot of its key. Rows arrive in revision order,
   * followed by `endRestore`.
   */
  restore(
    key: string,
    row: Readonly<{
      main: number
      sub: number
      createRevision: number
      version: number
      bytes: number
    }>,
  ): number {
    const found = this.#slots.get(key)
    const isNew = found === NO_SLOT
    const slot = isNew ? this.#takeSlot(key) : found
    if (isNew) this.#slots.addLastLookup(slot)
    else if (this.#firstRewriteMain === 0) this.#firstRewriteMain = row.main
    this.#liveness.skipTo(row.main)
    const isTombstone = row.version === 0
    if (isTombstone && this.isLive(slot) && row.bytes === tombstoneBytes(key.length)) {
      this.#markDeleted(slot, row.main, row.sub)
      return slot
    }
    this.history.onChange(row.main)
    if (this.isLive(slot)) this.#countReplaced(slot)
    if (isTombstone) this.history.onTombstone(row.bytes)
    this.#linkTombstone(slot)
    this.#head.set(slot, this.#chains.push(this.#head.get(slot), row.main, row.sub, isTombstone))
    this.setRowBytes(slot, row.bytes)
    this.#created.set(slot, row.createRevision)
    this.#version.set(slot, row.version)
    return slot
  }

  /**
   * Sorts the restored keys in bulk, which is three times faster than inserting them one by one.
   */
  endRestore(): void {
    const slots = sortedSlots(this.keys, this.#slotEnd)
    this.#ordered = new KeyTree(
      this.keys,
      buildNodes(this.keys, slots, (slot) => this.isLive(slot)),
    )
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
    const { keys } = this
    const low = startProbe.load(start)
    const high = end === undefined ? undefined : endProbe.load(end)
    const growth = this.#liveness.growth(
      visited,
      (slot) =>
        keys.compare(slot, low) >= 0 && (high === undefined || keys.compare(slot, high) < 0),
    )
    return { count: now - growth, visited }
  }

  /** The first `max` live keys of [start, end), in order, each with its newest link. */
  newest(start: string, end: string | undefined, max: number): FoundKeys {
    const slots: number[] = []
    this.#ordered.findLive(start, end, max, slots)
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
  walk(start: string, end: string | undefined, visit: (slot: number) => boolean): void {
    this.#ordered.walk(start, end, visit)
  }

  /** Like `walk`, in descending order. */
  walkBack(start: string, end: string | undefined, visit: (slot: number) => boolean): void {
    this.#ordered.walkBack(start, end, visit)
  }

  /**
   * Removes the revisions of one key that are invisible from `main` on; see
   * RevisionChains.truncate.
   */
  compactSlot(slot: number, options: TruncateOptions, visit: (link: number) => void): void {
    // The link that this frees serves the next key's tombstone, so the chains do not grow.
    if (this.#isUnlinkedBefore(slot, options.main + 1, 0)) this.#linkTombstone(slot)
    const head = this.#head.get(slot)
    if (head === 0) return
    const isSettled = this.#chains.previous(head) === 0 && !this.#chains.isTombstone(head)
    if (isSettled) return
    const rest = this.#chains.truncate(head, options, visit)
    this.#head.set(slot, rest)
    if (rest !== 0) return
    this.#ordered.remove(this.keyOf(slot), slot)
    this.#slots.delete(slot)
    this.keys.delete(slot)
    this.#created.set(slot, this.#freeSlot)
    this.#freeSlot = slot
  }

  /** Whether the key in this slot has a row at or before `main`. */
  hasRowAt(slot: number, main: number): boolean {
    return this.#chains.find(this.#head.get(slot), main) !== 0
  }

  #tombstoneBytes(slot: number): number {
    return tombstoneBytes(this.keys.lengthOf(slot))
  }

  /** Counts the value of a live key as history. */
  #countReplaced(slot: number): void {
    this.history.onReplaced(this.#chains.rowBytes(this.#head.get(slot)))
  }

  #markDeleted(slot: number, main: number, sub: number): void {
    invariant(this.isLive(slot), 'only a live key can be deleted')
    this.history.onChange(main)
    this.#countReplaced(slot)
    this.history.onTombstone(this.#tombstoneBytes(slot))
    this.#created.set(slot, main)
    this.#version.set(slot, -1 - sub)
    this.#unlinkedCount++
  }

  /** Whether the key has a tombstone without a link that is older than a revision. */
  #isUnlinkedBefore(slot: number, main: number, sub: number): boolean {
    const version = this.#version.get(slot)
    if (version >= 0) return false
    const own = this.#created.get(slot)
    return own < main || (own === main && -1 - version < sub)
  }

  /** Moves the key's tombstone into its chain, if it has one without a link. */
  #linkTombstone(slot: number): void {
    const version = this.#version.get(slot)
    if (version >= 0) return
    const main = this.#created.get(slot)
    this.#head.set(slot, this.#chains.push(this.#head.get(slot), main, -1 - version, true))
    this.setRowBytes(slot, this.#tombstoneBytes(slot))
    this.#version.set(slot, 0)
    this.#unlinkedCount--
  }

  #add(key: string, main: number, sub: number): number {
    const slot = this.#takeSlot(key)
    this.#slots.addLastLookup(slot)
    this.#head.set(slot, this.#chains.push(0, main, sub, false))
    this.#created.set(slot, main)
    this.#version.set(slot, 1)
    this.#ordered.insert(key, slot)
    this.#liveness.add(slot, main, true)
    return slot
  }

  #takeSlot(key: string): number {
    const slot = this.#freeSlot === NO_SLOT ? this.#slotEnd++ : this.#freeSlot
    if (slot === this.#freeSlot) this.#freeSlot = this.#created.get(slot)
    this.keys.add(slot, key)
    return slot
  }
}
