import { LONG_TEXT_BYTES, textFromBytes } from '../../../base/bytes/byte-text.js'

/** Decodes part of `buffer` losslessly: invalid UTF-8 is preserved by `textFromBytes`. */
export function bufferText(buffer: Buffer, start = 0, end = buffer.length): string {
  if (end - start >= LONG_TEXT_BYTES) return textFromBytes(buffer.subarray(start, end))
  const decoded = buffer.toString('utf8', start, end)
  return decoded.includes('\ufffd') ? textFromBytes(buffer.subarray(start, end)) : decoded
}
