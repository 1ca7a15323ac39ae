/** Reads the entries of a timeline from the WAL archives of all its members. */

import type { BackupReader } from '../../../backup/backup-reader.js'
import {
  endOf,
  type MergedTimeline,
  type Readings,
  readingsOf,
} from '../../../backup/restorable-ranges.js'
import type { Timeline, TimelineLog } from '../../../backup/timelines.js'
import type { ArchivedEntry } from '../../../backup/wal-archive-format.js'
import type { ClusterId } from '../../../base/ids.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { progressLine } from '../../../cli/progress-line.js'

interface TimedEntry extends ArchivedEntry {
  readonly readings: Readings
  /** The name of the file that it was read from. */
  readonly file: string
}

/** Moves forward through the archive of one member, with one file in memory. */
class ArchiveCursor {
  readonly #reader: BackupReader
  readonly #timeline: Timeline
  /** The position of the next file to open. */
  #next = 0
  #open: { readonly log: TimelineLog; readonly entries: readonly ArchivedEntry[] } | undefined
  #cluster: ClusterId | undefined

  constructor(reader: BackupReader, timeline: Timeline) {
    this.#reader = reader
    this.#timeline = timeline
  }

  /** Undefined if no usable file has the entry. `index` must not decrease. */
  async entryAt(index: number): Promise<TimedEntry | undefined> {
    while (this.#open === undefined || endOf(this.#open.log) < index) {
      const log = this.#timeline.logs[this.#next]
      if (log === undefined || log.first > index) return undefined
      this.#next += 1
      if (endOf(log) < index) continue
      const file = await this.#reader.archived(log, this.#cluster)
      this.#cluster ??= file?.cluster
      this.#open = file && { log, entries: file.entries }
    }
    const { log, entries } = this.#open
    const found = entries[index - log.first]
    if (found === undefined) return undefined
    const { entry, timeMs } = found
    const readings = readingsOf({ timeMs, setMs: log.setMs }, this.#timeline)
    return { entry, timeMs, readings, file: log.name }
  }
}

/** A member that lags or restarts applies an entry late, so the earliest timestamp counts. */
function earlierOf(one: TimedEntry, other: TimedEntry): TimedEntry {
  const [ours, theirs] = [one.entry, other.entry]
  if (ours.term !== theirs.term || Buffer.compare(ours.data, theirs.data) !== 0) {
    throw new CommandFailure(
      `${one.file} and ${other.file} have different contents for entry ${ours.index}: move the ` +
        'files of one of these members to another directory',
    )
  }
  return other.readings.latestMs < one.readings.latestMs ? other : one
}

/** The entries after an index, in order, up to the first one that no usable file has. */
export async function* entriesAfter(
  reader: BackupReader,
  timeline: MergedTimeline,
  after: number,
): AsyncGenerator<TimedEntry> {
  const cursors = timeline.parts.map((part) => new ArchiveCursor(reader, part))
  const progress = progressLine('reading the WAL archive', String)
  try {
    for (let index = after + 1; ; index += 1) {
      let found: TimedEntry | undefined
      for (const cursor of cursors) {
        const copy = await cursor.entryAt(index)
        if (copy !== undefined) found = found === undefined ? copy : earlierOf(found, copy)
      }
      if (found === undefined) return
      yield found
      progress.show(index - after, timeline.lastIndex - after)
    }
  } finally {
    progress.end()
  }
}
