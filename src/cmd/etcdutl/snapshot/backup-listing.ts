/** The result of `etcdutl snapshot list`, and its output formats. */

import { type Point, pointText } from '../../../backup/restorable-ranges.js'
import { goDuration } from '../../../base/format/go-duration.js'
import { humanSize } from '../../../base/format/human-size.js'
import { visibleJson, visibleText } from '../../../base/format/visible-text.js'
import type { Printable } from '../../../cli/printable.js'

export interface ListedRange {
  readonly from: Point
  readonly to: Point
  /** Why the range ends before the timeline does. */
  readonly gap: string | undefined
}

/** A range as the file names show it. A restore of all of it needs a key that was not given. */
export interface EncryptedRange {
  readonly from: Point
  readonly lastSnapshot: Point
  /** Its last entry, whose revision and time are encrypted. */
  readonly lastIndex: number
}

/** The outcome of a test restore. */
export type Verification =
  | { readonly isRestorable: true; readonly revision: number }
  | { readonly isRestorable: false; readonly error: string }

interface ListedFile {
  readonly name: string
  readonly timeMs: number
  readonly bytes: number
}

export interface ListedTimeline {
  readonly path: string
  readonly state: 'current' | 'abandoned' | 'no snapshot'
  readonly members: readonly string[]
  readonly ranges: readonly ListedRange[]
  readonly encryptedRanges: readonly EncryptedRange[]
  readonly snapshots: readonly (ListedFile & { readonly revision: number })[]
  readonly archive: { readonly files: number; readonly bytes: number }
  readonly verification: Verification | undefined
}

export interface BackupListing {
  readonly timelines: readonly ListedTimeline[]
  /** Snapshots without a WAL position, each of which restores only its own state. */
  readonly otherSnapshots: readonly (ListedFile & {
    readonly verification: Verification | undefined
  })[]
  readonly unusableFiles: readonly { readonly name: string; readonly error: string }[]
  /** The error of one file that the given identities cannot decrypt. */
  readonly keyProblem: string | undefined
}

/** The errors of all test restores, or else those of the files that they had to avoid. */
export function problemsOf({
  timelines,
  otherSnapshots,
  unusableFiles,
}: BackupListing): readonly string[] {
  const failed = [...timelines, ...otherSnapshots].flatMap(({ verification }) =>
    verification?.isRestorable === false ? [verification.error] : [],
  )
  return failed.length > 0 ? failed : unusableFiles.map(({ error }) => error)
}

/** An error for each verified backup whose newest state is more than `ageMsMax` old. */
export function ageProblemsOf(
  { timelines, otherSnapshots }: BackupListing,
  { ageMsMax, nowMs }: { readonly ageMsMax: number; readonly nowMs: number },
): readonly string[] {
  const states = [
    ...timelines.map((one) => ({ ...one, name: one.path, timeMs: one.ranges.at(-1)?.to.timeMs })),
    ...otherSnapshots,
  ]
  return states.flatMap(({ name, timeMs, verification }) =>
    verification === undefined || timeMs === undefined || nowMs - timeMs <= ageMsMax
      ? []
      : `the newest state of ${name} is from ${new Date(timeMs).toISOString()}, which is older ` +
        `than --max-age ${goDuration(ageMsMax)}`,
  )
}

const field = (name: string, text: string): string => `  ${`${name}:`.padEnd(13)}${text}`

function verificationLines(verification: Verification | undefined): readonly string[] {
  if (verification === undefined) return []
  if (!verification.isRestorable) return [field('FAILED', verification.error)]
  return [field('Verified', `restored revision ${verification.revision}`)]
}

function timelineLines(timeline: ListedTimeline): readonly string[] {
  const { path, state, members, ranges, encryptedRanges, snapshots, archive, verification } =
    timeline
  const files = (count: number, bytes: number): string =>
    `${count} ${count === 1 ? 'file' : 'files'}, ${humanSize(bytes)}`
  const snapshotBytes = snapshots.reduce((sum, { bytes }) => sum + bytes, 0)
  return [
    `Timeline ${path} (${state})`,
    field('Members', members.join(', ')),
    field('Snapshots', files(snapshots.length, snapshotBytes)),
    field('WAL archive', files(archive.files, archive.bytes)),
    ...ranges.flatMap(({ from, to, gap }) => [
      field('Restorable', `${pointText(from)} to ${pointText(to)}`),
      ...(gap === undefined ? [] : [field('Gap', gap)]),
    ]),
    ...encryptedRanges.map(({ from, lastSnapshot, lastIndex }) => {
      const count = lastIndex - lastSnapshot.index
      const more = count === 0 ? '' : `, and ${count} later ${count === 1 ? 'entry' : 'entries'}`
      return field('Needs a key', `${pointText(from)} to ${pointText(lastSnapshot)}${more}`)
    }),
    ...verificationLines(verification),
  ]
}

function textOf({ timelines, otherSnapshots, unusableFiles, keyProblem }: BackupListing): string {
  const lines = [
    ...timelines.flatMap(timelineLines),
    ...otherSnapshots.flatMap(({ name, bytes, verification }) => [
      `Snapshot ${name} (${humanSize(bytes)}, no WAL archive)`,
      ...verificationLines(verification),
    ]),
    ...unusableFiles.map(({ error }) => `Unusable: ${error}`),
    ...(keyProblem === undefined ? [] : [`Not read: ${keyProblem}`]),
  ]
  return lines.length === 0
    ? 'No backups.\n'
    : lines.map((line) => `${visibleText(line)}\n`).join('')
}

const withTime = <Timed extends { readonly timeMs: number }>({ timeMs, ...rest }: Timed) => ({
  ...rest,
  time: new Date(timeMs).toISOString(),
})

const jsonOf = (listing: BackupListing): unknown => ({
  ...listing,
  timelines: listing.timelines.map((timeline) => ({
    ...timeline,
    ranges: timeline.ranges.map(({ from, to, gap }) => ({
      from: withTime(from),
      to: withTime(to),
      gap,
    })),
    encryptedRanges: timeline.encryptedRanges.map(({ from, lastSnapshot, lastIndex }) => ({
      from: withTime(from),
      lastSnapshot: withTime(lastSnapshot),
      lastIndex,
    })),
    snapshots: timeline.snapshots.map(withTime),
  })),
  otherSnapshots: listing.otherSnapshots.map(withTime),
})

export const printableListing = (listing: BackupListing): Printable => ({
  simple: () => textOf(listing),
  json: () => `${visibleJson(jsonOf(listing))}\n`,
})
