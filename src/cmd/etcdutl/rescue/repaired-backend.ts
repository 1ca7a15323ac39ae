import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import type { Row } from '../../../core/mvcc/rows.js'
import { readStoredKey } from '../../../core/mvcc/stored-key-value.js'
import { compareRevisions } from '../../../store/segments/record-search.js'
import { KeyValue } from '../../../wire/mvccpb.js'
import type { Entry } from '../../../wire/raftpb.js'
import { type BackendCopy, forEachLiveRow } from './backend-copy.js'
import { type PutsByKey, putsByKey } from './logged-writes.js'
import { RowsFromWal } from './rows-from-wal.js'
import {
  checksumOf,
  detached,
  type FoundRow,
  isInGap,
  isOnlyRecordOf,
  type RowGap,
  revisionText,
} from './segment-rows.js'

/** The rows that take the place of a gap. */
export interface Patch {
  readonly gap: RowGap
  rows: readonly Row[]
  /** `values`: all rows are there, but their versions and create revisions are not proven. */
  quality: 'exact' | 'values' | 'partial'
}

/**
 * A backend whose corrupt rows are replaced from the WAL and from other backends. A revision has
 * the same row on every member and in every backup.
 */
export class RepairedBackend {
  readonly copy: BackendCopy
  /** The rows whose values no source has, by revision. */
  readonly lostRows: Map<string, FoundRow>
  /** One for each gap, in order. */
  readonly patches: readonly Patch[]
  readonly #replaced = new Map<string, Row>()

  constructor(copy: BackendCopy) {
    this.copy = copy
    this.lostRows = new Map(copy.lostRows.map((row) => [revisionText(row), row]))
    this.patches = copy.gaps.map((gap) => ({ gap, rows: gap.remains, quality: 'partial' }))
  }

  get isComplete(): boolean {
    return this.lostRows.size === 0 && this.patches.every(({ quality }) => quality === 'exact')
  }

  /** The live rows in revision order. A lost row has an empty value. */
  async *rows(): AsyncGenerator<readonly Row[]> {
    for await (const items of this.copy.rows()) {
      yield items.flatMap((item) => {
        if (item.kind === 'gap') return this.#patchOf(item).rows
        return item.isDeleted ? [] : this.#restored(item)
      })
    }
  }

