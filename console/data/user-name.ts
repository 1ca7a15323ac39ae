import { fromText } from '../../src/base/bytes/byte-string.js'
import { nameOfKey } from '../../src/base/format/key-name.js'

/** Formats the name of a user or role so that two different names never look alike. */
export function nameText(name: string): string {
  const escaped = nameOfKey(fromText(name))
  return /[\s"]/.test(escaped) ? `"${escaped.replace(/\s(?=\s)/g, '\\x20')}"` : escaped
}
