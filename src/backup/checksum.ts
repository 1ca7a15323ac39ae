import { createHash } from 'node:crypto'
import type { NextChunk } from './backup-target.js'

/** Size of the SHA-256 that ends every backup file. */
const CHECKSUM_BYTES = 32
/** Block size, bytes. Hashing one block takes a millisecond or two. */
const BLOCK_BYTES = 1024 * 1024

/** Yields the chunks regrouped into blocks, followed by their SHA-256. */
export async function* withChecksum(next: NextChunk, signal?: AbortSignal): AsyncGenerator<Buffer> {
  const hash = createHash('sha256')
  let parts: Uint8Array[] = []
  let bytes = 0
  for (;;) {
    signal?.throwIfAborted()
    const part = await next()
    if (part !== undefined) {
      parts.push(part)
      bytes += part.length
      if (bytes < BLOCK_BYTES) continue
    }
    const whole = Buffer.concat(parts, bytes)
    parts = []
    bytes = 0
    for (let at = 0; at < whole.length; at += BLOCK_BYTES) {
      const block = whole.subarray(at, at + BLOCK_BYTES)
      hash.update(block)
      yield block
    }
    if (part === undefined) break
  }
  yield hash.digest()
}

/** A small file that is never compressed or encrypted. */
export function textFile(text: string): AsyncGenerator<Buffer> {
  const chunks = [Buffer.from(text)]
  return withChecksum(async () => chunks.pop())
}

/** Yields the content of a file without its SHA-256. Throws at the end on a checksum mismatch. */
export async function* verifiedContent(
  parts: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<Buffer> {
  const hash = createHash('sha256')
  let last = Buffer.alloc(0)
  for await (const part of parts) {
    const bytes = Buffer.concat([last, part])
    const end = Math.max(0, bytes.length - CHECKSUM_BYTES)
    last = bytes.subarray(end)
    if (end === 0) continue
    const content = bytes.subarray(0, end)
    hash.update(content)
    yield content
  }
  if (last.length !== CHECKSUM_BYTES || !hash.digest().equals(last))
    throw new CorruptBackupError(name)
}

/** A backup file is truncated, or does not match its checksum. */
export class CorruptBackupError extends Error {
  override readonly name = 'CorruptBackupError'

  constructor(file: string, reason = 'its content does not match its checksum') {
    super(`${file} is corrupt: ${reason}`)
  }
}
