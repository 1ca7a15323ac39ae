import {
  chunkBytesMax,
  chunksOf,
  type LargeBytes,
  wholeBytes,
} from '../../../base/bytes/large-bytes.js'
import { invariant } from '../../../base/invariant.js'
import { Message } from '../../../wire/raftpb.js'
import { Reader } from '../../../wire/reader.js'
import { Writer } from '../../../wire/writer.js'
import { writeU64 } from '../frames/frame-encoder.js'
import { MessageFrameEncoder } from '../frames/message-frames.js'

/** Tags of `Message.snapshot` and `Snapshot.data`. */
export const [SNAPSHOT_TAG, DATA_TAG] = [0x4a, 0x0a]
const NO_BYTES = new Uint8Array(0)

/**
 * The frame of a MsgSnap whose snapshot has `data`, in chunks that the caller owns. A small frame
 * is one chunk.
 */
export function* snapshotFrame(
  message: Message,
  data: LargeBytes = message.snapshot?.data ?? NO_BYTES,
): Generator<Uint8Array, void, void> {
  invariant(message.snapshot !== undefined, 'a MsgSnap has a snapshot')
  const { metadata } = message.snapshot
  const out = new Writer()
  if (data.length <= chunkBytesMax()) {
    const snapshot = { data: wholeBytes(data), metadata }
    new MessageFrameEncoder().message({ ...message, snapshot }, out)
    yield out.view()
    return
  }
  // The data is the first field of the snapshot, so it goes between the snapshot's length and its
  // other fields.
  const others = Message.encode({ ...message, snapshot: { data: NO_BYTES, metadata } })
  const reader = new Reader(others)
  for (let tag = reader.tag(); tag !== SNAPSHOT_TAG; tag = reader.tag())
    reader.skip(tag, others.length)
  const before = others.subarray(0, reader.position)
  const metadataBytes = reader.length(others.length)
  const after = others.subarray(reader.position)
  out.byte(DATA_TAG)
  out.counter(data.length)
  const dataPrefix = out.take()
  out.raw(before)
  out.counter(dataPrefix.length + data.length + metadataBytes)
  out.raw(dataPrefix)
  const start = out.take()
  writeU64(out, start.length + data.length + after.length)
  out.raw(start)
  yield out.take()
  for (const chunk of chunksOf(data)) yield new Uint8Array(chunk)
  yield after
}
