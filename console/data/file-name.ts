import type { ByteString } from './byte-string.js'
import { nameOfKey } from './key-name.js'

/** Makes a string safe for a file name: letters, digits, `_`, `.` and `-`, and no leading dot. */
export const inFileName = (text: string): string =>
  text.replace(/[^\w.-]/g, '_').replace(/^\.+/, '')

/** Derives a file name from the last segment of a key. */
export const fileNameOf = (key: ByteString): string =>
  inFileName(
    nameOfKey(key)
      .replace(/[/\\]+$/, '')
      .replace(/^.*[/\\]/, ''),
  ) || 'value'