  #patchOf({ after, deleted }: RowGap): Patch {
    const patch = this.patches.find(({ gap }) => compareRevisions(gap.after, after) === 0)
    if (patch?.gap.deleted.length !== deleted.length) throw this.#changed()
    return patch
  }

  #restored(row: FoundRow): Row {
    if (row.lostChecksum === undefined || row.isDeleted) return row
    const known = this.#replaced.get(revisionText(row)) ?? this.lostRows.get(revisionText(row))
    if (known === undefined) throw this.#changed()
    return known
  }

  #changed(): Error {
    return new Error(
      `${this.copy.path} differs from one read to the next: copy the data directory to a healthy disk, and rescue the copy`,
    )
  }

  /** Replaces a lost row if `row` has its revision and checksum. */
  #offer(row: Row): boolean {
    const lost = this.lostRows.get(revisionText(row))
    if (lost === undefined || lost.lostChecksum !== checksumOf(row)) return false
    this.#replaced.set(revisionText(row), detached(row))
    return this.lostRows.delete(revisionText(row))
  }

  async takeFromBackend(donor: BackendCopy): Promise<void> {
    if (this.isComplete) return
    const open = this.patches.filter(({ quality }) => quality === 'partial')
    const found: Row[] = []
    await forEachLiveRow(donor, (row) => {
      if (row.lostChecksum !== undefined) return
      this.#offer(row)
      if (open.some(({ gap }) => isInGap(gap, row))) found.push(detached(row))
    })
    const live = found.length === 0 ? [] : await this.#withoutCompacted(found, donor)
    for (const patch of open) {
      const { gap } = patch
      const rows = live.filter((row) => isInGap(gap, row))
      const liveCount = gap.deleted.filter((isDeleted) => !isDeleted).length
      if (rows.length === liveCount && this.#hasAllRows(donor, gap)) {
        patch.rows = rows
        patch.quality = 'exact'
      } else if (
        Number.isFinite(gap.before.main) ||
        donor.position.index <= this.copy.position.index
      ) {
        const all = new Map([...rows, ...patch.rows].map((row) => [revisionText(row), row]))
        patch.rows = [...all.values()].sort(compareRevisions)
      }
    }
  }

  /** Drops the rows that this backend's compactions are known to have deleted. */
  async #withoutCompacted(rows: readonly Row[], donor: BackendCopy): Promise<readonly Row[]> {
    const { finished } = this.copy.compaction
    const newest = new Map(rows.map(({ value }) => [readStoredKey(value), 0]))
    for (const source of [donor, this.copy]) {
      await forEachLiveRow(source, ({ main, value }) => {
        const key = readStoredKey(value)
        if (main <= finished && main > (newest.get(key) ?? main)) newest.set(key, main)
      })
    }
    return rows.filter(
      ({ isTombstone, main, value }) =>
        main >= (isTombstone ? finished : (newest.get(readStoredKey(value)) ?? 0)),
    )
  }

  /**
   * Whether the donor has every live row of a gap. If it also has the right number of rows there,
   * it has no others.
   */
  #hasAllRows(donor: BackendCopy, gap: RowGap): boolean {
    const { compaction, position } = this.copy
    const overlaps = ({ after, before }: RowGap): boolean =>
      compareRevisions(after, gap.before) < 0 && compareRevisions(gap.after, before) < 0
    return (
      donor.kind !== 'fragments' &&
      (donor.position.index >= position.index ||
        donor.revision >= gap.before.main ||
        gap.after.main > compaction.scheduled) &&
      donor.compaction.scheduled <= Math.max(compaction.finished, gap.after.main - 1) &&
      !donor.gaps.some(overlaps) &&
      !donor.lostRows.some((row) => isInGap(gap, row))
    )
  }

  async takeFromWal(entries: readonly Entry[]): Promise<void> {
    if (this.isComplete) return
    const puts = putsByKey(entries)
    for (const row of this.lostRows.values()) {
      const fields = KeyValue.decode(row.value)
      for (const { value } of puts.get(latin1FromBytes(fields.key)) ?? []) {
        if (this.#offer({ ...row, value: KeyValue.encode({ ...fields, value }) })) break
      }
    }
    if (this.patches.some(({ quality }) => quality === 'partial'))
      await this.#recomputeGaps(entries, puts)
  }

  async #recomputeGaps(entries: readonly Entry[], puts: PutsByKey): Promise<void> {
    const { compaction, position } = this.copy
    const wal = new RowsFromWal(entries, puts, position.index)
    let isStateKnown = this.lostRows.size === 0
    const recompute = (patch: Patch, next: FoundRow | undefined): void => {
      const { gap } = patch
      const rows = patch.quality === 'partial' ? wal.recompute(gap, next) : undefined
      if (rows !== undefined) {
        const hasHistory = isStateKnown && gap.after.main > compaction.scheduled
        patch.rows = rows.filter((_, at) => !gap.deleted[at])
        patch.quality = hasHistory || isOnlyRecordOf(gap, rows[0] as Row) ? 'exact' : 'values'
      }
      isStateKnown &&= patch.quality === 'exact'
      for (const row of rows ?? patch.rows) wal.add(row)
    }
    const pending: Patch[] = []
    const visit = (item: FoundRow | RowGap): void => {
      if (item.kind === 'gap') pending.push(this.#patchOf(item))
      else {
        const row = { ...item, ...this.#restored(item) }
        for (const patch of pending.splice(0)) recompute(patch, row)
        wal.add(row)
      }
    }
    for await (const items of this.copy.rows()) for (const item of items) visit(item)
    for (const patch of pending) recompute(patch, undefined)
  }
}
