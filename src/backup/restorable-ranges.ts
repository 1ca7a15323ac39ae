/**
 * What a timeline can restore. Restores, listings and the scheduler all take it from here, and
 * `etcdctl doctor` and the console show the scheduler's result.
 */
import type { Timeline, TimelineLog, TimelinePosition } from './timelines.js'

/** The range of times for a record: its recorded time, and that time after later clock steps. */
export interface Readings {
  readonly earliestMs: number
  readonly latestMs: number
}

export function readingsOf(
  { timeMs, setMs }: { readonly timeMs: number; readonly setMs: number },
  timeline: Pick<Timeline, 'setMs'>,
): Readings {
  const correctedMs = timeMs + timeline.setMs - setMs
  return { earliestMs: Math.min(timeMs, correctedMs), latestMs: Math.max(timeMs, correctedMs) }
}

/** A state of the cluster: after the Raft log entry `index`. */
export interface Point {
  readonly index: number
  readonly revision: number
  readonly timeMs: number
}

export const pointText = ({ revision, timeMs }: Omit<Point, 'index'>): string =>
  `revision ${revision} of ${new Date(timeMs).toISOString()}`

/** A backend snapshot with its Raft log position. */
export interface BaseSnapshot extends TimelinePosition {
  readonly readings: Readings
  /** No entry in the snapshot has a later timestamp, however the clock was stepped. */
  readonly certainMs: number
}

/** One history of a cluster, from the timelines of all members that archived it. */
export interface MergedTimeline {
  /** The path that selects it in a command. */
  readonly path: string
  readonly parts: readonly Timeline[]
  /** In log order. */
  readonly snapshots: readonly BaseSnapshot[]
  /** Ordered by their first entry. */
  readonly logs: readonly TimelineLog[]
  /** The newest entry in any file. */
  readonly lastIndex: number
}

/** The last entry of a file that belongs to its timeline. */
export const endOf = ({ last, to }: TimelineLog): number => Math.min(last, to)

function snapshotsOf(timeline: Timeline): readonly BaseSnapshot[] {
  const steps = new Set([timeline, ...timeline.logs, ...timeline.positions].map((one) => one.setMs))
  const spreadMs = Math.max(...steps) - Math.min(...steps)
  return timeline.positions.map((position) => {
    const readings = readingsOf(position, timeline)
    return { ...position, readings, certainMs: readings.latestMs + spreadMs }
  })
}

/** `parts` must have one history. */
export function mergeTimelines(parts: readonly Timeline[], path: string): MergedTimeline {
  const distinct = new Map(parts.flatMap(snapshotsOf).map((one) => [one.name, one]))
  const snapshots = [...distinct.values()].sort((a, b) => a.index - b.index || a.timeMs - b.timeMs)
  const logs = parts.flatMap((part) => part.logs).sort((a, b) => a.first - b.first)
  const lastIndex = logs.reduce(
    (end, log) => Math.max(end, endOf(log)),
    snapshots.at(-1)?.index ?? 0,
  )
  return { path, parts, snapshots, logs, lastIndex }
}

/** The problem of each file that is corrupt, is not what its name says, or cannot be decrypted. */
type Unusable = ReadonlyMap<string, string>
type Names = Pick<ReadonlySet<string>, 'has'>

/** A snapshot and the unbroken run of entries after it. Each state in it can be restored. */
export interface Range {
  readonly from: Point
  /** Its last entry. The revision after that entry is known only from a replay. */
  readonly lastIndex: number
  readonly snapshots: readonly BaseSnapshot[]
}

export const usableSnapshots = (
  { snapshots }: Pick<MergedTimeline, 'snapshots'>,
  unusable: Names,
): readonly BaseSnapshot[] =>
  snapshots.filter(({ name, store }) => !unusable.has(name) && !unusable.has(store))

/** The ranges of a timeline, oldest first, if all files except `unusable` are intact. */
export function rangesOf(timeline: MergedTimeline, unusable: Names): readonly Range[] {
  const snapshots = usableSnapshots(timeline, unusable)
  const logs = timeline.logs.filter(({ name }) => !unusable.has(name))
  const ranges: Range[] = []
  for (const { index, revision, readings } of snapshots) {
    if (index <= (ranges.at(-1)?.lastIndex ?? -1)) continue
    let lastIndex = index
    for (const log of logs)
      if (log.first <= lastIndex + 1) lastIndex = Math.max(lastIndex, endOf(log))
    const own = snapshots.filter((one) => one.index >= index && one.index <= lastIndex)
    const oldestMs = ranges.length === 0 ? readings.latestMs : Number.POSITIVE_INFINITY
    const timeMs = own.reduce((ms, { certainMs }) => Math.min(ms, certainMs), oldestMs)
    ranges.push({ from: { index, revision, timeMs }, lastIndex, snapshots: own })
  }
  return ranges
}

/** Why a range ends at entry `index` although the timeline continues; undefined if it does not. */
export function gapAfter(
  timeline: MergedTimeline,
  index: number,
  unusable: Unusable,
): string | undefined {
  const log = timeline.logs.find((one) => endOf(one) > index)
  const snapshot = timeline.snapshots.find((one) => one.index > index)
  if (log !== undefined && log.first <= index + 1) return unusable.get(log.name)
  const missing = (last: number, name: string): string =>
    `entries ${index + 1} to ${last} are missing before ${name}`
  if (snapshot === undefined || (log !== undefined && log.first <= snapshot.index))
    return log && missing(log.first - 1, log.name)
  const problem = unusable.get(snapshot.store) ?? unusable.get(snapshot.name)
  return problem ?? missing(snapshot.index, snapshot.store)
}
