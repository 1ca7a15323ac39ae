/** Finds and reads the logs of a LevelDB directory. LevelDB itself skips unreadable records. */
import { join } from 'node:path'
import {
  type LogChange,
  logChanges,
  scanLog,
  sequencesOf,
} from '../../platform/leveldb/format/level-format.js'
import { type Manifest, readManifest } from '../../platform/leveldb/format/manifest-reader.js'
import { LINK_SUFFIX, LOG_OR_TABLE } from '../../platform/leveldb/live-copy/obsolete-files.js'
import { currentManifest } from '../../platform/leveldb/verify/level-check.js'
import type { Disk } from '../../ports/disk.js'
import { namesIn } from './data-location.js'
import { type FileRepair, remove, setAside } from './file-repairs.js'

interface LevelLog {
  readonly number: number
  /** Where LevelDB expects the log. */
  readonly path: string
  /** Where its content is before the repairs. */
  readonly source: string
}

export interface LogPosition {
  readonly log: LevelLog
  readonly offset: number
}

export interface LoggedBatch extends LogPosition {
  readonly changes: readonly LogChange[]
}

/** The position from which the logs cannot be used, and the reason. */
interface LogCut extends LogPosition {
  readonly damage: string
}

/**
 * The logs, oldest first, and the repairs that undo what `ObsoleteFiles` left in a copy or after a
 * crash: second links, and directories in the place of deleted files.
 */
export function findLogs(
  disk: Disk,
  directory: string,
): { readonly logs: readonly LevelLog[]; readonly repairs: readonly FileRepair[] } {
  const logs: LevelLog[] = []
  const repairs: FileRepair[] = []
  const names = namesIn(disk, directory).map((name) => name.replace(LINK_SUFFIX, ''))
  for (const name of new Set(names.filter((one) => LOG_OR_TABLE.test(one)))) {
    const path = join(directory, name)
    const [inner, link] = [join(path, name), `${path}${LINK_SUFFIX}`]
    const kind = disk.stat(path)?.kind
    const linkBytes = disk.stat(link)?.bytes ?? -1
    let source = linkBytes < 0 ? undefined : link
    if (kind === 'directory') {
      // The link and the file in the directory are prefixes of the same log, so use the longer one.
      // Renaming it to the link first makes the repair crash-safe.
      if ((disk.stat(inner)?.bytes ?? -1) > linkBytes) {
        source = inner
        repairs.push({ kind: 'rename', path: inner, to: link })
      }
      repairs.push(remove(path))
    }
    if (source !== undefined)
      repairs.push(kind === 'file' ? remove(link) : { kind: 'rename', path: link, to: path })
    if (kind === 'file') source = path
    if (source !== undefined && name.endsWith('.log'))
      logs.push({ number: Number.parseInt(name, 10), path, source })
  }
  return { logs: logs.sort((a, b) => a.number - b.number), repairs }
}

/** The batches that continue the manifest's tables, up to the first corrupt record or gap. */
export function readLogs(
  disk: Disk,
  logs: readonly LevelLog[],
  manifest: Manifest,
): { readonly batches: readonly LoggedBatch[]; readonly cut?: LogCut } {
  const first = Math.min(manifest.logNumber, manifest.previousLogNumber || manifest.logNumber)
  const batches: LoggedBatch[] = []
  let { lastSequence } = manifest
  for (const log of logs.filter(({ number }) => number >= first)) {
    const { records, starts, goodEnd, damage } = scanLog(disk.read(log.source))
    const written = sequencesOf(records)
    // A power failure can lose the tail of one log and keep the next log.
    if (written !== undefined && written.first > lastSequence + 1) {
      const gap = `store: ${log.path} at offset 0: the batches before this log are missing`
      return { batches, cut: { log, offset: 0, damage: gap } }
    }
    for (const [at, record] of records.entries()) {
      batches.push({ log, offset: starts[at] as number, changes: logChanges(record) })
    }
    if (damage !== undefined) {
      const corrupt = `store: ${log.path} at offset ${damage.offset}: ${damage.why}`
      return { batches, cut: { log, offset: goodEnd, damage: corrupt } }
    }
    lastSequence = Math.max(lastSequence, written?.last ?? 0)
  }
  return { batches }
}

/** Drops all batches from a position on. The newest go first, so that no step leaves a gap. */
export function cutLogs(
  logs: readonly LevelLog[],
  { log, offset }: LogPosition,
): readonly FileRepair[] {
  const later = logs.slice(logs.indexOf(log) + 1).reverse()
  return [
    ...later.map(({ path }) => setAside(path)),
    { kind: 'truncate', path: log.path, bytes: offset },
  ]
}

/**
 * Finds the log of a later run, which remains if an older copy is unpacked over the directory. Its
 * batches can continue the copy's without a gap. Each run has its own manifest, and writes no batch
 * until `CURRENT` names that manifest.
 */
export function findLaterRun(
  disk: Disk,
  directory: string,
  logs: readonly LevelLog[],
): (LogCut & { readonly manifestPath: string }) | undefined {
  const names = namesIn(disk, directory).filter((name) => /^MANIFEST-\d+$/.test(name))
  if (names.length < 2) return undefined
  const { logNumber } = currentManifest(disk, directory).manifest
  for (const manifestPath of names.map((name) => join(directory, name))) {
    const first = readManifest(scanLog(disk.read(manifestPath)).records)?.logNumber
    const log = logs.find(({ number }) => number === first && number > logNumber)
    if (log === undefined || disk.stat(log.source)?.bytes === 0) continue
    const damage = `store: ${log.path} remains from before an older copy was unpacked here`
    return { log, offset: 0, damage, manifestPath }
  }
  return undefined
}
