import { join } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { type MemberId, nextIndex } from '../../base/ids.js'
import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'
import { asConfChangeV2, decodeConfChange } from '../../core/raft/confchange/conf-change.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { Disk } from '../../ports/disk.js'
import { LIVE } from '../../store/backend/engine-names.js'
import { ONLY_MEMBER_HINT } from '../../store/segments/corrupt-segment.js'
import { validSnapshots } from '../../store/wal/valid-snapshots.js'
import { WalError } from '../../store/wal/wal-error.js'
import { type RescueConfig, rescueHint } from '../bootstrap/rescue-hint.js'
import { importSource } from '../datadir/etcd-database-file.js'

/** The WAL segment that starts with the first entry. */
const FIRST_SEGMENT = /-0{16}\.wal$/
/** Matches errors of the backend, which leave the WAL intact. */
const BACKEND_ERROR = /^(?:store:|database file )/
/** Matches errors for a backend that is readable but does not match the WAL. */
const MISMATCH_ERROR = /^(?:wal: the log ends at entry |database file \(leveldb index [1-9])/
/** The term of the snapshot that a restore writes. No member is ever leader in it. */
export const RESTORE_TERM = 1
const RESTORE_ADVICE = 'no other member has the data: restore a backup (etcdutl snapshot restore)'

type DataLocation = Readonly<{ disk: Disk; dataDir: string; walDir: string }>

/** Whether this member is the only voter according to its snapshot and Raft log. */
export function isOnlyVoter({
  id,
  snapshot,
  storage,
}: Pick<StartPoint, 'id' | 'snapshot' | 'storage'>) {
  const voters = new Set<MemberId>(snapshot?.metadata.confState.voters ?? [])
  const [first, last] = [storage.firstIndex(), storage.lastIndex()]
  const entries = storage.entries(first, nextIndex(last), Number.POSITIVE_INFINITY)
  for (const entry of typeof entries === 'string' ? [] : entries) {
    const change = decodeConfChange(entry)
    for (const { type, nodeId } of change === undefined ? [] : asConfChangeV2(change).changes) {
      if (type === 'ConfChangeAddNode') voters.add(nodeId)
      else if (type === 'ConfChangeRemoveNode') voters.delete(nodeId)
    }
  }
  return voters.size === 1 && voters.has(id)
}

/**
 * Whether the WAL has every change. After a restore it does not: the restored keys were never in
 * it.
 */
function hasEveryChange(disk: Disk, directory: string): boolean {
  if (!disk.list(directory).some((name) => FIRST_SEGMENT.test(name))) return false
  try {
    return validSnapshots({ disk, directory }).every(({ term }) => term !== RESTORE_TERM)
  } catch (error) {
    if (error instanceof WalError) return false
    throw error
  }
}

/**
 * Adapts the advice in a startup error. The usual advice is to replace the member, but a
 * single-member cluster has no peer that could remove it or supply its data. If the WAL and the
 * backend merely do not match, the error also says how to rescue the data.
 */
export function withSingleMemberHint(
  error: unknown,
  start: Pick<StartPoint, 'id' | 'snapshot' | 'storage'>,
  location: DataLocation & RescueConfig,
): unknown {
  const text = failureText(error)
  if (!text.includes(REPLACE_MEMBER_HINT)) return error
  const hint = MISMATCH_ERROR.test(text) ? `; ${rescueHint(location)}` : ''
  if (!isOnlyVoter(start)) return hint === '' ? error : new Error(text + hint, { cause: error })
  const advice =
    (BACKEND_ERROR.test(text) ? rebuildAdvice(start, location) : undefined) ?? RESTORE_ADVICE
  const adapted = text.replace(`; ${ONLY_MEMBER_HINT}`, '').replace(REPLACE_MEMBER_HINT, advice)
  return new Error(adapted + hint, { cause: error })
}

/** Advice for rebuilding the backend without data loss; undefined if that is impossible. */
function rebuildAdvice(
  { snapshot }: Pick<StartPoint, 'snapshot'>,
  { disk, dataDir, walDir }: DataLocation,
): string | undefined {
  const backend = join(dataDir, 'member', LIVE)
  const snaps = join(dataDir, 'member', 'snap')
  const isRestored = snapshot?.metadata.term === RESTORE_TERM
  const restored = isRestored ? importSource({ disk, dataDir }) : undefined
  if (restored !== undefined && disk.stat(restored) !== undefined)
    return `move ${backend} away and start again; it is rebuilt from ${restored} and the WAL`
  if (!hasEveryChange(disk, walDir)) return undefined
  return (
    `the WAL has every entry: move ${backend} and the files in ${snaps} away and start ` +
    'again; the backend is rebuilt from the WAL'
  )
}
