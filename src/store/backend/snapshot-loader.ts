import { crc32c } from '../../base/bytes/crc32c.js'
import { joinBytes } from '../../base/bytes/join-bytes.js'
import { getWord } from '../../base/bytes/words.js'
import type { EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import { listedChunk, listedSegment, validBytes } from '../segments/segment-list.js'
import { BackendBuilder } from './backend-builder.js'
import { bucketOfByte, KEY_BUCKET_BYTE } from './buckets.js'
import { ReceivedSegments } from './received-segments.js'
import {
  END_MARK,
  FILE_CHUNK_BYTE,
  FILE_CHUNK_KEY_BYTES,
  invalidSnapshot,
  RECORD_BYTES_MAX,
  RECORD_HEADER_BYTES,
  SNAPSHOT_MAGIC,
  STREAM_VERSION,
} from './snapshot-format.js'

/** Reads exact numbers of bytes from chunks that may end anywhere, and computes their checksum. */
class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>
  #chunk: Uint8Array = new Uint8Array(0)
  #at = 0
  /** Of all bytes that were taken. */
  crc = 0

  constructor(chunks: AsyncIterator<Uint8Array>) {
    this.#chunks = chunks
  }

  /** The next bytes if the current chunk has all of them, which saves an `await`. */
  takeNow(length: number): Uint8Array | undefined {
    if (this.#at + length > this.#chunk.length) return undefined
    const bytes = this.#chunk.subarray(this.#at, this.#at + length)
    this.#at += length
    this.crc = crc32c(bytes, 0, length, this.crc)
    return bytes
  }

  /** The next bytes, as they lie in the chunks. Memory grows only with what has arrived. */
  async takeParts(length: number): Promise<Uint8Array[]> {
    const parts: Uint8Array[] = []
    for (let rest = length; rest > 0; ) {
      if (await this.isAtEnd()) throw invalidSnapshot('truncated')
      const part = this.takeNow(Math.min(rest, this.#chunk.length - this.#at)) as Uint8Array
      parts.push(part)
      rest -= part.length
    }
    return parts
  }

  async take(length: number): Promise<Uint8Array> {
    return joinBytes(await this.takeParts(length))
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#at === this.#chunk.length) {
      const next = await this.#chunks.next()
      if (next.done === true) return true
      this.#chunk = next.value
      this.#at = 0
    }
    return false
  }
}

/**
 * Loads a snapshot stream into an empty engine, and makes it durable. Rejects unless the stream is
 * complete and intact. The chunks must not change afterwards.
 */
export async function loadSnapshot(
  engine: KeyValueEngine,
  body: AsyncIterable<Uint8Array>,
): Promise<void> {
  const chunks = body[Symbol.asyncIterator]()
  try {
    await loadRecords(engine, new ChunkReader(chunks))
  } finally {
    await chunks.return?.()
  }
}

async function loadRecords(engine: KeyValueEngine, reader: ChunkReader): Promise<void> {
  const magic = await reader.take(SNAPSHOT_MAGIC.length + 1)
  if (SNAPSHOT_MAGIC.some((byte, at) => magic[at] !== byte)) {
    throw invalidSnapshot('wrong magic number')
  }
  const version = magic[SNAPSHOT_MAGIC.length]
  if (version !== STREAM_VERSION) {
    throw invalidSnapshot(
      `stream version ${version} is not supported; every member must run release 2.0.0 or later`,
    )
  }
  const builder = new BackendBuilder(engine)
  const files = new ReceivedSegments(engine.segmentFiles)
  for (;;) {
    const crc = reader.crc
    const header = reader.takeNow(RECORD_HEADER_BYTES) ?? (await reader.take(RECORD_HEADER_BYTES))
    const [keyBytes, valueBytes] = [getWord(header, 0), getWord(header, 4)]
    if (keyBytes === END_MARK) {
      if (valueBytes !== crc32c(header, 0, 4, crc)) throw invalidSnapshot('checksum mismatch')
      break
    }
    if (keyBytes === 0 || keyBytes + valueBytes > RECORD_BYTES_MAX) {
      throw invalidSnapshot('bad record length')
    }
    const key = reader.takeNow(keyBytes) ?? (await reader.take(keyBytes))
    if (key[0] === FILE_CHUNK_BYTE && keyBytes === FILE_CHUNK_KEY_BYTES) {
      await files.append(getWord(key, 1), await reader.takeParts(valueBytes))
      continue
    }
    const entry = { key, value: reader.takeNow(valueBytes) ?? (await reader.take(valueBytes)) }
    if (!isSegmentStreamEntry(entry, files)) throw invalidSnapshot('unknown bucket')
    builder.add(entry)
    if (builder.isFull) await builder.flush()
  }
  if (!(await reader.isAtEnd())) throw invalidSnapshot('bytes after the end')
  await files.finish()
  await builder.finish()
}

/** Whether an entry belongs to a small bucket, or lists a segment that has arrived whole. */
function isSegmentStreamEntry(entry: EngineEntry, files: ReceivedSegments): boolean {
  const prefix = entry.key[0] as number
  if (bucketOfByte(prefix) !== undefined) return prefix !== KEY_BUCKET_BYTE
  const listed = listedSegment(entry)
  if (listed === undefined) return listedChunk(entry) !== undefined
  if (files.bytesOf(listed.id) === validBytes(listed)) return true
  throw invalidSnapshot(`segment ${listed.id} has the wrong length`)
}
