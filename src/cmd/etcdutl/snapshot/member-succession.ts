/** Relates the backups of removed members to later backups with which they share no entry. */
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import type { BackupReader } from '../../../backup/backup-reader.js'
import { isOwnedBy, isSameMember } from '../../../backup/chains.js'
import { type MergedTimeline, mergeTimelines } from '../../../backup/restorable-ranges.js'
import type { Timeline } from '../../../backup/timelines.js'
import type { MemberId } from '../../../base/ids.js'
import { runAtOnce } from '../../../base/scheduling/sliced-work.js'
import { readMembershipTree } from '../../../core/membership/membership-tree.js'
import { V2Store } from '../../../core/v2store/store.js'
import { openDatabase } from '../backend/open-backend.js'
import { withTemporaryDirectory } from '../context/temporary-directory.js'

/** The number of oldest revisions by which two snapshots are compared. */
const COMPARED_ROWS = 10_000

/** Timelines with one history, the longest first. */
type Group = readonly Timeline[]

/** The removed members according to the newest readable position file. */
async function removedIdsOf(
  reader: BackupReader,
  { snapshots }: MergedTimeline,
): Promise<readonly MemberId[]> {
  for (const snapshot of snapshots.toReversed()) {
    const position = await reader.position(snapshot)
    if (position === undefined) continue
    const v2 = new V2Store()
    runAtOnce(v2.recoverInSlices(position.data, 'cluster'))
    const tree = readMembershipTree(v2)
    return tree.kind === 'read' ? tree.stored.removed : []
  }
  return []
}

/** The hash of each of the oldest revisions in a snapshot; none if the file is unusable. */
function oldestRowsOf(reader: BackupReader, name: string): Promise<ReadonlyMap<string, string>> {
  return withTemporaryDirectory(async (directory) => {
    const [path, hashes] = [join(directory, 'store.db'), new Map<string, string>()]
    if (!(await reader.fetch(name, path))) return hashes
    const store = await openDatabase(path)
    try {
      for await (const { key, value } of store.rows('key')) {
        hashes.set(
          Buffer.from(key).toString('hex'),
          createHash('sha256').update(value).digest('hex'),
        )
        if (hashes.size === COMPARED_ROWS) break
      }
      return hashes
    } finally {
      await store.close()
    }
  })
}

/** Clusters with equal flags have equal ids, and differ only in what they wrote at a revision. */
async function snapshotsAgree(reader: BackupReader, one: string, other: string): Promise<boolean> {
  const [ours, theirs] = [await oldestRowsOf(reader, one), await oldestRowsOf(reader, other)]
  return [...ours].every(([revision, hash]) => (theirs.get(revision) ?? hash) === hash)
}

/** Whether `later` has removed all members of `earlier`, and starts after it in every respect. */
async function succeeds(
  reader: BackupReader,
  later: MergedTimeline,
  earlier: MergedTimeline,
): Promise<boolean> {
  const [first, last] = [later.snapshots[0], earlier.snapshots.at(-1)]
  if (first === undefined || last === undefined) return false
  if (earlier.lastIndex > first.index || last.revision > first.revision) return false
  if (last.timeMs >= first.timeMs) return false
  const removed = await removedIdsOf(reader, later)
  if (!earlier.parts.every(({ member }) => removed.some((id) => isOwnedBy(member, id))))
    return false
  const lastFileOf = async ({ logs }: MergedTimeline) => {
    const log = logs.at(-1)
    return log && reader.archived(log)
  }
  // The key of the earlier files may have been retired.
  const [before, after] = [await lastFileOf(earlier), await lastFileOf(later)]
  if ((before?.entries.at(-1)?.timeMs ?? 0) >= first.timeMs) return false
  if (before !== undefined && after !== undefined && before.cluster !== after.cluster) return false
  // Without space in TMPDIR, each timeline can still be restored by its path.
  return snapshotsAgree(reader, last.store, first.store).catch(() => false)
}

/**
 * Adds to each of the `selected` groups those of `all` that it succeeds, and drops these from the
 * result. `differs` tells whether two groups have conflicting entries.
 */
export async function withPredecessors(
  reader: BackupReader,
  { all, selected }: { readonly all: readonly Group[]; readonly selected: readonly Group[] },
  differs: (one: Group, other: Group) => boolean,
): Promise<readonly Group[]> {
  // A member id that two unrelated data directories use identifies neither cluster.
  const isAmbiguous = (group: Group): boolean =>
    all
      .flat()
      .filter((other) => group.every(({ member }) => member !== other.member))
      .some((other) => group.some(({ member }) => isSameMember(member, other.member)))
  const added = new Set<Group>()
  const results: Group[] = []
  for (const group of selected) {
    if (added.has(group)) continue
    let parts = group
    for (const other of all) {
      if (other === group || differs(parts, other) || isAmbiguous(other)) continue
      if (!(await succeeds(reader, mergeTimelines(parts, ''), mergeTimelines(other, '')))) continue
      parts = [...parts, ...other]
      added.add(other)
    }
    results.push(parts)
  }
  return results
}

/** Whether the files of each member lie on one side of the gap after entry `index`. */
export const isGapBetweenMembers = ({ parts }: MergedTimeline, index: number): boolean =>
  parts.every(
    ({ end, logs, positions }) =>
      end <= index ||
      (logs.every(({ first }) => first > index) && positions.every((one) => one.index > index)),
  )
