import { ZERO_INDEX } from '../../base/ids.js'
import { REPLACE_MEMBER } from '../../base/replace-member.js'
import type { Disk } from '../../ports/disk.js'
import { IMPORTED_DATABASE, LIVE } from '../../store/backend/engine-names.js'
import { walErrorTexts } from '../../store/wal/wal-error.js'
import type { ReplicatedState } from '../replicated-state.js'
import type { StartPoint } from './start-point.js'

/** What of the restored state says how far it goes. */
interface StoreState {
  readonly backend: Pick<ReplicatedState['backend'], 'consistentIndex'>
  readonly membership: Pick<ReplicatedState['membership'], 'version'>
  /** Whether a damaged end of the store was ever cut off. */
  readonly wasCut?: boolean | undefined
}

/**
 * The store has at least what the log goes on from, and nothing that the log has not: otherwise one
 * of them was damaged, removed or exchanged, and entries would be lost or applied twice. A cluster
 * of etcd 2.x had no store. Throws with a text for the operator, which begins with etcd's.
 */
export function assertStoreFitsLog(
  start: Pick<StartPoint, 'snapshot' | 'storage' | 'hadStore' | 'forcedAfter'>,
  { backend, membership, wasCut = false }: StoreState,
): void {
  const { snapshot, storage, hadStore = false } = start
  const storeIndex = backend.consistentIndex
  const from = snapshot?.metadata.index ?? ZERO_INDEX
  // The snapshot of a restore has no version either, nor has one from a cluster's first moments.
  const neverHadStore = storeIndex === 0 && !wasCut && !hadStore
  const isOfEtcd2 = membership.version === undefined ? neverHadStore : membership.version.major < 3
  if (storeIndex < from && !isOfEtcd2) {
    throw new Error(
      `database file (leveldb index ${storeIndex}) does not match with snapshot (index ${from}): ` +
        `files of the store are missing or damaged; ${REPLACE_MEMBER}`,
    )
  }
  // Forced entries do not stand in for lost ones: the store would pass over them as applied.
  const last = start.forcedAfter ?? storage.lastIndex()
  if (storeIndex > last) {
    throw new Error(
      `wal: the log ends at entry ${last}, but the store has applied entry ` +
        `${storeIndex}: WAL files are missing or corrupt, or this directory was copied while the ` +
        `member was running; ${REPLACE_MEMBER}`,
    )
  }
}

/**
 * What etcd 2.x kept beside its snapshot, nothing or the store of its v3 demo, has all that the
 * snapshot stands for, but does not say so: from here on it does. Who leads may have to send its
 * state to another before it applies anything. Call it on a store that fits the log.
 */
export function raiseStoreToSnapshot(
  { snapshot }: Pick<StartPoint, 'snapshot'>,
  backend: Pick<ReplicatedState['backend'], 'consistentIndex' | 'setConsistentIndex'>,
): void {
  if (snapshot === undefined || backend.consistentIndex >= snapshot.metadata.index) return
  backend.setConsistentIndex(snapshot.metadata.index, snapshot.metadata.term)
}

/**
 * A member has its log before it has a store: a store alone means that the log was removed, or is
 * looked for in the wrong place, and beginning anew would forget what this member promised. The
 * same holds for etcd's database file, which also lies there alone when a restore was cut off.
 * Returns why the start must be refused, or undefined.
 */
export function problemWithoutLog(
  disk: Disk,
  place: { readonly dataDir: string; readonly walDir: string },
): string | undefined {
  const [own, etcds] = [`${place.dataDir}/member/${LIVE}`, `${place.dataDir}/member/snap/db`]
  const store = [own, etcds, `${place.dataDir}/member/${IMPORTED_DATABASE}`].find(
    (path) => disk.stat(path) !== undefined,
  )
  if (store === undefined) return undefined
  const why = 'the log was removed, or is somewhere else (--wal-dir)'
  const more = store !== etcds ? '' : ', or a restore was cut off: remove it and restore anew'
  return (
    `${walErrorTexts.FILE_NOT_FOUND}: no log in ${place.walDir}, but there is a store in ` +
    `${store}: ${why}${more}`
  )
}
