/** Starts from the backend and the WAL when no snapshot file can be used, as etcd 3.7 does. */
import { join } from 'node:path'
import { type LogIndex, type MemberId, memberId, NO_MEMBER, term } from '../../base/ids.js'
import { REPLACE_MEMBER_HINT } from '../../base/replace-member-hint.js'
import { storageVersionOf } from '../../core/membership/cluster-version.js'
import type { StoredMembership } from '../../core/membership/membership-tree.js'
import {
  type BackendPosition,
  confStateOf,
  snapshotOfBackend,
} from '../../member/compose/backend-position.js'
import type { Disk } from '../../ports/disk.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import { snapshotName } from '../../store/snapshot/snapshot-name.js'
import { validSnapshots } from '../../store/wal/valid-snapshots.js'
import { type OpenedWal, Wal } from '../../store/wal/wal.js'
import { WalError, type WalErrorCode } from '../../store/wal/wal-error.js'
import { WalMetadata, type WalSnapshot } from '../../wire/disk-messages.js'
import { rescueHint } from '../bootstrap/rescue-hint.js'
import { databaseIndex, etcdDatabasePath } from '../datadir/etcd-database-file.js'
import { closeWal, type StartupContext } from './phases.js'
import { positionOf, saveStartSnapshot, syncAndClose } from './repair-steps.js'

/** The data directory of a member whose snapshot files may be missing. */
export interface RebuildContext extends Pick<StartupContext, 'config' | 'log' | 'snapshots'> {
  readonly disk: Disk
  /** Opens the live engine, importing it if needed. Called with the WAL locked. */
  readonly openEngine: (snapshotIndex: LogIndex) => Promise<KeyValueEngine>
}

/** Runs `open`. If it fails because a snapshot file is missing, rebuilds that file and retries. */
export async function openOrRebuild<Opened>(
  context: RebuildContext,
  open: () => Promise<Opened>,
): Promise<Opened> {
  try {
    return await open()
  } catch (failure) {
    const record = missingSnapshot(context, failure)
    if (record === undefined) throw failure
    await rebuildSnapshot(context, record)
    return open()
  }
}

/** The errors of a WAL that is opened at an outdated snapshot, or at its beginning. */
const SYMPTOMS: readonly WalErrorCode[] = [
  'FILE_NOT_FOUND',
  'SNAPSHOT_NOT_FOUND',
  'ENTRY_GAP',
  'COMMIT_OUT_OF_RANGE',
]

/** The WAL's record of the snapshot whose absence caused `failure`; undefined = another cause. */
function missingSnapshot(
  { config, disk, snapshots }: RebuildContext,
  failure: unknown,
): WalSnapshot | undefined {
  if (!(failure instanceof WalError) || !SYMPTOMS.includes(failure.code)) return undefined
  const records = validSnapshots({ disk, directory: config.walDir })
  const newest = records.toSorted((a, b) => a.index - b.index).at(-1)
  if (newest === undefined || newest.index === 0) return undefined
  // Corrupt files have been renamed by now.
  return snapshots.list().includes(snapshotName(newest)) ? undefined : newest
}

/**
 * Saves a snapshot of the backend's last entry, with the backend's membership and an empty v2
 * store. Rejects, with the WAL unchanged, where that is unsafe or could drop v2 data unnoticed.
 */
async function rebuildSnapshot(context: RebuildContext, record: WalSnapshot): Promise<void> {
  const { config, disk, log } = context
  const opened = Wal.open({ disk, directory: config.walDir, from: record, log })
  try {
    const engine = await context.openEngine(record.index)
    const position = await positionOf(engine)
    await syncAndClose(engine)
    const checked = checkedPosition(context, opened, position)
    const fields = { 'missing-snapshot-index': record.index, 'backend-index': position.index }
    const resuming = 'no usable snapshot file; resuming from the backend and the WAL'
    if (isWithoutV2(context, position)) log.warn(resuming, fields)
    else if (config.enableV2) throw v2Refusal(context, record, checked.membership)
    else log.warn(`${resuming}. Any v2 keys and v2 users of this member are lost`, fields)
    const hardState = opened.hardState ?? {
      term: record.term,
      vote: NO_MEMBER,
      commit: record.index,
    }
    await saveStartSnapshot(context, { wal: opened.wal, hardState }, snapshotOfBackend(checked))
  } finally {
    await closeWal(opened.wal)
  }
}

