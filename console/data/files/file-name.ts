import type { ByteString } from '../byte-string.js'
import { nameOfKey } from '../keys/key-name.js'

/** Makes a string safe for a file name: letters, digits, `_`, `.` and `-`, and no leading dot. */
export const sanitizeFileName = (text: string): string =>
  text.replace(/[^\w.-]/g, '_').replace(/^\.+/, '')

/** Derives a file name from the last segment of a key. */
export const fileNameOf = (key: ByteString): string =>
  sanitizeFileName(
    nameOfKey(key)
      .replace(/[/\\]+$/, '')
      .replace(/^.*[/\\]/, ''),
  ) || 'value'
