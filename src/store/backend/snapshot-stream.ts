import { crc32c } from '../../base/bytes/crc32c.js'
import { putWord } from '../../base/bytes/words.js'
import { buggify } from '../../base/fault-injection/buggify.js'
import type { LogIndex } from '../../base/ids.js'
import type { EngineEntry } from '../../ports/key-value-engine.js'
import type { SnapshotBody } from '../../ports/peer-network.js'
import { listedId, SEGMENT_LIST_RANGE, withIndex } from '../segments/segment-list.js'
import type { BackendView } from './backend-view.js'
import { WHOLE_RANGE } from './buckets.js'
import {
  END_MARK,
  FILE_CHUNK_BYTE,
  FILE_CHUNK_KEY_BYTES,
  RECORD_HEADER_BYTES,
  SNAPSHOT_MAGIC,
  STREAM_VERSION,
} from './snapshot-format.js'

/** The contents of the backend as of a Raft index. */
export interface StoreSnapshot {
  readonly index: LogIndex
  readonly body: SnapshotBody
}

/** Streams a view, which the body then owns, in this program's own format. */
export function createSnapshotBody(view: BackendView): SnapshotBody {
  const chunks = withTrailer(segmentStream(view))
  let isClosed = false
  return {
    next: async () => {
      if (isClosed) throw new Error('the snapshot was closed')
      return (await chunks.next()).value
    },
    close: () => {
      isClosed = true
      void chunks.return(undefined)
      view.close()
    },
  }
}

async function* withTrailer(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, undefined> {
  let crc = 0
  for await (const chunk of chunks) {
    crc = crc32c(chunk, 0, chunk.length, crc)
    yield chunk
  }
  const trailer = new Uint8Array(RECORD_HEADER_BYTES)
  putWord(trailer, 0, END_MARK)
  putWord(trailer, 4, crc32c(trailer, 0, 4, crc))
  yield trailer
  return undefined
}

async function* segmentStream(view: BackendView): AsyncGenerator<Uint8Array> {
  yield Uint8Array.of(...SNAPSHOT_MAGIC, STREAM_VERSION)
  for (const segment of view.segments) {
    for await (const chunk of view.fileChunks(segment)) {
      const header = new Uint8Array(RECORD_HEADER_BYTES + FILE_CHUNK_KEY_BYTES)
      putWord(header, 0, FILE_CHUNK_KEY_BYTES)
      putWord(header, 4, chunk.length)
      header[RECORD_HEADER_BYTES] = FILE_CHUNK_BYTE
      putWord(header, RECORD_HEADER_BYTES + 1, segment.segment.id)
      yield header
      yield chunk
    }
  }
  // A key index that had to be rebuilt may differ from the listed one.
  const indexes = new Map(view.segments.map(({ segment, index }) => [segment.id, index]))
  const asSent = (entry: EngineEntry): EngineEntry => {
    const index = indexes.get(listedId(entry.key) ?? -1)
    return index === undefined ? entry : withIndex(entry, index)
  }
  for await (const list of view.engineEntries(SEGMENT_LIST_RANGE))
    yield encodeRecords(list.map(asSent))
  for await (const entries of view.engineEntries(WHOLE_RANGE)) {
    if (!buggify('backend/one-row-chunk')) yield encodeRecords(entries)
    else for (const entry of entries) yield encodeRecords([entry])
  }
}

function encodeRecords(entries: readonly EngineEntry[]): Uint8Array {
  let bytes = 0
  for (const { key, value } of entries) bytes += RECORD_HEADER_BYTES + key.length + value.length
  const chunk = new Uint8Array(bytes)
  let at = 0
  for (const { key, value } of entries) {
    putWord(chunk, at, key.length)
    putWord(chunk, at + 4, value.length)
    chunk.set(key, at + RECORD_HEADER_BYTES)
    chunk.set(value, at + RECORD_HEADER_BYTES + key.length)
    at += RECORD_HEADER_BYTES + key.length + value.length
  }
  return chunk
}
