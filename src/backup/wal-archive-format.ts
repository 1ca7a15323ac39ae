import type { ClusterId } from '../base/ids.js'
import { Entry } from '../wire/raftpb.js'
import { WireError } from '../wire/reader.js'

/** `etcdlog` followed by the format version. */
const MAGIC = Buffer.from('etcdlog\u0001', 'latin1')
const HEADER_BYTES = MAGIC.length + 8
/** Size of an entry's header: its length and the time at which it was applied. */
const FRAME_BYTES = 12

export interface ArchivedEntry {
  readonly entry: Entry
  /** When the entry was applied, by the wall clock of the member that archived it. */
  readonly timeMs: number
}

export function encodeLogHeader(cluster: ClusterId): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES)
  MAGIC.copy(header)
  header.writeBigUInt64LE(cluster, MAGIC.length)
  return header
}

export function encodeArchivedEntry({ entry, timeMs }: ArchivedEntry): Uint8Array {
  const bytes = Entry.encode(entry)
  const frame = Buffer.allocUnsafe(FRAME_BYTES + bytes.length)
  frame.writeUInt32LE(bytes.length, 0)
  frame.writeUInt32LE(timeMs % 2 ** 32, 4)
  frame.writeUInt32LE(Math.floor(timeMs / 2 ** 32), 8)
  frame.set(bytes, FRAME_BYTES)
  return frame
}

/**
 * Decodes a WAL archive file, given its content without the checksum. Throws an Error that names
 * the file if the content is invalid or belongs to a cluster other than `cluster`.
 */
export function decodeLogFile(
  content: Buffer,
  { name, cluster }: { readonly name: string; readonly cluster: ClusterId | undefined },
): { readonly cluster: ClusterId; readonly entries: readonly ArchivedEntry[] } {
  if (content.length < HEADER_BYTES || !content.subarray(0, MAGIC.length).equals(MAGIC)) {
    throw new Error(`${name} is not a WAL archive file, or a later version wrote it`)
  }
  const found = content.readBigUInt64LE(MAGIC.length) as ClusterId
  if (cluster !== undefined && found !== cluster) {
    throw new Error(`${name} belongs to cluster ${found.toString(16)}, not ${cluster.toString(16)}`)
  }
  const entries: ArchivedEntry[] = []
  let at = HEADER_BYTES
  while (at < content.length) {
    const start = at + FRAME_BYTES
    const end = start <= content.length ? start + content.readUInt32LE(at) : start
    if (end > content.length) throw new Error(`${name} is truncated within an entry`)
    const timeMs = content.readUInt32LE(at + 4) + content.readUInt32LE(at + 8) * 2 ** 32
    entries.push({ entry: decoded(content.subarray(start, end), name), timeMs })
    at = end
  }
  return { cluster: found, entries }
}

function decoded(bytes: Uint8Array, name: string): Entry {
  try {
    return Entry.decode(bytes)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    throw new Error(`${name} has an entry that cannot be read: ${error.message}`)
  }
}
