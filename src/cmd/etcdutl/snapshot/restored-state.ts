/** Identifies the state that a restore gives its members, so that only equal members connect. */
import { createHash } from 'node:crypto'
import { type ClusterId, clusterId } from '../../../base/ids.js'
import type { V2Store } from '../../../core/v2store/store.js'
import { assertRevisionFits, markedRevision } from '../../../server/datadir/revision-limit.js'
import { RowChecksum } from '../backend/row-checksum.js'
import { counterOf, type StoredRows, scanRows } from '../backend/stored-rows.js'

/** The v3 data of a backend. */
export interface V3Summary {
  /** The highest revision. */
  readonly latest: number
  /** Equal for all members of a cluster at one Raft entry. */
  readonly checksum: number
}

/** Follows the keys in the JSON of a v2 store. The rest has counters that differ among members. */
const AFTER_V2_KEYS = ',"WatcherHub":{"EventHistory":'

/**
 * The revision up to which the backend is compacted. Throws if it exceeds the supported maximum.
 */
export async function compactedRevision(store: StoredRows, path: string): Promise<number> {
  let compacted = 0
  if (!store.buckets.includes('meta')) return compacted
  for await (const row of store.rows('meta')) {
    const marked = markedRevision(row)
    assertRevisionFits(marked, { source: path })
    compacted = Math.max(compacted, Number(marked))
  }
  return compacted
}

/** Reads all rows once. `compacted` is the result of `compactedRevision`. */
export async function summarizeV3(store: StoredRows, compacted: number): Promise<V3Summary> {
  const checksum = new RowChecksum()
  // A compaction may have removed the newest rows, if they were deletions.
  let latest = compacted
  await scanRows(store, 'key', ({ key, value }) => {
    const revision = counterOf(key)
    // Each member removes the compacted rows at its own pace.
    if (revision <= compacted) return
    latest = Math.max(latest, revision)
    checksum.add(key)
    checksum.add(value)
  })
  for (const bucket of ['auth', 'authRoles', 'authUsers', 'lease']) {
    if (!store.buckets.includes(bucket)) continue
    await scanRows(store, bucket, ({ key, value }) => {
      checksum.add(key)
      // Whether a member stores the remaining TTL of a lease depends on its flags.
      if (bucket !== 'lease') checksum.add(value)
    })
  }
  return { latest, checksum: checksum.value() }
}

interface RestoredState {
  readonly v3: V3Summary
  /** The revision that the keys are rolled back to; 0 for none. */
  readonly toRevision: number
  /** The bumped revision, if there is one. */
  readonly revision: number | undefined
  /** Without the members. */
  readonly v2: V2Store
}

/**
 * The id of a cluster that starts with another state than etcd's tool would restore. `planned` is
 * the id that follows from the flags. The result depends neither on the host nor on the time,
 * unless the revision does.
 */
export function clusterIdOfState(planned: ClusterId, state: RestoredState): ClusterId {
  const { v3, toRevision, revision = 0, v2 } = state
  const { buffer, byteOffset, length } = v2.saveNoCopy()
  const json = Buffer.from(buffer, byteOffset, length)
  const digest = createHash('sha256')
    .update([planned, v3.latest, v3.checksum, toRevision, revision, v2.index].join())
    .update(json.subarray(0, json.lastIndexOf(AFTER_V2_KEYS)))
    .digest()
  return clusterId(digest.readBigUInt64BE())
}
