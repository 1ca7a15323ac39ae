/**
 * Base64 for a range of any byte array. The undocumented methods behind `Buffer#toString` and
 * `Buffer#write` avoid a Buffer view for each key and value.
 */
import { isRuntimeTuningEnabled } from './tuning.js'

const { base64Slice, base64Write } = Buffer.prototype

/** Encodes the bytes from `start` (inclusive) to `end` (exclusive). */
export function encodeBase64(bytes: Uint8Array, start: number, end: number): string {
  if (base64Slice !== undefined && isRuntimeTuningEnabled())
    return base64Slice.call(bytes, start, end)
  return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('base64')
}

/** Decodes at most `length` bytes into `target` at `start`, and returns their number. */
export function decodeBase64Into(
  text: string,
  target: Uint8Array,
  start: number,
  length: number,
): number {
  if (base64Write !== undefined && isRuntimeTuningEnabled())
    return base64Write.call(target, text, start, length)
  return Buffer.from(target.buffer, target.byteOffset + start, length).write(text, 'base64')
}
