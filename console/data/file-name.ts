import type { ByteString } from '../../src/base/bytes/byte-string.js'
import { nameOfKey } from '../../src/base/format/key-name.js'

/** Makes a string safe for a file name: letters, digits, `_`, `.` and `-`, and no leading dot. */
export const sanitizeFileName = (text: string): string =>
  text.replace(/[^\p{L}\p{M}\p{N}_.-]/gu, '_').replace(/^\.+/, '')

/** Derives a file name from the last segment of a key. */
export const fileNameOf = (key: ByteString): string =>
  sanitizeFileName(
    nameOfKey(key)
      .replace(/[/\\]+$/, '')
      .replace(/^.*[/\\]/, ''),
  ) || 'value'
