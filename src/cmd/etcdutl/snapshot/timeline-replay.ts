/** Rebuilds a state of a timeline from a snapshot and the WAL archive. */
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { BackupReader } from '../../../backup/backup-reader.js'
import {
  type BaseSnapshot,
  type MergedTimeline,
  type Point,
  rangesOf,
  usableSnapshots,
} from '../../../backup/restorable-ranges.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import type { Log } from '../../../ports/log.js'
import { ReplayedStore } from '../backend/replayed-store.js'
import { entriesAfter } from './archived-entries.js'

/** Smaller clock steps count as routine corrections. */
const TOLERATED_MS = 1000

/** The target of a restore. With neither field set, the latest state. */
export interface RestoreTarget {
  /** 0 = none. */
  readonly toRevision: number
  readonly toTimeMs?: number | undefined
}

export interface TimelineSource {
  readonly reader: BackupReader
  readonly timeline: MergedTimeline
}

/** The state at which a replay stopped. */
export interface Replayed extends Point {
  readonly base: BaseSnapshot
  /** False if the entries ran out first, which they always do without a target. */
  readonly isAtTarget: boolean
  /** When the first excluded entry was originally applied. */
  readonly nextTimeMs?: number
  readonly v2State: Uint8Array
}

/** No snapshot of a timeline can be read. */
export class NoUsableSnapshot extends CommandFailure {}

/** The newest snapshot that is not after the target, or else the oldest. */
function chooseBase({ reader, timeline }: TimelineSource, target: RestoreTarget): BaseSnapshot {
  const { toRevision, toTimeMs } = target
  const snapshots = usableSnapshots(timeline, reader.unusable)
  const [oldest] = snapshots
  const from = rangesOf(timeline, reader.unusable)[0]?.from
  const [keyProblem] = reader.needsKey.values()
  if (oldest === undefined || from === undefined) {
    const others = [...reader.unusable].filter(([name]) => !reader.needsKey.has(name))
    const problems = [keyProblem ?? [], others.map(([, problem]) => problem)].flat()
    throw new NoUsableSnapshot(problems.join('; '))
  }
  if (toTimeMs === undefined) {
    const found = snapshots.findLast(({ revision }) => toRevision === 0 || revision <= toRevision)
    // The history in a later snapshot has only the keys of that revision, not its users or leases.
    if (found === undefined && keyProblem !== undefined) throw new CommandFailure(keyProblem)
    return found ?? oldest
  }
  const found = snapshots.findLast(({ certainMs }) => certainMs <= toTimeMs)
  if (found !== undefined || oldest.readings.earliestMs <= toTimeMs) return found ?? oldest
  throw new CommandFailure(
    keyProblem ??
      `the oldest backup in ${reader.location} is from ${new Date(from.timeMs).toISOString()}, revision ${from.revision}`,
  )
}

/**
 * Writes a backend with the state at `target` to `directory`, which must not exist. Falls back to
 * an older snapshot if one is unusable, and stops early at a gap in the WAL archive.
 */
export async function replayTimeline(
  source: TimelineSource,
  target: RestoreTarget,
  directory: string,
  log: Log,
): Promise<Replayed> {
  const { reader } = source
  const [member, path] = [join(directory, 'member'), join(directory, 'store.db')]
  await mkdir(member, { recursive: true, mode: 0o700 })
  // Each failed read makes one more snapshot unusable, until `chooseBase` throws.
  for (;;) {
    const base = chooseBase(source, target)
    const snapshot = await reader.position(base)
    if (snapshot === undefined || !(await reader.fetch(base.store, path))) continue
    const store = await ReplayedStore.open(member, { path, snapshot }, log)
    try {
      await rm(path)
      return { ...(await replay(store, source, base, target)), base, v2State: store.v2State }
    } finally {
      await store.close()
    }
  }
}

async function replay(
  store: ReplayedStore,
  source: TimelineSource,
  base: BaseSnapshot,
  { toRevision, toTimeMs }: RestoreTarget,
): Promise<Omit<Replayed, 'base' | 'v2State'>> {
  let { index } = base
  let timeMs = base.readings.latestMs
  const isAtRevision = (): boolean => toRevision > 0 && store.revision >= toRevision
  const result = (isAtTarget: boolean) => ({ index, timeMs, revision: store.revision, isAtTarget })
  if (toTimeMs !== undefined && timeMs > toTimeMs) {
    // The target is before or after the oldest backup, depending on the clock setting.
    const last = (await lastBefore(source, index, timeMs, toTimeMs)) ?? index
    const first = `one that is no longer in any backup (the oldest has revision ${base.revision})`
    throw ambiguous(toTimeMs, first, await revisionAt(store, source, index, last))
  }
  if (isAtRevision()) return result(true)
  for await (const next of entriesAfter(source.reader, source.timeline, index)) {
    const { latestMs } = next.readings
    if (toTimeMs !== undefined && latestMs > toTimeMs) {
      const last = await lastBefore(source, index, latestMs, toTimeMs)
      if (last === undefined) return { ...result(true), nextTimeMs: next.timeMs }
      const first = `revision ${store.revision}`
      throw ambiguous(toTimeMs, first, await revisionAt(store, source, index, last))
    }
    await store.apply(next.entry)
    index = next.entry.index
    timeMs = Math.max(timeMs, latestMs)
    if (isAtRevision()) return result(true)
  }
  return result(timeMs === toTimeMs)
}

/** The last entry that may predate `toTimeMs` although an earlier one is from `latestMs`. */
async function lastBefore(
  { reader, timeline }: TimelineSource,
  after: number,
  latestMs: number,
  toTimeMs: number,
): Promise<number | undefined> {
  let found: number | undefined
  for await (const { entry, readings } of entriesAfter(reader, timeline, after)) {
    const { earliestMs } = readings
    if (earliestMs <= toTimeMs && latestMs - earliestMs > TOLERATED_MS) found = entry.index
  }
  return found
}

/** Replays the WAL archive up to entry `last` and returns the resulting revision. */
async function revisionAt(
  store: ReplayedStore,
  { reader, timeline }: TimelineSource,
  after: number,
  last: number,
): Promise<number> {
  for await (const { entry } of entriesAfter(reader, timeline, after)) {
    if (entry.index > last) break
    await store.apply(entry)
  }
  return store.revision
}

/** A time is ambiguous when the clock showed it twice, or was corrected later. */
function ambiguous(toTimeMs: number, first: string, last: number): CommandFailure {
  const time = new Date(toTimeMs).toISOString()
  return new CommandFailure(
    `the member's clock was adjusted while it wrote these backups, so the state at ${time} may ` +
      `be ${first}, or a later one up to revision ${last}: use --to-revision instead`,
  )
}
