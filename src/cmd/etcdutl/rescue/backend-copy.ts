import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import { compactionMeta } from '../../../core/mvcc/compaction.js'
import {
  type BackendPosition,
  readBackendPosition,
} from '../../../member/compose/backend-position.js'
import type { EngineEntry } from '../../../ports/key-value-engine.js'
import { bucketByte, engineKey } from '../../../store/backend/buckets.js'
import type { SnapshotOrigin } from '../../../store/backend/snapshot-origin.js'
import { LiveKeys } from '../backend/live-keys.js'
import { counterOf } from '../backend/stored-rows.js'
import { detached, type FoundRow, type RowGap, type RowItem } from './segment-rows.js'

export interface BackendSource {
  /**
   * - `leveldb`, `bbolt`: the state after one entry, apart from corrupt rows.
   * - `unverified`: the same, unless a LevelDB file is missing. There is no manifest to tell.
   * - `fragments`: whatever is intact. It belongs to no particular entry.
   */
  readonly kind: 'leveldb' | 'bbolt' | 'unverified' | 'fragments'
  readonly path: string
  /** All buckets except `key`, with the engine's keys. */
  readonly smallBuckets: readonly EngineEntry[]
  /** Reads the v2 store, if this is a saved snapshot that has one. Throws BoltFileError. */
  readonly v2State?: (() => Uint8Array) | undefined
  /** The cluster that saved it, if this is a snapshot that records one. */
  readonly origin?: SnapshotOrigin | undefined
  /** Reads bucket `key` from disk, in revision order. */
  readonly rows: () => AsyncIterable<readonly RowItem[]> | Iterable<readonly RowItem[]>
}

/** A backend in a data directory or a backup, and what is wrong with its rows. */
export interface BackendCopy extends BackendSource {
  readonly position: BackendPosition
  /** The revisions of the last compaction that began, and of the last one that ended. */
  readonly compaction: { readonly scheduled: number; readonly finished: number }
  /** Of the last row that is known. */
  readonly revision: number
  readonly keyCount: number
  /** The live rows without an intact value. */
  readonly lostRows: readonly FoundRow[]
  readonly gaps: readonly RowGap[]
}

/** Calls `visit` for each known row that no compaction has deleted. */
export async function forEachLiveRow(
  source: BackendSource,
  visit: (row: FoundRow) => void,
  onGap?: (gap: RowGap) => void,
): Promise<void> {
  for await (const items of source.rows()) {
    for (const item of items) {
      if (item.kind === 'gap') onGap?.(item)
      else if (!item.isDeleted) visit(item)
    }
  }
}

/** Reads all rows once. */
export async function surveyBackend(source: BackendSource): Promise<BackendCopy> {
  const position = await readBackendPosition((bucket) =>
    source.smallBuckets
      .filter(({ key }) => key[0] === bucketByte(bucket))
      .map(({ key, value }) => ({ key: key.subarray(1), value })),
  )
  const counter = (name: string): number => {
    const wanted = engineKey('meta', bytesFromLatin1(name))
    return counterOf(
      source.smallBuckets.find(({ key }) => Buffer.compare(key, wanted) === 0)?.value,
    )
  }
  const compaction = {
    scheduled: counter(compactionMeta.scheduled),
    finished: counter(compactionMeta.finished),
  }
  const keys = new LiveKeys()
  const lostRows: FoundRow[] = []
  const gaps: RowGap[] = []
  let revision = 0
  const visit = (row: FoundRow): void => {
    revision = row.main
    keys.add(row.value, row.isTombstone)
    if (row.lostChecksum !== undefined) lostRows.push(detached(row))
  }
  await forEachLiveRow(source, visit, (gap) => gaps.push(gap))
  return { ...source, position, compaction, revision, keyCount: keys.size, lostRows, gaps }
}