const missingText = ({ config }: RebuildContext, { index }: WalSnapshot): string =>
  `snap: the snapshot file of entry ${index} in ${join(config.dataDir, 'member', 'snap')} is ` +
  'missing or corrupt'

/** The position with the term and the membership that the WAL confirms; throws otherwise. */
function checkedPosition(
  context: RebuildContext,
  { entries, hardState, metadata, snapshot: record }: OpenedWal,
  position: BackendPosition,
): BackendPosition {
  const refusal = (why: string): Error =>
    new Error(
      `${missingText(context, record)}, and ${why}; ${REPLACE_MEMBER_HINT}` +
        (position.index > 0 ? `; ${rescueHint(context.config)}` : ', or restore a backup'),
    )
  if (position.index < record.index) throw refusal(`the backend ends at entry ${position.index}`)
  const id = memberId(WalMetadata.decode(metadata ?? new Uint8Array(0)).NodeID)
  const applied = entries.filter(({ index }) => index <= position.index)
  const isChanged = applied.some(({ type }) => type !== 'EntryNormal')
  const confState = (isChanged ? undefined : record.confState) ?? position.confState
  const membership = confirmedMembership({ ...position, confState })
  const last = applied.at(-1) ?? record
  const isOwnBackend =
    membership?.members.some((member) => member.id === id) ||
    (last.index === position.index && precedesAddition(id, record, position.membership))
  if (membership === undefined || !isOwnBackend)
    throw refusal('the backend does not prove the membership')
  if (last.index === position.index) return { ...position, membership, term: last.term }
  // See `maybeAdvanceWal`.
  if (membership.members.length > 1 || position.membership.members.length > 1)
    throw refusal(`the WAL ends at entry ${last.index}, before the backend`)
  const entryTerm = term(Math.max(last.term, position.term || (hardState?.term ?? 0)))
  return { ...position, membership, term: entryTerm }
}

/**
 * The stored members, corrected by the Raft configuration: etcd 3.4 and 3.5 can keep rows of
 * removed members and miss the promotion of a learner. Without a configuration (etcd 3.4), only a
 * single-member cluster can be confirmed.
 */
function confirmedMembership({
  confState,
  membership,
}: BackendPosition): StoredMembership | undefined {
  if (confState === undefined && membership.members.length > 1) return undefined
  const { learners, voters } = confState ?? confStateOf(membership)
  const ids = [...voters, ...learners]
  const members = membership.members
    .filter(({ id }) => ids.includes(id))
    .map((member) => ({ ...member, isLearner: learners.includes(member.id) }))
  return members.length === ids.length ? { ...membership, members } : undefined
}

/**
 * Whether a new member has yet to apply the entry that adds it. Its backend cannot list it, so the
 * other members in the WAL's snapshot record must show that both belong to the same cluster.
 */
function precedesAddition(
  own: MemberId,
  { confState }: WalSnapshot,
  { members, removed }: StoredMembership,
): boolean {
  if (confState === undefined || confState.voters.length === 0) return false
  const known = [...members.map(({ id }) => id), ...removed]
  const recorded = [...confState.voters, ...confState.learners]
  return !known.includes(own) && recorded.every((id) => known.includes(id))
}

/** Whether the backend is exactly what etcd 3.6 or later left, which has no v2 store. */
function isWithoutV2(
  { config, disk }: RebuildContext,
  { index, membership }: BackendPosition,
): boolean {
  const path = etcdDatabasePath(config.dataDir)
  if (storageVersionOf(membership.version) === undefined) return false
  return disk.stat(path) !== undefined && databaseIndex(path) === index
}

function v2Refusal(
  context: RebuildContext,
  record: WalSnapshot,
  { members }: StoredMembership,
): Error {
  const keep = members.length > 1 ? REPLACE_MEMBER_HINT : 'restore a backup of the v2 keys'
  return new Error(
    `${missingText(context, record)}. The v3 data is complete, but only that file has the v2 ` +
      'keys and v2 users. If the v2 API was never used, or its data may be lost, start once ' +
      `with --enable-v2=false. Otherwise put the file back, or ${keep}`,
  )
}
