import { textFromBytes } from '../../../base/bytes/byte-text.js'
import { clusterId, memberId, NO_MEMBER } from '../../../base/ids.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { type ClusterMember, parseMember } from '../../../core/membership/cluster-member.js'
import { readMembershipTree } from '../../../core/membership/membership-tree.js'
import { V2Store } from '../../../core/v2store/store.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { savedHistoryId } from '../../../server/bootstrap/saved-history-id.js'
import { readDataLoss } from '../../../server/datadir/data-loss-marker.js'
import { importSource } from '../../../server/datadir/etcd-database-file.js'
import { DIVERGENCE_MARKER, readRollback } from '../../../server/datadir/rollback-marker.js'
import {
  type DataLocation,
  type DataPaths,
  isDiskError,
  memberPath,
  namesIn,
} from '../../../server/recovery/data-location.js'
import { inspectWal, intactSnapshots } from '../../../server/recovery/inspect-wal.js'
import { RESTORE_TERM } from '../../../server/recovery/restore-snapshot.js'
import { INSTALLING, LIVE, stagedName } from '../../../store/backend/engine-names.js'
import { BoltFileError } from '../../../store/bolt/bolt-page.js'
import { wholeSnapshot } from '../../../store/snapshot/snapshot-file.js'
import { ConfChange, type Entry, type Snapshot } from '../../../wire/raftpb.js'
import { WireError } from '../../../wire/reader.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { assertExists, hasLevelDbBackend } from '../backend/open-backend.js'
import { type BackendCopy, surveyBackend } from './backend-copy.js'
import { boltSource, fragmentsSource, levelSources } from './backend-sources.js'
import type { OnDamage } from './read-file.js'
import { SalvagedWal } from './salvage-wal.js'
import type { Survivor } from './survivor.js'

/** The backends in a data directory that belong to a Raft entry, the newest first. */
async function readBackends(
  location: DataLocation,
  snapshotIndex: number,
  access: StoreAccess,
  onDamage: OnDamage,
): Promise<readonly BackendCopy[]> {
  const copies: BackendCopy[] = []
  const exists = (path: string): boolean => nodeDisk.stat(path) !== undefined
  const isOwn = hasLevelDbBackend(location.dataDir)
  const directories = [stagedName(snapshotIndex), INSTALLING, LIVE].map((name) =>
    memberPath(location, name),
  )
  for (const source of directories.filter(exists).flatMap((path) => levelSources(path, onDamage))) {
    copies.push(await surveyBackend(source))
  }
  const received = `${snapshotIndex.toString(16).padStart(16, '0')}.snap.db`
  const files = [memberPath(location, 'snap', received), importSource(location)].filter(exists)
  for (const path of files) {
    try {
      copies.push(await surveyBackend(await boltSource(path, access)))
    } catch (error) {
      if (!(error instanceof BoltFileError || error instanceof WireError)) throw error
      if (!isOwn) onDamage(`${path}: ${error.message}`)
    }
  }
  if (!isOwn && files.length === 0)
    onDamage(`${memberPath(location, LIVE)}: the backend is missing`)
  return copies
    .filter(({ position }) => position.index > 0)
    .sort((a, b) => b.position.index - a.position.index)
}

/** The members according to the Raft log, for a directory without a backend. */
function loggedMembers(
  snapshot: Snapshot | undefined,
  entries: readonly Entry[],
): readonly ClusterMember[] {
  const v2 = new V2Store()
  if (snapshot !== undefined) v2.recover(snapshot.data)
  const tree = readMembershipTree(v2)
  const members = new Map(
    tree.kind === 'read' ? tree.stored.members.map((one) => [one.id, one]) : [],
  )
  for (const { data, index, type } of entries) {
    if (type !== 'EntryConfChange' || index <= (snapshot?.metadata.index ?? 0)) continue
    const change = ConfChange.decode(data)
    const member = parseMember(textFromBytes(change.context))
    if (change.type === 'ConfChangeRemoveNode') members.delete(change.nodeId)
    else if (member !== undefined && !members.has(member.id)) members.set(member.id, member)
  }
  return [...members.values()]
}

