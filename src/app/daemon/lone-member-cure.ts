import { join } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { type MemberId, nextIndex } from '../../base/ids.js'
import { REPLACE_MEMBER } from '../../base/replace-member.js'
import { asConfChangeV2, decodeConfChange } from '../../core/raft/confchange/conf-change.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { Disk } from '../../ports/disk.js'
import { LIVE } from '../../store/backend/engine-names.js'
import { validSnapshots } from '../../store/wal/valid-snapshots.js'
import { WalError } from '../../store/wal/wal-error.js'
import { importSource } from './imported-database.js'
import { type RescueConfig, rescueHint } from './rescue-hint.js'

/** The segment of the log that begins with the first entry. */
const FIRST_SEGMENT = /-0{16}\.wal$/
/** Beginnings of failures that are the store's: the log is whole. */
const OF_THE_STORE = /^(?:store:|database file )/
/** Beginnings of failures after which the backend has data that can be read. */
const OF_A_MISMATCH = /^(?:wal: the log ends at entry |database file \(leveldb index [1-9])/
/** Of the snapshot that a restore leaves. No member ever leads in it. */
export const RESTORE_TERM = 1
const BACKUP = 'no other member has the data: restore a backup (etcdutl snapshot restore)'

type DataPlace = Readonly<{ disk: Disk; dataDir: string; walDir: string }>

/** Whether no other member has the data, as far as the snapshot and the log know. */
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

/** Not after a restore: what the backup held was never in the log. */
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
 * A start that fails says to replace the member. Where there is no other one, nothing can take it
 * out of the cluster or give it its data: the cure is another then. Where only the WAL and the
 * backend do not fit each other, the error also says how to use the data.
 */
export function withCureForOne(
  error: unknown,
  start: Pick<StartPoint, 'id' | 'snapshot' | 'storage'>,
  place: DataPlace & RescueConfig,
): unknown {
  const text = failureText(error)
  if (!text.includes(REPLACE_MEMBER)) return error
  const hint = OF_A_MISMATCH.test(text) ? `; ${rescueHint(place)}` : ''
  if (!isOnlyVoter(start)) return hint === '' ? error : new Error(text + hint, { cause: error })
  const cure = (OF_THE_STORE.test(text) ? wayToNewStore(start, place) : undefined) ?? BACKUP
  return new Error(text.replace(REPLACE_MEMBER, cure) + hint, { cause: error })
}

/** How the operator has the store made anew without a loss; undefined = that is not possible. */
function wayToNewStore(
  { snapshot }: Pick<StartPoint, 'snapshot'>,
  { disk, dataDir, walDir }: DataPlace,
): string | undefined {
  const store = join(dataDir, 'member', LIVE)
  const snaps = join(dataDir, 'member', 'snap')
  const isRestored = snapshot?.metadata.term === RESTORE_TERM
  const restored = isRestored ? importSource({ disk, dataDir }) : undefined
  if (restored !== undefined && disk.stat(restored) !== undefined)
    return `move ${store} away and start again; it is made anew from ${restored} and the log`
  if (!hasEveryChange(disk, walDir)) return undefined
  return (
    `the log has every entry: move ${store} and the files in ${snaps} away and start ` +
    'again; the store is made anew from the log'
  )
}
