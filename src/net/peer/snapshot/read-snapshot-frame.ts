/** Reads the frame of a MsgSnap from an upload, without holding large data in memory. */
import { chunkBytesMax, type SpooledBytes } from '../../../base/bytes/large-bytes.js'
import type { PeerEvents } from '../../../ports/peer-network.js'
import type { Message } from '../../../wire/raftpb.js'
import { Reader, WireError } from '../../../wire/reader.js'
import { Writer } from '../../../wire/writer.js'
import { SNAPSHOT_MESSAGE_BYTES_MAX } from '../context/peer-limits.js'
import { readU64, StreamFormatError } from '../frames/frame-decoder.js'
import { decodeMessage } from '../frames/message-frames.js'
import { DATA_TAG, SNAPSHOT_TAG } from './snapshot-frame.js'

const LENGTH_BYTES = 8
/** Enough for the numbers before the snapshot, and the lengths of the snapshot and its data. */
const PREFIX_BYTES = 128
/** The metadata has at most the ids of all members. */
const SUFFIX_BYTES_MAX = 1024 ** 2

export interface SnapshotFrame {
  readonly message: Message
  /** Replaces the data of the message's snapshot. */
  readonly data: SpooledBytes | undefined
  readonly frameBytes: number
  /** The first bytes after the frame. */
  readonly rest: Uint8Array
}

/** Reads exact numbers of bytes from chunks of any size. */
class Upload {
  readonly #chunks: AsyncIterator<Uint8Array>
  rest: Uint8Array = new Uint8Array(0)

  constructor(chunks: AsyncIterator<Uint8Array>) {
    this.#chunks = chunks
  }

  async *parts(count: number): AsyncGenerator<Uint8Array> {
    for (let left = count; left > 0; ) {
      if (this.rest.length === 0) {
        const next = await this.#chunks.next()
        if (next.done === true) throw new StreamFormatError('unexpected EOF')
        this.rest = next.value
      }
      const part = this.rest.subarray(0, left)
      this.rest = this.rest.subarray(part.length)
      left -= part.length
      if (part.length > 0) yield part
    }
  }

  async read(count: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(count)
    let at = 0
    for await (const part of this.parts(count)) {
      bytes.set(part, at)
      at += part.length
    }
    return bytes
  }

  unread(bytes: Uint8Array): void {
    this.rest = Buffer.concat([bytes, this.rest])
  }
}

/** Rejects with a StreamFormatError if the frame is malformed, or with the error of `events`. */
export async function readSnapshotFrame(
  chunks: AsyncIterator<Uint8Array>,
  events: Pick<PeerEvents, 'spoolSnapshotData'>,
): Promise<SnapshotFrame> {
  const upload = new Upload(chunks)
  const frameBytes = readU64(await upload.read(LENGTH_BYTES), 0)
  if (frameBytes > SNAPSHOT_MESSAGE_BYTES_MAX)
    throw new StreamFormatError('rafthttp: error limit exceeded')
  if (frameBytes <= chunkBytesMax()) {
    const message = decodeMessage(await upload.read(frameBytes))
    return { message, data: undefined, frameBytes, rest: upload.rest }
  }
  const prefix = await upload.read(PREFIX_BYTES)
  const { before, dataBytes, dataStart, metadataBytes } = parsePrefix(prefix)
  const suffixBytes = frameBytes - dataStart - dataBytes
  if (metadataBytes < 0 || suffixBytes < metadataBytes || suffixBytes > SUFFIX_BYTES_MAX)
    throw new StreamFormatError('the lengths in a snapshot message do not add up')
  upload.unread(prefix.subarray(dataStart))
  const data = await events.spoolSnapshotData(upload.parts(dataBytes))
  try {
    const withoutData = new Writer()
    withoutData.raw(before)
    withoutData.counter(metadataBytes)
    withoutData.raw(await upload.read(suffixBytes))
    return { message: decodeMessage(withoutData.take()), data, frameBytes, rest: upload.rest }
  } catch (error) {
    data.discard()
    throw error
  }
}

/** Every encoder writes the fields in order, so the data is the first field of the snapshot. */
function parsePrefix(prefix: Uint8Array) {
  const reader = new Reader(prefix)
  try {
    for (let tag = reader.tag(); tag !== SNAPSHOT_TAG; tag = reader.tag())
      reader.skip(tag, prefix.length)
    const before = prefix.subarray(0, reader.position)
    const snapshotBytes = reader.counter()
    const snapshotStart = reader.position
    if (reader.tag() !== DATA_TAG) throw new WireError('a large snapshot has no data')
    const dataBytes = reader.counter()
    const dataStart = reader.position
    const metadataBytes = snapshotBytes - (dataStart - snapshotStart) - dataBytes
    return { before, dataBytes, dataStart, metadataBytes }
  } catch (error) {
    throw error instanceof WireError ? new StreamFormatError(error.message) : error
  }
}
