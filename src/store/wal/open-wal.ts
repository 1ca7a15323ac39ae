import { dirname } from 'node:path'
import { mark } from '../../base/fault-injection/buggify.js'
import { logIndex } from '../../base/ids.js'
import type { Disk, DiskFile } from '../../ports/disk.js'
import { WalSnapshot } from '../../wire/disk-messages.js'
import { Writer } from '../../wire/writer.js'
import { alignPreallocation, INITIAL_PREALLOCATION_BYTES } from './preallocator.js'
import { SEGMENT_BYTES } from './record.js'
import { RecordEncoder } from './record-encoder.js'
import {
  listSegments,
  notFound,
  type Replay,
  replaySegments,
  type WalContents,
  type WalPosition,
} from './replay.js'
import { type SegmentName, segmentName, segmentsAmong, segmentsFrom } from './segment-name.js'
import { LockedSegments } from './segment-retention.js'
import { copyAside } from './set-aside.js'
import { WalError } from './wal-error.js'
import type { WalOptions } from './wal-options.js'

/** A WAL that is locked, verified and ready for appending. */
export interface WalFiles {
  readonly contents: WalContents
  readonly segments: LockedSegments
  /** Offset after the last record of the tail segment. */
  readonly offset: number
  /** Running checksum at `offset`. */
  readonly crc: number
  /** False if the tail segment lacks its initial records. */
  readonly tailHasMetadata: boolean
}

/**
 * Creates a WAL atomically: it is built under a temporary name and then renamed. Normally
 * `<directory>.tmp` is renamed. An existing directory may be a mount point, which cannot be renamed
 * and may contain other files, so in that case only the segment is renamed.
 */
export function createWalFiles(options: WalOptions & { readonly metadata: Uint8Array }): WalFiles {
  const { disk, directory, metadata, log } = options
  const isPresent = disk.stat(directory) !== undefined
  if (isPresent && segmentsAmong(disk.list(directory)).length > 0) throw new WalError('EXISTS')
  const buildDirectory = isPresent ? directory : `${directory}.tmp`
  if (!isPresent) {
    disk.removeTree(buildDirectory)
    disk.makeDirectory(buildDirectory)
  }
  const held = new LockedSegments(log)
  try {
    const first = segmentName(0, logIndex(0))
    const path = `${buildDirectory}/${first.name}`
    const out = new Writer()
    const encoder = new RecordEncoder(0)
    encoder.chain(out)
    encoder.metadata(out, metadata)
    encoder.snapshot(out, WalSnapshot.create())
    const preallocated = Math.min(
      INITIAL_PREALLOCATION_BYTES,
      alignPreallocation(options.segmentBytes ?? SEGMENT_BYTES),
    )
    const content = new Uint8Array(Math.max(preallocated, out.position))
    content.set(out.view())
    const file = openSegment(options, isPresent ? `${path}.tmp` : path, true)
    if (isPresent) {
      held.add(first, file)
      file.writeSync(content, 0)
      disk.rename(`${path}.tmp`, path)
      disk.syncDirectory(directory)
    } else {
      try {
        file.writeSync(content, 0)
      } finally {
        // Windows cannot rename a directory that has an open file.
        file.close()
      }
      disk.syncDirectory(buildDirectory)
      disk.rename(buildDirectory, directory)
      held.add(first, openSegment(options, `${directory}/${first.name}`, false))
      disk.syncDirectory(dirname(directory))
    }
    const contents: WalContents = {
      metadata: new Uint8Array(metadata),
      hardState: undefined,
      entries: [],
      lastIndex: logIndex(0),
      isSnapshotFound: true,
      isTorn: false,
    }
    return {
      contents,
      segments: held,
      offset: out.position,
      crc: encoder.crc,
      tailHasMetadata: true,
    }
  } catch (error) {
    held.close()
    throw error
  }
}

export interface OpenWalOptions extends WalOptions {
  readonly from: WalPosition
  /** The result of `replayWal` from that position, if the caller kept the WAL locked since. */
  readonly replay?: Replay | undefined
}

/** Locks and reads a WAL, and repairs its tail if needed. `snapshot` is its record of `from`. */
export function openWalFiles(
  options: OpenWalOptions,
): WalFiles & { readonly snapshot: WalSnapshot } {
  const { disk, directory, from, log } = options
  const segments = segmentsFrom(listSegments(disk, directory), from.index)
  if (segments === undefined) throw notFound(directory, from.index)
  const held = new LockedSegments(log)
  try {
    for (const [at, segment] of segments.entries()) {
      const isTail = at === segments.length - 1
      held.add(segment, openSegment(options, `${directory}/${segment.name}`, false, isTail))
    }
    const replayed = options.replay ?? replaySegments(options, segments)
    const { contents, end, tailHasMetadata, snapshot } = replayed
    if (snapshot === undefined) throw new WalError('SNAPSHOT_NOT_FOUND')
    if (contents.metadata === undefined) throw new WalError('METADATA_MISSING')
    removeUnfinished(disk, directory)
    cleanTail(options, held.tail.segment, held.tail.file, replayed)
    return { contents, segments: held, offset: end.offset, crc: end.crc, tailHasMetadata, snapshot }
  } catch (error) {
    held.close()
    throw error
  }
}

function openSegment(
  options: WalOptions,
  path: string,
  create: boolean,
  isWritten = true,
): DiskFile {
  const isDurable = isWritten && !options.unsafeNoFsync
  return options.disk.open(path, { create, isDurable })
}

/** Removes segments that were created but never renamed to their final name. */
function removeUnfinished(disk: Disk, directory: string): void {
  const unfinished = disk.list(directory).filter((name) => name.endsWith('.tmp'))
  for (const name of unfinished) disk.remove(`${directory}/${name}`)
}

/**
 * Ensures that nothing follows the last valid record. A torn record is truncated. Bytes after a
 * zero length field are zeroed: they would be read as records once new records reach them. In both
 * cases the segment is copied first, because a corrupt sector looks the same.
 */
function cleanTail(
  options: WalOptions,
  { name }: SegmentName,
  file: DiskFile,
  { end }: Replay,
): void {
  const { disk, directory, log } = options
  const path = `${directory}/${name}`
  const lost = { start: end.offset, end: end.contentEnd }
  if (end.isTorn) {
    mark('wal/torn-tail-cut')
    log?.info('repairing', { path })
    copyAside(disk, path, lost)
    disk.syncDirectory(directory)
    file.truncate(end.offset)
    file.sync()
    log?.info('repaired', { path, error: 'unexpected EOF' })
    return
  }
  if (end.contentEnd === end.offset) return
  const copy = copyAside(disk, path, lost)
  log?.warn('discarding the data after the last WAL record', {
    path,
    offset: end.offset,
    'kept-in': copy,
  })
  disk.syncDirectory(directory)
  file.writeSync(new Uint8Array(end.contentEnd - end.offset), end.offset)
  file.sync()
}
