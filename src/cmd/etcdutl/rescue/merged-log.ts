import { confStateOf } from '../../../member/compose/backend-position.js'
import type { Entry, Snapshot } from '../../../wire/raftpb.js'
import type { BackendCopy } from './backend-copy.js'
import { coverageOf, newestFirst, type Survivor, withoutReplacedEntries } from './survivor.js'

/** Entries `from` to `to`, inclusive. */
export interface IndexRange {
  readonly from: number
  readonly to: number
}

/**
 * A saved snapshot counts only if it is newer than the snapshot files and the entries after them.
 */
function newestSnapshot(
  survivors: readonly Survivor[],
  backups: readonly BackendCopy[],
  log: Pick<MergedLog, 'reachFrom'>,
): Snapshot | undefined {
  const [file] = survivors
    .flatMap(({ snapshot }) => snapshot ?? [])
    .sort((a, b) => b.metadata.index - a.metadata.index)
  const reach = log.reachFrom(file?.metadata.index ?? 0)
  const [saved] = [...survivors.flatMap(({ backends }) => backends), ...backups]
    .filter(({ position, v2State }) => v2State && position.index > reach)
    .sort((a, b) => b.position.index - a.position.index)
  if (saved?.v2State === undefined) return file
  const { index, term, membership } = saved.position
  const metadata = { index, term, confState: confStateOf(membership) }
  return { data: saved.v2State(), metadata }
}

/** The Raft log of the newest survivor, with its gaps filled from the others where that is safe. */
export class MergedLog {
  /** In ascending order; there may be gaps. */
  readonly entries: readonly Entry[]
  /** The last index that is known to have existed. */
  readonly end: number
  /** False if a missing or corrupt end of a WAL may have had later entries. */
  readonly isEndKnown: boolean
  /** The newest intact v2 store, from a snapshot file or from a saved snapshot. */
  readonly snapshot: Snapshot | undefined

  constructor(directories: readonly Survivor[], backups: readonly BackendCopy[]) {
    const survivors = newestFirst(directories.map((one) => withoutReplacedEntries(one, backups)))
    const byIndex = new Map<number, Entry>()
    for (const [at, { entries, commit }] of survivors.entries()) {
      // Logs that share an entry are identical up to it (Raft §5.3).
      const shared = entries.findLast(({ index, term }) => byIndex.get(index)?.term === term)
      const safe = Math.max(commit, shared?.index ?? 0)
      for (const entry of entries)
        if (at === 0 || entry.index <= safe) byIndex.set(entry.index, entry)
    }
    this.entries = [...byIndex.values()].sort((a, b) => a.index - b.index)
    this.end = Math.max(
      ...survivors.map((one, at) => Math.max(one.commit, at === 0 ? one.end.index : 0)),
    )
    const complete = survivors.filter(({ isEndLost }) => !isEndLost)
    // An earlier copy of a directory is complete too, but proves nothing about the end of the log.
    const current = complete.find(({ end }) => end.index >= this.end)
    this.isEndKnown =
      current !== undefined &&
      (complete.length === survivors.length || coverageOf(current, complete).isQuorum)
    this.snapshot = newestSnapshot(survivors, backups, this)
  }

  /** The entries that are missing after `index`. Cost: O(entries). */
  gapsAfter(index: number): readonly IndexRange[] {
    const gaps: IndexRange[] = []
    let from = index + 1
    for (const entry of this.entries) {
      if (entry.index > from) gaps.push({ from, to: entry.index - 1 })
      from = Math.max(from, entry.index + 1)
    }
    return from <= this.end ? [...gaps, { from, to: this.end }] : gaps
  }

  /** The last entry up to which a backend at `index` can be rolled forward. */
  reachFrom(index: number): number {
    const [gap] = this.gapsAfter(index)
    return gap === undefined ? Math.max(index, this.end) : gap.from - 1
  }
}
