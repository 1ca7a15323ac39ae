/** Combines the timelines of the members of one cluster, and keeps all others apart. */
import type { BackupReader } from '../../../backup/backup-reader.js'
import type { NamePrefix } from '../../../backup/file-names.js'
import {
  type MergedTimeline,
  mergeTimelines,
  pointText,
  rangesOf,
} from '../../../backup/restorable-ranges.js'
import {
  type ChainEnds,
  findTimelines,
  type Relation,
  relationOf,
  type Timeline,
} from '../../../backup/timelines.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { withPredecessors } from './member-succession.js'

/**
 * Groups timelines with one history, the longest first in each group. A timeline that ends before a
 * fork belongs to both branches. Returns the groups that have a named timeline.
 */
async function grouped(
  reader: BackupReader,
  timelines: readonly Timeline[],
  isNamed: (timeline: Timeline) => boolean,
): Promise<readonly (readonly Timeline[])[]> {
  const relations = new Map<string, Relation>()
  const has = (relation: Relation, some: readonly Timeline[], others: readonly Timeline[]) =>
    some.some(({ key }) => others.some((other) => relations.get(key + other.key) === relation))
  const sorted = timelines.toSorted((a, b) => b.end - a.end)
  let groups: Timeline[][] = []
  for (const [at, timeline] of sorted.entries()) {
    for (const other of sorted.slice(0, at)) {
      const relation = await relationOf(reader, timeline, other)
      relations.set(timeline.key + other.key, relation).set(other.key + timeline.key, relation)
    }
    const own = groups.filter(
      (group) => has('same', [timeline], group) && !has('different', [timeline], group),
    )
    const [first, ...rest] = own
    if (first === undefined) groups.push([timeline])
    for (const group of own) group.push(timeline)
    // This timeline may connect groups whose archives do not overlap.
    for (const group of rest) {
      if (first === undefined || has('different', first, group)) continue
      first.push(...group.filter((one) => !first.includes(one)))
      groups = groups.filter((one) => one !== group)
    }
  }
  const selected = groups.filter((group) => group.some(isNamed))
  return withPredecessors(reader, { all: groups, selected }, (one, other) =>
    has('different', one, other),
  )
}

/** The timelines of a backup location. */
export interface FoundTimelines {
  /** Those that a restore chooses from, newest snapshot first. */
  readonly current: readonly MergedTimeline[]
  /** Those that ended when a data directory was rolled back. */
  readonly abandoned: readonly MergedTimeline[]
  /** WAL archives that have no snapshot, and cannot be attributed to a timeline with one. */
  readonly strays: readonly MergedTimeline[]
  /** Set if timelines may be separate only because the key for their files is missing. */
  readonly keyProblem: string | undefined
}

/** Finds the timelines of a location, or those that contain the files with the prefix `only`. */
export async function findMergedTimelines(
  reader: BackupReader,
  only: NamePrefix | undefined,
): Promise<FoundTimelines> {
  const seen = new Map<string, ChainEnds>()
  for (const { name } of reader.files.starts) seen.set(name, (await reader.chainEnds(name)) ?? {})
  const all = findTimelines(reader.files, seen)
  const isLive = ({ isAbandoned }: Timeline): boolean => !isAbandoned
  const named = (only === undefined ? all : findTimelines(reader.files, seen, only)).filter(isLive)
  const isNamed = ({ key }: Timeline): boolean => named.some((one) => one.key === key)
  const isBranchNamed = all.some((one) => one.isAbandoned && isNamed(one))
  const others = isBranchNamed ? [] : all.filter((one) => isLive(one) && !isNamed(one))
  const groups = await grouped(reader, [...named, ...others], isNamed)
  const [keyProblem] = reader.needsKey.values()
  const merge = (group: readonly Timeline[]): MergedTimeline => {
    const [{ member, chain } = { member: '', chain: '' }] = group
    const isAlone = all.every((one) => one.member !== member || group.includes(one))
    return mergeTimelines(group, reader.pathOf({ member, chain: isAlone ? undefined : chain }))
  }
  const merged = groups.map(merge)
  const hasSnapshot = ({ snapshots }: MergedTimeline): boolean => snapshots.length > 0
  const newestMs = ({ snapshots }: MergedTimeline): number => snapshots.at(-1)?.timeMs ?? 0
  const abandoned = all.filter((one) => only === undefined && one.isAbandoned)
  return {
    current: merged.filter(hasSnapshot).sort((a, b) => newestMs(b) - newestMs(a)),
    abandoned: abandoned.map((one) => merge([one])).filter(hasSnapshot),
    strays: merged.filter((one) => !hasSnapshot(one)),
    keyProblem,
  }
}

/** The error for several candidates, of which a restore could pick the wrong one. */
export function choiceRequired(
  reader: BackupReader,
  { current, keyProblem }: FoundTimelines,
): Error {
  const isFork = (['root', 'member'] as const).some(
    (field) => new Set(current.map(({ parts }) => parts[0]?.[field])).size === 1,
  )
  const problem = isFork
    ? 'a forked timeline, as caused by copying or rolling back a data directory'
    : 'backups that may be from different clusters'
  const choices = current.map((timeline) => {
    const first = rangesOf(timeline, reader.unusable)[0]?.from
    const newest = timeline.snapshots.at(-1)
    const span =
      first && newest && `from ${pointText(first)}; newest snapshot: ${pointText(newest)}`
    return `\n  ${timeline.path}  (${span})`
  })
  const cause = keyProblem === undefined ? '' : `${keyProblem}. Without that file, `
  return new CommandFailure(
    `${cause}${reader.location} has ${problem}: specify one of them${choices.join('')}`,
  )
}
