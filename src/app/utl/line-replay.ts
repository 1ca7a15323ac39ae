import { failureText } from '../../base/failure-text.js'
import type { ClusterId } from '../../base/ids.js'
import { type ArchivedEntry, decodeLogFile } from '../backup/archived-log.js'
import { type PlaceName, storeName } from '../backup/backup-names.js'
import type { BackupTarget } from '../backup/backup-target.js'
import type { Line } from '../backup/lines.js'
import { readSummed } from '../backup/summed.js'
import { CommandFailure } from '../command-line/command-failure.js'
import { progressLine } from '../ctl/progress-line.js'
import type { ReplayedStore } from './replayed-store.js'

/** Smaller steps of a clock are ordinary corrections, ms. */
const TOLERATED_MS = 1000

/** The state that a restore aims at; without both, the newest one. */
export interface Goal {
  /** 0 = none. */
  readonly toRevision: number
  readonly toTimeMs?: number | undefined
}

/** When something was saved: by the clock of then, and by that clock as it was set since. */
export interface Readings {
  readonly earliestMs: number
  readonly latestMs: number
}

export function readingsOf(
  { timeMs, setMs }: { readonly timeMs: number; readonly setMs: number },
  line: Pick<Line, 'setMs'>,
): Readings {
  const correctedMs = timeMs + line.setMs - setMs
  return { earliestMs: Math.min(timeMs, correctedMs), latestMs: Math.max(timeMs, correctedMs) }
}

/** How far the log was applied, and why it ended there. */
export interface Reached {
  readonly isAtGoal: boolean
  readonly lastTimeMs: number | undefined
  /** When the first entry was applied that is left out. */
  readonly nextTimeMs?: number
  readonly problem: string | undefined
}

interface TimedEntry extends ArchivedEntry {
  readonly readings: Readings
}

const missing = (first: number, last: number, before: string): string =>
  `entries ${first} to ${last} are missing before ${before}`

/** The entries of a line behind one of them, in order. Throws where they are damaged or missing. */
async function* entriesBehind(
  target: BackupTarget,
  line: Line,
  behind: number,
): AsyncGenerator<TimedEntry> {
  const progress = progressLine('reading the WAL archive', String)
  try {
    yield* entriesOf(target, line, behind, (index) => {
      progress.show(index - behind, (line.logs.at(-1)?.last ?? index) - behind)
    })
  } finally {
    progress.end()
  }
}

async function* entriesOf(
  target: BackupTarget,
  line: Line,
  behind: number,
  onEntry: (index: number) => void,
): AsyncGenerator<TimedEntry> {
  let index = behind
  let cluster: ClusterId | undefined
  for (const { name, first, last, to, setMs } of line.logs) {
    if (Math.min(last, to) <= index) continue
    if (first > index + 1) throw new Error(missing(index + 1, first - 1, name))
    const read = decodeLogFile(await readSummed(target.read(name), name), { name, cluster })
    cluster = read.cluster
    for (const { entry, timeMs } of read.entries) {
      if (entry.index <= index || entry.index > to) continue
      yield { entry, timeMs, readings: readingsOf({ timeMs, setMs }, line) }
      index = entry.index
      onEntry(index)
    }
  }
  // Some of what is missing may have come before the goal.
  const next = line.places.find((place) => place.index > index)
  if (next === undefined) return
  throw new Error(missing(index + 1, next.index, storeName(next.member, next.timeMs)))
}

/** The last entry that may have come before a time, though what is in front of it came later. */
async function lastBefore(
  target: BackupTarget,
  line: Line,
  from: { readonly behind: number; readonly latestMs: number; readonly toTimeMs: number },
): Promise<number | undefined> {
  let found: number | undefined
  for await (const { entry, readings } of entriesBehind(target, line, from.behind)) {
    const { earliestMs } = readings
    const isBefore = earliestMs <= from.toTimeMs
    if (isBefore && from.latestMs - earliestMs > TOLERATED_MS) found = entry.index
  }
  return found
}

export interface ReplayBase {
  readonly target: BackupTarget
  readonly line: Line
  /** The store that the log goes on from. */
  readonly place: PlaceName
}

/** Applies the log up to the goal, or as far as it is whole. */
export async function replay(
  store: ReplayedStore,
  { target, line, place }: ReplayBase,
  { toRevision, toTimeMs }: Goal,
): Promise<Reached> {
  let lastTimeMs: number | undefined
  const isAtRevision = (): boolean => toRevision > 0 && store.revision >= toRevision
  const done = (): Reached => ({ isAtGoal: true, lastTimeMs, problem: undefined })
  if (isAtRevision()) return done()
  const entries = entriesBehind(target, line, place.index)
  try {
    return await follow()
  } finally {
    await entries.return(undefined)
  }

  async function follow(): Promise<Reached> {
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
        const from = { behind: entry.index - 1, latestMs: readings.latestMs, toTimeMs }
        const last = await lastBefore(target, line, from)
        if (last === undefined) return { ...done(), nextTimeMs: timeMs }
        const first = `revision ${store.revision}`
        const rest = { behind: from.behind, last }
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
 * Refuses a time that may be before the oldest store, or behind it: which one depends on the clock
 * that it was read from.
 */
export async function refuseUnsure(
  store: ReplayedStore,
  { target, line, place }: ReplayBase,
  toTimeMs: number,
): Promise<never> {
  const { latestMs } = readingsOf(place, line)
  const from = { behind: place.index, latestMs, toTimeMs }
  const last = (await lastBefore(target, line, from)) ?? place.index
  const first = `one that is no longer in any backup (the oldest has revision ${place.revision})`
  const rest = { behind: place.index, last }
  throw ambiguous(toTimeMs, first, await revisionAt(store, { target, line }, rest))
}

/** Applies the log up to an entry; gives the revision that is reached. */
async function revisionAt(
  store: ReplayedStore,
  { target, line }: Omit<ReplayBase, 'place'>,
  { behind, last }: { readonly behind: number; readonly last: number },
): Promise<number> {
  for await (const { entry } of entriesBehind(target, line, behind)) {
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
