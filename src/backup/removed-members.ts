/** Retention for the backups of members that the cluster has removed. */
import { failureText } from '../base/failure-text.js'
import type { MemberId } from '../base/ids.js'
import { ConfChange, type Entry } from '../wire/raftpb.js'
import { BackupDecoder, IdentityError } from './backup-decoder.js'
import type { BackupTarget } from './backup-target.js'
import { isOwnedBy, LAST_FILES_LISTED } from './chains.js'
import { type BackupFiles, type LogName, positionOf, type StoreName } from './file-names.js'
import { type ArchiveSource, findTimelines, relationOf, type Timeline } from './timelines.js'
import { decodeLogFile } from './wal-archive-format.js'

/** The last WAL archive files, whose entries identify a history. The newest may have no request. */
const COMPARED_FILES = LAST_FILES_LISTED

/** The files of one data directory with the id of a removed member. */
export interface RemovedMember {
  readonly id: MemberId
  /** As in file names. */
  readonly member: string
  readonly files: BackupFiles
  /** The last entry in any of its files. */
  readonly end: number
  /** The first entry that `reasonToKeep` needs in the WAL archive of the deleting member. */
  readonly comparedFrom: number
}

/**
 * Finds the backups of the removed members by their file names. Another cluster may use the same
 * member ids.
 */
export function removedMembersIn(
  all: BackupFiles,
  removedIds: readonly MemberId[],
): readonly RemovedMember[] {
  const owners = new Set([...all.stores, ...all.logs].map(({ member }) => member))
  return [...owners].flatMap((member) => {
    const id = removedIds.find((one) => isOwnedBy(member, one))
    if (id === undefined) return []
    const isOwn = (file: { readonly member: string }): boolean => file.member === member
    const [positions, logs] = [all.positions.filter(isOwn), all.logs.filter(isOwn)]
    const [stores, starts] = [all.stores.filter(isOwn), all.starts.filter(isOwn)]
    const end = Math.max(logs.at(-1)?.last ?? 0, positions.at(-1)?.index ?? 0)
    const comparedFrom = logs.slice(-COMPARED_FILES)[0]?.first ?? Number.POSITIVE_INFINITY
    return { id, member, files: { stores, positions, logs, starts }, end, comparedFrom }
  })
}

/** Whether the backups end before `oldest`, the oldest snapshot within the retention. */
export const hasExpired = ({ end }: RemovedMember, oldest: StoreName, all: BackupFiles): boolean =>
  end < (positionOf(oldest.name, all)?.index ?? Number.POSITIVE_INFINITY)

interface DeletingMember {
  readonly member: string
  readonly chain: string | undefined
  readonly all: BackupFiles
  readonly nowMs: number
  readonly target: BackupTarget
  readonly signal: AbortSignal
}

/**
 * Why expired backups must stay. Undefined only if the deleting member's WAL archive has their last
 * entries, and later a request to remove their member. Reads the archive between the two.
 */
export async function reasonToKeep(
  removed: RemovedMember,
  { member, chain, all, nowMs, target, signal }: DeletingMember,
): Promise<string | undefined> {
  const { id, files } = removed
  if (removedMembersIn(all, [id]).length > 1) return 'several data directories have its member id'
  const [oldestMs, newestMs] = [files.stores[0]?.timeMs ?? 0, files.stores.at(-1)?.timeMs ?? 0]
  // With equal retention settings, the period that the removed member's snapshots cover is about
  // equal to the time since its last snapshot.
  if (newestMs - oldestMs > 2 * (nowMs - newestMs)) return 'it had a longer retention'
  const unproven = 'the WAL archive of this member does not prove that they belong to this cluster'
  const [ours] = findTimelines(all, new Map(), { member, chain })
  const [theirs, fork] = findTimelines(files, new Map())
  if (ours === undefined || theirs === undefined || fork !== undefined) return unproven
  const archived = async ({ name }: LogName) => {
    const content = await new BackupDecoder().read(target.read(name, signal), name)
    return decodeLogFile(content, { name, cluster: undefined })
  }
  const source = { archived, needsKey: new Map() }
  const tail = { ...theirs, logs: theirs.logs.slice(-COMPARED_FILES) }
  try {
    if ((await relationOf(source, ours, tail)) !== 'same') return unproven
    if (await hasRemovalRequest(source, ours, removed)) return undefined
    return 'the WAL archive of this member has no request to remove it, so it may still be running'
  } catch (error) {
    signal.throwIfAborted()
    return error instanceof IdentityError
      ? 'a member cannot read encrypted files'
      : failureText(error)
  }
}

async function hasRemovalRequest(
  source: ArchiveSource,
  { logs }: Timeline,
  { id, end }: RemovedMember,
): Promise<boolean> {
  const removes = ({ type, data }: Entry): boolean => {
    const change = type === 'EntryConfChange' ? ConfChange.decode(data) : undefined
    return change?.type === 'ConfChangeRemoveNode' && change.nodeId === id
  }
  for (const log of logs.filter(({ last }) => last >= end)) {
    const { entries = [] } = (await source.archived(log)) ?? {}
    const removal = entries.find(({ entry }) => entry.index <= log.to && removes(entry))
    // --force-new-cluster sets no request id. It may have run on a copy of a living cluster.
    if (removal !== undefined) return ConfChange.decode(removal.entry.data).id !== 0n
  }
  return false
}
