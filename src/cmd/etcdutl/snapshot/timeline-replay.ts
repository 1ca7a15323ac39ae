import type { BackupTarget } from '../../../backup/backup-target.js'
import { readVerified } from '../../../backup/checksum.js'
import { type PositionName, storeName } from '../../../backup/file-names.js'
import type { Timeline } from '../../../backup/timelines.js'
import { type ArchivedEntry, decodeLogFile } from '../../../backup/wal-archive-format.js'
import { failureText } from '../../../base/failure-text.js'
import type { ClusterId } from '../../../base/ids.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { progressLine } from '../../../cli/progress-line.js'
import type { ReplayedStore } from '../backend/replayed-store.js'

/** Smaller clock steps count as routine corrections. */
const TOLERATED_MS = 1000

/** The target of a restore. With neither field set, the latest state. */
export interface RestoreTarget {
  /** 0 = none. */
  readonly toRevision: number
  readonly toTimeMs?: number | undefined
}

/** The range of times for a record: its recorded time, and that time after later clock steps. */
export interface Readings {
  readonly earliestMs: number
  readonly latestMs: number
}

export function readingsOf(
  { timeMs, setMs }: { readonly timeMs: number; readonly setMs: number },
  line: Pick<Timeline, 'setMs'>,
): Readings {
  const correctedMs = timeMs + line.setMs - setMs
  return { earliestMs: Math.min(timeMs, correctedMs), latestMs: Math.max(timeMs, correctedMs) }
}

/** How far the WAL archive was replayed, and why the replay stopped. */
export interface ReplayResult {
  readonly isAtGoal: boolean
  readonly lastTimeMs: number | undefined
  /** When the first excluded entry was originally applied. */
  readonly nextTimeMs?: number
  readonly problem: string | undefined
}

interface TimedEntry extends ArchivedEntry {
  readonly readings: Readings
}

const missing = (first: number, last: number, before: string): string =>
  `entries ${first} to ${last} are missing before ${before}`

/** The entries of a timeline after an index, in order. Throws at corrupt or missing entries. */
async function* entriesAfter(
  target: BackupTarget,
  line: Timeline,
  after: number,
): AsyncGenerator<TimedEntry> {
  const progress = progressLine('reading the WAL archive', String)
  try {
    yield* entriesOf(target, line, after, (index) => {
      progress.show(index - after, (line.logs.at(-1)?.last ?? index) - after)
    })
  } finally {
    progress.end()
  }
}

async function* entriesOf(
  target: BackupTarget,
  line: Timeline,
  after: number,
  onEntry: (index: number) => void,
): AsyncGenerator<TimedEntry> {
  let index = after
  let cluster: ClusterId | undefined
  for (const { name, first, last, to, setMs } of line.logs) {
    if (Math.min(last, to) <= index) continue
    if (first > index + 1) throw new Error(missing(index + 1, first - 1, name))
    const read = decodeLogFile(await readVerified(target.read(name), name), { name, cluster })
    cluster = read.cluster
    for (const { entry, timeMs } of read.entries) {
      if (entry.index <= index || entry.index > to) continue
      yield { entry, timeMs, readings: readingsOf({ timeMs, setMs }, line) }
      index = entry.index
      onEntry(index)
    }
  }
  // A later backup shows that entries are missing, and some may precede the target.
  const next = line.positions.find((place) => place.index > index)
  if (next === undefined) return
  throw new Error(missing(index + 1, next.index, storeName(next.member, next.timeMs)))
}

/** The last entry that may predate `toTimeMs` although an earlier entry has a later timestamp. */
async function lastBefore(
  target: BackupTarget,
  line: Timeline,
  from: { readonly after: number; readonly latestMs: number; readonly toTimeMs: number },
): Promise<number | undefined> {
  let found: number | undefined
  for await (const { entry, readings } of entriesAfter(target, line, from.after)) {
    const { earliestMs } = readings
    const isBefore = earliestMs <= from.toTimeMs
    if (isBefore && from.latestMs - earliestMs > TOLERATED_MS) found = entry.index
  }
  return found
}

export interface ReplayBase {
  readonly target: BackupTarget
  readonly line: Timeline
  /** The backup that the replay starts from. */
  readonly place: PositionName
}

/** Replays the WAL archive up to the target, or up to the first gap or corruption. */
export async function replay(
  store: ReplayedStore,
  { target, line, place }: ReplayBase,
  { toRevision, toTimeMs }: RestoreTarget,
): Promise<ReplayResult> {
  let lastTimeMs: number | undefined
  const isAtRevision = (): boolean => toRevision > 0 && store.revision >= toRevision
  const done = (): ReplayResult => ({ isAtGoal: true, lastTimeMs, problem: undefined })
  if (isAtRevision()) return done()
  const entries = entriesAfter(target, line, place.index)
  try {
    return await follow()
  } finally {
    await entries.return(undefined)
  }

  async function follow(): Promise<ReplayResult> {
    for (;;) {
      let next: IteratorResult<TimedEntry>
      try {
        next = await entries.next()
      } catch (error) {
        return { isAtGoal: false, lastTimeMs, problem: failureText(error) }
      }
      if (next.done === true) break
      const { entry, readings, timeMs } = next.value
      if (toTimeMs !== undefined && readings.latestMs > toTimeMs) {
        const from = { after: entry.index - 1, latestMs: readings.latestMs, toTimeMs }
        const last = await lastBefore(target, line, from)
        if (last === undefined) return { ...done(), nextTimeMs: timeMs }
        const first = `revision ${store.revision}`
        const rest = { after: from.after, last }
        throw ambiguous(toTimeMs, first, await revisionAt(store, { target, line }, rest))
      }
      await store.apply(entry)
      lastTimeMs = timeMs
      if (isAtRevision()) return done()
    }
    return { isAtGoal: toRevision === 0, lastTimeMs, problem: undefined }
  }
}

/**
 * Rejects a target time that is before or after the oldest backup, depending on which clock setting
 * it refers to.
 */
export async function rejectAmbiguousTime(
  store: ReplayedStore,
  { target, line, place }: ReplayBase,
  toTimeMs: number,
): Promise<never> {
  const { latestMs } = readingsOf(place, line)
  const from = { after: place.index, latestMs, toTimeMs }
  const last = (await lastBefore(target, line, from)) ?? place.index
  const first = `one that is no longer in any backup (the oldest has revision ${place.revision})`
  const rest = { after: place.index, last }
  throw ambiguous(toTimeMs, first, await revisionAt(store, { target, line }, rest))
}

/** Replays the WAL archive up to entry `last` and returns the resulting revision. */
async function revisionAt(
  store: ReplayedStore,
  { target, line }: Omit<ReplayBase, 'place'>,
  { after, last }: { readonly after: number; readonly last: number },
): Promise<number> {
  for await (const { entry } of entriesAfter(target, line, after)) {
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
