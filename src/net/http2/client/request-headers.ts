import { Writer } from '../../../wire/writer.js'
import { writeField } from '../hpack/encoder.js'
import { areRegularFields } from '../request-fields.js'

const writer = new Writer(512)
/** Header fields are latin1: other characters would be corrupted. */
const NOT_LATIN1 = /[^\0-\xff]/

/**
 * Encodes the header block of a request: the pseudo-headers, then the other fields. Throws if one
 * of the other fields is invalid.
 */
export function requestBlock(
  pseudo: Readonly<Record<`:${string}`, string>>,
  fields: Readonly<Record<string, string>>,
): Uint8Array {
  const regular: string[] = []
  for (const [name, value] of Object.entries(fields)) regular.push(name.toLowerCase(), value)
  if (!areRegularFields(regular) || regular.some((text) => NOT_LATIN1.test(text)))
    throw new Error('metadata has a character that no header can have')
  for (const [name, value] of Object.entries(pseudo)) writeField(writer, name, value, 'verbatim')
  for (let at = 0; at < regular.length; at += 2) {
    writeField(writer, regular[at] ?? '', regular[at + 1] ?? '', 'verbatim')
  }
  return writer.take()
}
