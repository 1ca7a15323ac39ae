/** Tells a zeroed sector in the middle of the last WAL file from the end of the WAL. */
import type { Disk } from '../../ports/disk.js'
import {
  FRAME_HEADER_BYTES,
  RECORD_ENTRY,
  RECORD_STATE,
  readFrameHeader,
  SECTOR_BYTES,
} from '../../store/wal/record.js'
import type { ReadEnd } from '../../store/wal/record-reader.js'
import { tryDecode, walRecords } from '../../store/wal/wal-records.js'
import { Entry, HardState } from '../../wire/raftpb.js'

/** A zeroed sector that more records follow. Concurrent writes and a power loss can leave one. */
export interface WalHole {
  /** The file and offset. */
  readonly location: string
  /** The highest commit index that a running member wrote after the hole; 0 if there is none. */
  readonly laterCommit: number
}

/** A copy of a running member can have a gap too, but that begins at a record, not at a sector. */
export function findHole(
  disk: Disk,
  path: string,
  { offset, contentEnd }: ReadEnd,
): WalHole | undefined {
  if (contentEnd === offset) return undefined
  // The last record may end in zeros.
  const rest = new Uint8Array(contentEnd - offset + SECTOR_BYTES)
  disk.readInto(path, offset, rest)
  const header = readFrameHeader(rest, 0)
  const isHole =
    header === undefined
      ? offset % SECTOR_BYTES === 0
      : contentEnd > offset + FRAME_HEADER_BYTES + header.recordBytes + header.paddingBytes
  return isHole
    ? { location: `${path} at offset ${offset}`, laterCommit: lastCommitIn(rest) }
    : undefined
}

/**
 * A bootstrap and `--force-new-cluster` write membership changes together with their commit index,
 * so only a normal entry shows that the member ran.
 */
function lastCommitIn(bytes: Uint8Array): number {
  let [commit, hasRun] = [0, false]
  for (const { state, type, data } of walRecords(bytes)) {
    if (state !== 'intact') continue
    if (type === RECORD_ENTRY)
      hasRun ||= tryDecode(() => Entry.decode(data))?.type === 'EntryNormal'
    if (type === RECORD_STATE) commit = tryDecode(() => HardState.decode(data))?.commit ?? commit
  }
  return hasRun ? commit : 0
}
