import { Writer } from '../../../wire/writer.js'
import { logChanges } from './level-format.js'
import { type Block, DELETION, KEY_TRAILER_BYTES } from './sorted-run.js'

const tailOf = (isDeletion: boolean): Uint8Array =>
  new Uint8Array(KEY_TRAILER_BYTES).fill(isDeletion ? DELETION : DELETION + 1)
const DELETED = tailOf(true)
const WRITTEN = tailOf(false)

/**
 * Converts the changes in LevelDB's logs to one table block. `logs` has the records of each log,
 * oldest log first: at most two write buffers of data.
 */
export function logBlock(logs: readonly (readonly Uint8Array[])[]): Block {
  const changes = logs.flat().flatMap(logChanges)
  // For equal keys the newest comes first, as in tables.
  changes.reverse().sort((a, b) => Buffer.compare(a.key, b.key))
  const bytes = changes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0)
  const writer = new Writer(bytes + changes.length * ENTRY_HEAD_BYTES_MAX)
  for (const { key, value } of changes) {
    writer.uint32(0)
    writer.uint32(key.length + KEY_TRAILER_BYTES)
    writer.uint32(value?.length ?? 0)
    writer.raw(key)
    writer.raw(value === undefined ? DELETED : WRITTEN)
    if (value !== undefined) writer.raw(value)
  }
  return { bytes: writer.buffer, at: 0, end: writer.position }
}

/** Three lengths and the key's trailer. */
const ENTRY_HEAD_BYTES_MAX = 1 + 5 + 5 + KEY_TRAILER_BYTES
