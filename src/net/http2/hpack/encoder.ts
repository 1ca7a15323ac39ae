import { writeLatin1 } from '../../../base/bytes/latin1.js'
import type { Writer } from '../../../wire/writer.js'
import { encodeHuffman, huffmanBytes } from './huffman.js'
import { STATIC_COUNT, STATIC_NAMES, STATIC_VALUES } from './static-table.js'

/** The first index of each name. The entries with the same name follow it. */
const indexOfName = new Map<string, number>()
for (let index = STATIC_COUNT; index >= 1; index--)
  indexOfName.set(STATIC_NAMES[index] ?? '', index)

/** A longer string is Huffman-coded in any form, because nginx limits the length on the wire. */
const VERBATIM_LENGTH_MAX = 1024

/**
 * The representation of a literal field (RFC 7541 6.2): `plain` is without indexing, `indexed` with
 * incremental indexing, and `never` is never indexed. `verbatim` is `plain` without Huffman coding,
 * which takes a quarter more bytes and a fraction of the time.
 */
type FieldForm = 'plain' | 'verbatim' | 'indexed' | 'never'

/** Appends an integer whose first byte has `flags` above a prefix of `bits` (RFC 7541 5.1). */
export function writeInteger(writer: Writer, flags: number, bits: number, value: number): void {
  writer.reserve(6)
  const mask = (1 << bits) - 1
  if (value < mask) {
    writer.buffer[writer.position++] = flags | value
    return
  }
  writer.buffer[writer.position++] = flags | mask
  let rest = value - mask
  while (rest > 0x7f) {
    writer.buffer[writer.position++] = (rest & 0x7f) | 0x80
    rest >>>= 7
  }
  writer.buffer[writer.position++] = rest
}

/** Appends a latin1 string, Huffman-coded if that is shorter and the form allows it. */
function writeString(writer: Writer, text: string, form: FieldForm): void {
  const coded =
    form === 'verbatim' && text.length <= VERBATIM_LENGTH_MAX ? text.length : huffmanBytes(text)
  if (coded < text.length) {
    writeInteger(writer, 0x80, 7, coded)
    writer.raw(encodeHuffman(text))
  } else {
    writeInteger(writer, 0, 7, text.length)
    writer.reserve(text.length)
    writeLatin1(text, writer.buffer, writer.position)
    writer.position += text.length
  }
}

/** Appends one field. A field of the static table takes one byte, unless `form` is `never`. */
export function writeField(
  writer: Writer,
  name: string,
  value: string,
  form: FieldForm = 'plain',
): void {
  const index = indexOfName.get(name) ?? 0
  for (let at = index; at > 0 && form !== 'never' && STATIC_NAMES[at] === name; at++) {
    if (STATIC_VALUES[at] !== value) continue
    writeInteger(writer, 0x80, 7, at)
    return
  }
  if (form === 'indexed') writeInteger(writer, 0x40, 6, index)
  else writeInteger(writer, form === 'never' ? 0x10 : 0, 4, index)
  if (index === 0) writeString(writer, name, form)
  writeString(writer, value, form)
}
