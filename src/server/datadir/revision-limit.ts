/**
 * Limits on imported revisions. etcd counts to 2^63 - 1 and this server to 2^53 - 1. No cluster
 * gets there by writing, but `etcdutl snapshot restore --bump-revision` can.
 */
import { compactionMeta } from '../../core/mvcc/compaction.js'
import type { BoltEntry } from '../../store/bolt/bolt-file.js'
import { MAX_COUNTER } from '../../wire/max-counter.js'

/** The highest revision of a backend that is started, imported or restored. */
const STORED_REVISION_MAX = MAX_COUNTER - 2 ** 32
/** The highest result of `--bump-revision`: 10^12 writes remain below STORED_REVISION_MAX. */
export const BUMPED_REVISION_MAX = MAX_COUNTER - 2 ** 40

const COMPACTION_KEYS: readonly string[] = Object.values(compactionMeta)

/**
 * The revision in a compaction marker of bucket `meta`; 0 for other rows. A bump always sets a
 * marker, so the markers reveal a bump without a scan of all keys.
 */
export function markedRevision({ key, value }: BoltEntry): bigint {
  if (value.length < 8 || !COMPACTION_KEYS.includes(new TextDecoder().decode(key))) return 0n
  return new DataView(value.buffer, value.byteOffset, 8).getBigUint64(0)
}

/**
 * Throws when the revision is above STORED_REVISION_MAX. `source` names the file or directory, and
 * `etcdSetup` says how to run etcd on its data.
 */
export function assertRevisionFits(
  revision: number | bigint,
  { source, etcdSetup = 'run etcd on this data' }: { source: string; etcdSetup?: string },
): void {
  if (revision <= STORED_REVISION_MAX) return
  throw new Error(
    `the revision of ${source} is above ${STORED_REVISION_MAX}, the highest that this server ` +
      'supports; restore the original snapshot with a smaller --bump-revision, or ' +
      `${etcdSetup} and copy the keys to a new cluster with "etcdctl make-mirror"`,
  )
}
