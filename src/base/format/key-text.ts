import { textFromBytes } from '../bytes/byte-text.js'
import { visibleText } from './visible-text.js'

/** A key as one line that is safe to print, truncated to `lengthMax` characters. */
export function keyText(key: Uint8Array, lengthMax = Number.POSITIVE_INFINITY): string {
  const plain = visibleText(textFromBytes(key).replaceAll('\\', '\\\\'))
  return plain.length <= lengthMax ? plain : `${plain.slice(0, lengthMax - 1)}…`
}
