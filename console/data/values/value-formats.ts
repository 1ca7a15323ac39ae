import { type ByteString, toBase64, toText } from '../../../src/base/bytes/byte-string.js'
import { isKubernetes, readKubernetes } from '../kubernetes/kubernetes-object.js'
import { numberedFields, readFields } from './protobuf.js'
import { yamlText } from './yaml-text.js'

/** The formats in which a value can be displayed. */
export const VALUE_FORMATS = ['kubernetes', 'text', 'json', 'protobuf', 'hex', 'base64'] as const
export type ValueFormat = (typeof VALUE_FORMATS)[number]

const HEX_ROW_BYTES = 16
/** The hex digits of each byte, with a leading space. */
const HEX_DIGITS = Array.from(
  { length: 256 },
  (_, byte) => ` ${byte.toString(16).padStart(2, '0')}`,
)
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what makes a value binary.
const CONTROL = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f]/

export function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

/** Pretty-prints JSON without rounding numbers; undefined = invalid JSON. */
export const prettyJson = (text: string): string | undefined =>
  isJson(text) ? indented(text) : undefined

/** Works on tokens, because parsing and serializing would round 64-bit numbers. */
function indented(text: string): string {
  let depth = 0
  const line = (): string => `\n${'  '.repeat(depth)}`
  const tokens = text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g) ?? []
  const parts = tokens.map((token, at) => {
    const isEmpty = /^[{[]$/.test(tokens[at - 1] ?? '')
    if (token === '{' || token === '[') {
      depth++
      return /^[}\]]$/.test(tokens[at + 1] ?? '') ? token : token + line()
    }
    if (token === '}' || token === ']') {
      depth--
      return isEmpty ? token : line() + token
    }
    if (token === ',') return `,${line()}`
    return token === ':' ? ': ' : token
  })
  return parts.join('')
}

/** Rows of offset, bytes and ASCII. A phone screen fits 8 bytes per row. */
export function hexDump(bytes: ByteString, rowBytes = HEX_ROW_BYTES): string {
  const rows: string[] = []
  const offsetDigits = bytes.length > 0x10000 ? 8 : 4
  const width = rowBytes * 3
  for (let at = 0; at < bytes.length; at += rowBytes) {
    let digits = ''
    let shown = ''
    for (let index = at; index < Math.min(at + rowBytes, bytes.length); index++) {
      const byte = bytes.charCodeAt(index)
      digits += HEX_DIGITS[byte]
      shown += byte >= 0x20 && byte < 0x7f ? bytes[index] : '.'
    }
    rows.push(`${at.toString(16).padStart(offsetDigits, '0')} ${digits.padEnd(width)}  ${shown}`)
  }
  return rows.join('\n')
}

/** Shorter values too often parse as protobuf by chance. */
const MESSAGE_BYTES_MIN = 8

/** The most readable format for a value. */
export function bestFormat(value: ByteString): ValueFormat {
  const text = toText(value)
  if (text === undefined || CONTROL.test(text)) {
    if (supportsFormat('kubernetes', value)) return 'kubernetes'
    return value.length >= MESSAGE_BYTES_MIN && supportsFormat('protobuf', value)
      ? 'protobuf'
      : 'hex'
  }
  return /^\s*[{[]/.test(text) && isJson(text) ? 'json' : 'text'
}

export function supportsFormat(form: ValueFormat, value: ByteString): boolean {
  if (form === 'hex' || form === 'base64') return true
  if (form === 'kubernetes') return readKubernetes(value) !== undefined
  if (form === 'protobuf') {
    return value !== '' && !isKubernetes(value) && readFields(value) !== undefined
  }
  const text = toText(value)
  return text !== undefined && (form === 'text' || isJson(text))
}

/** Renders the value in a format; undefined = the value does not support that format. */
export function formatValue(form: ValueFormat, value: ByteString): string | undefined {
  if (form === 'hex') return hexDump(value)
  if (form === 'base64') return toBase64(value)
  if (form === 'kubernetes') return readKubernetes(value)?.yaml()
  if (form === 'protobuf') {
    const fields = numberedFields(value)
    return fields === undefined ? undefined : yamlText(fields)
  }
  const text = toText(value)
  return form === 'json' && text !== undefined ? prettyJson(text) : text
}
