/**
 * Reproduces how Go's `net/url` serializes a parsed URL. Member and cluster ids are hashes of these
 * strings, so any difference would give a member another id than etcd computes.
 */

import { bytesFromText, textFromBytes } from '../bytes/byte-text.js'
import { bytesFromLatin1, latin1FromBytes } from '../bytes/latin1.js'
import { replaceEach } from '../format/text-builder.js'

/** The characters that stay unescaped in each part of a URL. All others become `%XX`. */
const KEPT = {
  user: 'A-Za-z0-9\\-_.~$&+,;=',
  host: 'A-Za-z0-9\\-_.~!$&\'()*+,;=:\\[\\]<>"',
  path: 'A-Za-z0-9\\-_.~$&+,/:;=@',
  fragment: 'A-Za-z0-9\\-_.~$&+,/:;=?@!()*',
} as const

type Part = keyof typeof KEPT

const others = (kept: string): RegExp => new RegExp(`[^${kept}]`, 'g')

const NEEDS_ESCAPE: Readonly<Record<Part, RegExp>> = {
  user: others(KEPT.user),
  host: others(KEPT.host),
  path: others(KEPT.path),
  fragment: others(KEPT.fragment),
}

/** A path or fragment with only these characters is already encoded and stays unchanged. */
const ENCODED = /^[A-Za-z0-9\-_.~!$&'()*+,;=:@[\]%/?]*$/

/** One character per byte, because Go strings are byte sequences. */
const toBytes = (text: string): string => latin1FromBytes(bytesFromText(text))

const decodeBytes = (bytes: string): string =>
  replaceEach(bytes, /%[0-9a-fA-F]{2}/g, (found) =>
    String.fromCharCode(Number.parseInt(found.slice(1), 16)),
  )

const encodeBytes = (bytes: string, part: Part): string =>
  replaceEach(
    bytes,
    NEEDS_ESCAPE[part],
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  )

/** Decodes the percent-escapes in one part of a URL. */
export const decode = (raw: string): string =>
  raw.includes('%') ? textFromBytes(bytesFromLatin1(decodeBytes(toBytes(raw)))) : raw

/** Re-encodes one part of a URL as Go does. */
export function reencode(raw: string, part: Part): string {
  const bytes = toBytes(raw)
  if ((part === 'path' || part === 'fragment') && ENCODED.test(bytes)) return raw
  return encodeBytes(decodeBytes(bytes), part)
}

/** `name:password` before the `@`. */
export function reencodeUser(raw: string): string {
  const [name = '', ...rest] = raw.split(':')
  const encoded = reencode(name, 'user')
  return rest.length === 0 ? encoded : `${encoded}:${reencode(rest.join(':'), 'user')}`
}
