import { ZERO_INDEX } from '../../base/ids.js'
import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'
import type { Disk } from '../../ports/disk.js'
import { IMPORTED_DATABASE, LIVE } from '../../store/backend/engine-names.js'
import { walErrorTexts } from '../../store/wal/wal-error.js'
import type { ReplicatedState } from '../replicated-state.js'
import type { StartPoint } from './start-point.js'

/** The parts of the restored state that the check needs. */
interface StoreState {
  readonly backend: Pick<ReplicatedState['backend'], 'consistentIndex'>
  readonly membership: Pick<ReplicatedState['membership'], 'version'>
  /** Whether a corrupt tail was ever truncated from the backend. */
  readonly wasCut?: boolean | undefined
}

/**
 * Checks that the backend is neither behind the snapshot nor ahead of the Raft log. Otherwise one
 * of them was corrupted, removed or swapped, and entries would be lost or applied twice. A cluster
 * of etcd 2.x had no backend. Throws a message for the operator that begins with etcd's text.
 */
export function assertBackendMatchesWal(
  start: Pick<StartPoint, 'snapshot' | 'storage' | 'hadStore' | 'forcedAfter'>,
  { backend, membership, wasCut = false }: StoreState,
): void {
  const { snapshot, storage, hadStore = false } = start
  const storeIndex = backend.consistentIndex
  const from = snapshot?.metadata.index ?? ZERO_INDEX
  // A snapshot from a restore, or from just after bootstrap, has no cluster version either.
  const neverHadStore = storeIndex === 0 && !wasCut && !hadStore
  const isOfEtcd2 = membership.version === undefined ? neverHadStore : membership.version.major < 3
  if (storeIndex < from && !isOfEtcd2) {
    throw new Error(
      `database file (leveldb index ${storeIndex}) does not match with snapshot (index ${from}): ` +
        `files of the store are missing or damaged; ${REPLACE_MEMBER_HINT}`,
    )
  }
  // Forced entries cannot replace lost ones: they would be skipped as already applied.
  const last = start.forcedAfter ?? storage.lastIndex()
  if (storeIndex > last) {
    throw new Error(
      `wal: the log ends at entry ${last}, but the store has applied entry ` +
        `${storeIndex}: WAL files are missing or corrupt, or this directory was copied while the ` +
        `member was running; ${REPLACE_MEMBER_HINT}`,
    )
  }
}

/**
 * Raises the consistent index of a backend from etcd 2.x to its snapshot's index. Such a backend
 * (empty, or from the v3 demo) is complete as of the snapshot but does not record that, and a
 * leader may have to send its state before it applies any entry. Call this after
 * `assertBackendMatchesWal`.
 */
export function raiseBackendToSnapshot(
  { snapshot }: Pick<StartPoint, 'snapshot'>,
  backend: Pick<ReplicatedState['backend'], 'consistentIndex' | 'setConsistentIndex'>,
): void {
  if (snapshot === undefined || backend.consistentIndex >= snapshot.metadata.index) return
  backend.setConsistentIndex(snapshot.metadata.index, snapshot.metadata.term)
}

/**
 * Returns why a member without a WAL must not start, or undefined. The WAL is created before the
 * backend, so a backend alone means that the WAL was removed or that its directory is wrong.
 * Starting afresh would forget this member's votes and acknowledgements. The same holds for etcd's
 * database file, which an interrupted restore also leaves behind.
 */
export function missingWalProblem(
  disk: Disk,
  paths: { readonly dataDir: string; readonly walDir: string },
): string | undefined {
  const [own, etcds] = [`${paths.dataDir}/member/${LIVE}`, `${paths.dataDir}/member/snap/db`]
  const store = [own, etcds, `${paths.dataDir}/member/${IMPORTED_DATABASE}`].find(
    (path) => disk.stat(path) !== undefined,
  )
  if (store === undefined) return undefined
  const why = 'the WAL was removed, or is in another directory (--wal-dir)'
  const more =
    store !== etcds ? '' : ', or a restore was interrupted: remove the file and restore again'
  return (
    `${walErrorTexts.FILE_NOT_FOUND}: no log in ${paths.walDir}, but there is a store in ` +
    `${store}: ${why}${more}`
  )
}
