/** Writes keys as the entries of a flat YAML mapping. The `yaml` package is too slow for this. */
import { type ByteString, toBase64, toText } from '../../base/bytes/byte-string.js'
import { visibleJson, visibleText } from '../../base/format/visible-text.js'
import type { ImportEntry } from './import-file.js'

/** The comments around an export. A file that has only the first is truncated. */
export const YAML_START = '# Start of etcd export'
export const YAML_END = '# End of etcd export'

/** The pattern of ASCII text that needs no quotes: it has no comment, and no colon at a space. */
export const PLAIN_SCALAR = String.raw`[\w/][!-9;-~]*(?:(?::+| +(?!#))[!-9;-~]+)*`
const PLAIN = new RegExp(`^${PLAIN_SCALAR}$`)
/** What other programs could read as a number, a date, a boolean or null. */
const TYPED = /^(?:[\d_]|(?:y|n|yes|no|on|off|true|false|null)$)/i
/** NUL indicates binary data. For the other characters, YAML and JSON share no escape. */
const BINARY = /[\0\ufffe\uffff]|[^\P{Cf}\0-\uffff]/u
/** Whitespace that a block loses, or that editors remove from it. */
const FRAGILE_WHITESPACE = /^\s|[^\S\n](?:\n|$)|\n\n$/
/** YAML limits a key without `? ` to 1,024 characters. */
const IMPLICIT_KEY_LENGTH_MAX = 1000

const isVisible = (text: string): boolean => visibleText(text) === text

function scalarOf(bytes: ByteString, allowsBlock: boolean): string {
  if (PLAIN.test(bytes) && !TYPED.test(bytes)) return bytes
  const text = toText(bytes)
  if (text === undefined || BINARY.test(text)) return `!!binary ${toBase64(bytes)}`
  if (isVisible(text)) return /["\\]/.test(text) ? `'${text.replaceAll("'", "''")}'` : `"${text}"`
  const isBlock = allowsBlock && text.includes('\n') && !FRAGILE_WHITESPACE.test(text)
  if (!isBlock || !isVisible(text.replace(/[\n\t]/g, ''))) return visibleJson(text)
  const lines = `\n${text.trimEnd()}`.replace(/\n(?!\n)/g, '\n  ')
  return (text.endsWith('\n') ? '|' : '|-') + lines
}

/** One key and its value, with the final line break. It is lossless, and safe to print. */
export function yamlEntry({ key, value }: ImportEntry): string {
  const name = scalarOf(key, false)
  const start = name.length > IMPLICIT_KEY_LENGTH_MAX ? `? ${name}\n` : name
  return `${start}: ${scalarOf(value, true)}\n`
}
