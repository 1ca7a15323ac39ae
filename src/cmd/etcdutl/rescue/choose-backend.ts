import { type BackendCopy, surveyBackend } from './backend-copy.js'
import type { MergedLog } from './merged-log.js'
import { RepairedBackend } from './repaired-backend.js'
import { mayConflictWith, type Survivor } from './survivor.js'

const emptyBackend = (kind: BackendCopy['kind']): Promise<BackendCopy> =>
  surveyBackend({ kind, path: 'the WAL', smallBuckets: [], rows: () => [] })

/** Chooses the backend from which the Raft log recovers the most, and repairs it. */
export async function chooseBackend(
  survivors: readonly Survivor[],
  backups: readonly BackendCopy[],
  log: MergedLog,
): Promise<RepairedBackend> {
  const copies = [...survivors.flatMap(({ backends }) => backends), ...backups]
  const hasFirstEntry = ({ entries }: Survivor): boolean => entries[0]?.index === 1
  if (survivors.some((one) => one.beginsEmpty && hasFirstEntry(one)))
    copies.push(await emptyBackend('leveldb'))
  copies.sort((a, b) => b.position.index - a.position.index)
  const reach = log.reachFrom(copies[0]?.position.index ?? 0)
  let best: RepairedBackend | undefined
  // A backup comes last, because only the operator may have vouched for its history.
  const isLast = (copy: BackendCopy): boolean =>
    backups.includes(copy) && !survivors.every((one) => mayConflictWith(one, copy))
  const candidates = copies
    .filter(({ position }) => log.reachFrom(position.index) === reach)
    .sort((a, b) => Number(isLast(a)) - Number(isLast(b)))
  for (const copy of candidates) {
    const repaired = new RepairedBackend(copy)
    for (const donor of copies) if (donor !== copy) await repaired.takeFromBackend(donor)
    await repaired.takeFromWal(log.entries)
    best ??= repaired
    if (!repaired.isComplete || copy.kind === 'unverified') continue
    best = repaired
    break
  }
  const isEndKnown = reach >= log.end && log.isEndKnown
  if (best?.isComplete && isEndKnown) return best
  const fragments = await newestFragments(survivors)
  if (best === undefined) return new RepairedBackend(fragments)
  await best.takeFromBackend(fragments)
  const { gaps, position, revision, smallBuckets } = best.copy
  // Each entry adds at most one revision.
  const reachable = Math.max(revision, best.copy.compaction.scheduled, 1) + reach - position.index
  const isLater = fragments.position.index > reach && fragments.revision >= revision
  if (isEndKnown || !(isLater || fragments.revision > reachable)) return best
  // A backend that ends in a gap does not know its last revision.
  const endsInGap = gaps.some(({ before }) => !Number.isFinite(before.main))
  if (endsInGap && fragments.position.index === position.index) return best
  const hasNewerMetadata = fragments.position.index >= position.index
  return new RepairedBackend(
    hasNewerMetadata ? fragments : { ...fragments, position, smallBuckets },
  )
}

async function newestFragments(survivors: readonly Survivor[]): Promise<BackendCopy> {
  let newest = await emptyBackend('fragments')
  for (const { fragments } of survivors) {
    const found = await surveyBackend(fragments())
    if ((found.revision - newest.revision || found.position.index - newest.position.index) > 0)
      newest = found
  }
  return newest
}
