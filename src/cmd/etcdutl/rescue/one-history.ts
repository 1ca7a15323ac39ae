/** Checks that data directories continue one another, so that their data may be combined. */
import { shellWord } from '../../../base/format/shell-word.js'
import { idToHex } from '../../../base/ids.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { areDifferent } from '../../../member/raft/lost-entries.js'
import { areDifferentHistories } from '../../../net/peer/context/history-id.js'
import { RESTORE_TERM } from '../../../server/recovery/restore-snapshot.js'
import type { Entry } from '../../../wire/raftpb.js'
import { type BackendCopy, forEachLiveRow, surveyBackend } from './backend-copy.js'
import { checksumOf, type FoundRow, revisionText } from './segment-rows.js'
import type { Survivor } from './survivor.js'

const isUnusedRestore = ({ end, snapshot }: Survivor): boolean =>
  end.term === RESTORE_TERM && snapshot?.metadata.term === RESTORE_TERM

/**
 * Counts a repetition of the restore that began a cluster as a directory of that cluster. Its own
 * cluster id may differ, because only an explicit amount can repeat an automatic revision bump.
 * The revisions must be known to be equal, or replayed comparisons would have other results.
 */
export function withRepeatedRestores(survivors: readonly Survivor[]): readonly Survivor[] {
  return survivors.map((one) => {
    const [backend] = one.backends
    if (!isUnusedRestore(one) || backend === undefined) return one
    const revision = Math.max(backend.revision, backend.compaction.scheduled, 1)
    const original = survivors.find(
      (other) =>
        !isUnusedRestore(other) &&
        other.historyId.baseRevision === revision &&
        one.members.some(({ id }) => id === other.id),
    )
    return { ...one, clusterId: original?.clusterId ?? one.clusterId }
  })
}

/** Throws unless all directories have one history. `survivors` has the newest first. */
export async function assertOneHistory(survivors: readonly Survivor[]): Promise<void> {
  assertOneCluster(survivors)
  assertRelated(survivors)
  for (const [at, newer] of survivors.entries()) {
    for (const older of survivors.slice(at + 1)) {
      const difference = await differenceOf(newer, older)
      if (difference === undefined) continue
      throw new CommandFailure(
        `${shellWord(newer.dataDir)} and ${shellWord(older.dataDir)} have different histories: ` +
          `${difference}. This happens after a restore, a second bootstrap or ` +
          '--force-new-cluster. Run the command on each directory alone to compare them, and ' +
          'then pass only the directories of the history that you want to keep',
      )
    }
  }
}

function assertOneCluster(survivors: readonly Survivor[]): void {
  const known = survivors.flatMap(({ clusterId, dataDir }) =>
    clusterId === undefined ? [] : { clusterId, dataDir },
  )
  const [first] = known
  const stranger = known.find(({ clusterId }) => clusterId !== first?.clusterId)
  if (first === undefined || stranger === undefined) return
  const [one, other] = [first, stranger].map(
    ({ clusterId, dataDir }) => `${shellWord(dataDir)} of ${idToHex(clusterId)}`,
  )
  throw new CommandFailure(`the directories belong to different clusters: ${one}, ${other}`)
}

/**
 * Throws if the directories belong to different clusters, judging by their members. A directory
 * without a WAL has no cluster id to compare.
 */
function assertRelated(survivors: readonly Survivor[]): void {
  const listing = survivors.filter(({ members }) => members.length > 0)
  for (const one of listing.filter(({ clusterId }) => clusterId === undefined)) {
    const ids = new Set(one.members.map(({ id }) => id))
    const other = listing.find(({ members }) => !members.some(({ id }) => ids.has(id)))
    if (other === undefined) continue
    throw new CommandFailure(
      `the directories have no member in common: ${shellWord(one.dataDir)}, ${shellWord(other.dataDir)}`,
    )
  }
}

async function differenceOf(newer: Survivor, older: Survivor): Promise<string | undefined> {
  if (areDifferentHistories(newer.historyId, older.historyId)) return 'their history ids differ'
  const index = conflictingIndex(newer, older)
  if (index !== undefined) return `their Raft logs disagree at entry ${index}`
  if (sharesAppliedEntries(newer, older)) return undefined
  const [one, other] = [await backendOf(newer), await backendOf(older)]
  const differs = isBehind(one, other) || isBehind(other, one) || (await rowsDiffer(one, other))
  return differs ? 'their backends disagree about a revision' : undefined
}

/** The entries of both logs that have the same index and term. Raft makes them identical (§5.3). */
function pairsOf(one: Survivor, other: Survivor): readonly (readonly [Entry, Entry])[] {
  const byIndex = new Map(one.entries.map((entry) => [entry.index, entry]))
  return other.entries.flatMap((entry) => {
    const same = byIndex.get(entry.index)
    // Each member writes the entries of a bootstrap or a restore by itself, with its own names.
    return same?.term === entry.term && entry.term > RESTORE_TERM ? [[same, entry] as const] : []
  })
}

/** An index at which two Raft logs cannot both be right; undefined if there is none. */
export function conflictingIndex(newer: Survivor, older: Survivor): number | undefined {
  const [changed] = pairsOf(newer, older).find(([a, b]) => areDifferent(a, b)) ?? []
  if (changed !== undefined) return changed.index
  // The newer log has every committed entry of the older one, and terms never decrease in a log.
  const positions = [...positionsOf(newer, Infinity), ...positionsOf(older, older.commit)]
  positions.sort((a, b) => a.index - b.index || b.term - a.term)
  return positions.find(({ term }, at) => term < (positions[at - 1]?.term ?? 0))?.index
}

function positionsOf({ entries, snapshot }: Survivor, indexMax: number) {
  const saved = snapshot?.metadata ?? { index: 0, term: 0 }
  return [saved, ...entries.filter(({ index }) => index > saved.index && index <= indexMax)]
}

/** A request has a unique id, so a shared one proves that the logs are identical up to it. */
function sharesAppliedEntries(one: Survivor, other: Survivor): boolean {
  const indexMin = Math.min(one.applied, other.applied) || Infinity
  return pairsOf(one, other).some(([{ data, index }]) => index >= indexMin && data.length > 0)
}

/** The newest backend of a directory, or else whatever is intact of it. */
export const backendOf = async (survivor: Survivor): Promise<BackendCopy> =>
  survivor.backends[0] ?? surveyBackend(survivor.fragments())

/** Whether `one` has applied at least the entries of `other`, and yet has an earlier revision. */
export function isBehind(one: BackendCopy, other: BackendCopy): boolean {
  const knowsRevision = (one.kind === 'leveldb' || one.kind === 'bbolt') && one.gaps.length === 0
  if (!knowsRevision || other.kind === 'fragments') return false
  const revision = Math.max(one.revision, one.compaction.scheduled)
  return one.position.index >= other.position.index && revision < other.revision
}

/** Whether two backends have different rows for one revision. Reads all rows of both. */
export async function rowsDiffer(one: BackendCopy, other: BackendCopy): Promise<boolean> {
  const writtenChecksum = (row: FoundRow): number => row.lostChecksum ?? checksumOf(row)
  const checksums = new Map<string, number>()
  await forEachLiveRow(one, (row) => checksums.set(revisionText(row), writtenChecksum(row)))
  let differs = false
  await forEachLiveRow(other, (row) => {
    const known = checksums.get(revisionText(row))
    differs ||= known !== undefined && known !== writtenChecksum(row)
  })
  return differs
}