/** Why a start would not accept the WAL; undefined if it would. */
function walProblem(location: DataLocation): string | undefined {
  try {
    const found = inspectWal(location)
    if (found.kind === 'corrupt') return found.problem
    const isLost = found.kind === 'intact' && found.isSnapshotLost
    return isLost
      ? `the snapshot file of entry ${found.record.index} is missing or corrupt`
      : undefined
  } catch (error) {
    if (isDiskError(error) && error.code === 'IO') return error.message
    throw error
  }
}

/** Reads whatever is intact in a data directory, without modifying it. */
export async function readSurvivor(paths: DataPaths, access: StoreAccess): Promise<Survivor> {
  const { dataDir, walDir } = paths
  const location = { ...paths, disk: nodeDisk }
  assertExists(dataDir)
  const damage = new Set<string>()
  const onDamage: OnDamage = (text) => void damage.add(text)
  const wal = new SalvagedWal(walDir, onDamage)
  const problem = damage.size === 0 ? walProblem(location) : undefined
  if (problem !== undefined) onDamage(problem)
  const [newest] = intactSnapshots(location, true, [])
  const snapshot = newest && wholeSnapshot(newest.snapshot)
  const saved = snapshot?.metadata ?? { index: 0, term: 0 }
  const backends = await readBackends(location, saved.index, access, onDamage)
  const [backend] = backends
  const live = memberPath(location, LIVE)
  if (!backend && wal.entries.length === 0 && namesIn(nodeDisk, live).length === 0) {
    throw new CommandFailure('it has neither a WAL nor a backend')
  }
  const applied = backend?.position ?? { index: 0, term: 0 }
  const known = applied.index > saved.index ? applied : saved
  const commit = Math.max(wal.commit, known.index)
  wal.dropAfterUncommittedGap(commit)
  const lastIndex = Math.max(wal.entries.at(-1)?.index ?? 0, wal.snapshotIndex)
  if (lastIndex > 0 && lastIndex < applied.index)
    onDamage(`the WAL ends at entry ${lastIndex}, before the backend`)
  if ((readRollback(location).rollbackIndex ?? 0) > lastIndex)
    onDamage(`the WAL was rolled back to entry ${lastIndex}, and lacks acknowledged entries`)
  if (readDataLoss(location) !== undefined)
    onDamage('the member lost its data and has not caught up, so it lacks acknowledged entries')
  if (nodeDisk.stat(memberPath(location, DIVERGENCE_MARKER)) !== undefined)
    onDamage("the Raft log differs from a leader's, so the member does not start")
  // A later leader has replaced the uncommitted entries of a WAL that does not reach its term.
  const isOutdated = (wal.entries.at(-1)?.term ?? 0) < known.term
  const entries = wal.entries.filter(({ index }) => !isOutdated || index <= wal.commit)
  if (applied.index < saved.index && !entries.some(({ index }) => index === applied.index + 1)) {
    onDamage(`the WAL does not continue the backend, which is at entry ${applied.index}`)
  }
  const members = backend?.position.membership.members ?? loggedMembers(snapshot, entries)
  const onlyId = members.length === 1 ? members[0]?.id : undefined
  const last = entries.at(-1)
  return {
    dataDir,
    id: wal.metadata ? memberId(wal.metadata.NodeID) : (onlyId ?? NO_MEMBER),
    clusterId: wal.metadata && clusterId(wal.metadata.ClusterID),
    historyId: savedHistoryId(dataDir),
    members,
    snapshot,
    entries,
    commit,
    end: last !== undefined && last.index >= known.index ? last : known,
    applied: applied.index,
    backends,
    fragments: () => fragmentsSource(live),
    beginsEmpty: wal.beginsEmpty && saved.term !== RESTORE_TERM,
    isEndLost: wal.isEndLost || lastIndex < commit,
    corruptV3: wal.corruptV3,
    damage: [...damage],
  }
}
