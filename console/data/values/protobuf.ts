import { type ByteString, toBase64, toText } from '../../../src/base/bytes/byte-string.js'
import type { YamlNode } from './yaml-text.js'

/** A field in wire format: a number, or the bytes of a length-delimited field. */
export interface WireField {
  readonly number: number
  readonly value: bigint | ByteString
}

/** Varints of up to this many bytes fit in a `number`. */
const EXACT_BYTES = 7
const VARINT_BYTES_MAX = 10
const FIELD_NUMBER_MAX = 2 ** 29 - 1
/** Deeper messages are shown as bytes, because every level parses its bytes again. */
const DEPTH_MAX = 24
// biome-ignore lint/suspicious/noControlCharactersInRegex: text does not contain these.
const CONTROL = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f]/
/** Printable ASCII, which needs no decoding. */
const PLAIN = /^[\x20-\x7e]*$/

/** The fields of a message in wire order; undefined = not a valid message. */
export function readFields(bytes: ByteString): WireField[] | undefined {
  const fields: WireField[] = []
  let at = 0
  /** Returns a `number` if that is exact, which is much faster. NaN = truncated or too long. */
  const varint = (): number | bigint => {
    let low = 0
    let scale = 1
    let high = 0n
    for (let count = 0; count < VARINT_BYTES_MAX && at < bytes.length; count++) {
      const byte = bytes.charCodeAt(at++)
      if (count < EXACT_BYTES) low += (byte & 0x7f) * scale
      else high |= BigInt(byte & 0x7f) << BigInt(7 * count)
      scale *= 128
      if (byte < 0x80) return high === 0n ? low : BigInt.asUintN(64, high | BigInt(low))
    }
    return Number.NaN
  }
  while (at < bytes.length) {
    const tag = Number(varint())
    const [number, type] = [Math.floor(tag / 8), tag % 8]
    if (!(number >= 1 && number <= FIELD_NUMBER_MAX)) return undefined
    if (type === 0) {
      const value = varint()
      if (Number.isNaN(value)) return undefined
      fields.push({ number, value: BigInt(value) })
      continue
    }
    const length = type === 2 ? Number(varint()) : { 1: 8, 5: 4 }[type]
    if (length === undefined || !(length <= bytes.length - at)) return undefined
    const part = bytes.slice(at, at + length)
    at += length
    fields.push({ number, value: type === 2 ? part : littleEndian(part) })
  }
  return fields
}

const littleEndian = (bytes: ByteString): bigint =>
  Array.from(bytes).reduceRight((sum, byte) => (sum << 8n) | BigInt(byte.charCodeAt(0)), 0n)

/**
 * Decodes a message of unknown type: fields by number, repeated fields as lists. Whether a
 * length-delimited field is a string or a message is a guess.
 */
export function numberedFields(bytes: ByteString, depth = 0): YamlNode | undefined {
  const fields = depth > DEPTH_MAX ? undefined : readFields(bytes)
  if (fields === undefined) return undefined
  const found = new Map<string, YamlNode[]>()
  for (const { number, value } of fields) {
    const node = typeof value === 'bigint' ? value : guessed(value, depth)
    const values = found.get(String(number))
    if (values === undefined) found.set(String(number), [node])
    else values.push(node)
  }
  return new Map(
    Array.from(found, ([name, values]) => [name, values.length === 1 ? (values[0] ?? '') : values]),
  )
}

function guessed(value: ByteString, depth: number): YamlNode {
  if (PLAIN.test(value)) return value
  // The control character check is cheap and rules out most messages.
  const text = CONTROL.test(value) ? undefined : toText(value)
  const isText = text !== undefined
  // A message whose field 1 is length-delimited starts with 0x0a, a newline.
  if (isText && !value.startsWith('\n')) return text
  return numberedFields(value, depth + 1) ?? (isText ? text : `base64:${toBase64(value)}`)
}
