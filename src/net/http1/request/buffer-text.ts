import { textFromBytes } from '../../../base/bytes/byte-text.js'

/** Decodes part of `buffer` losslessly: invalid UTF-8 is preserved by `textFromBytes`. */
export function bufferText(buffer: Buffer, start = 0, end = buffer.length): string {
  const decoded = buffer.toString('utf8', start, end)
  return decoded.includes('\ufffd') ? textFromBytes(buffer.subarray(start, end)) : decoded
}
