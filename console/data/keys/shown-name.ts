import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { fromText } from '../../../src/base/bytes/byte-string.js'
import { escaped, nameOfKey } from '../../../src/base/format/key-name.js'

/** Like `nameOfKey`, but also escapes the spaces that a page would not show: `/a\x20`. */
export const shownName = (key: ByteString): string =>
  nameOfKey(key).replace(/^\s|\s$|\s(?=\s)/g, (space) => escaped(fromText(space)))
