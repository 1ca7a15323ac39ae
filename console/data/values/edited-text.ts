import {
  type ByteString,
  fromBase64,
  fromText,
  toBase64,
  toText,
} from '../../../src/base/bytes/byte-string.js'

/**
 * How a value is encoded in the editor so that only the user's edits change it. The editor
 * normalizes line breaks to LF, so a value with mixed line breaks is edited as base64.
 */
export type EditFormat = 'text' | 'text with \\r\\n' | 'base64'

export function editFormatOf(value: ByteString): EditFormat {
  const text = toText(value)
  if (text === undefined || text.includes('\0')) return 'base64'
  if (!text.includes('\r')) return 'text'
  return /(^|[^\r])\n|\r(?!\n)/.test(text) ? 'base64' : 'text with \\r\\n'
}

export const editedText = (form: EditFormat, value: ByteString): string =>
  form === 'base64' ? toBase64(value) : (toText(value) ?? '').replaceAll('\r\n', '\n')

/** Throws on invalid base64. */
export function valueOfEdited(form: EditFormat, text: string): ByteString {
  if (form === 'text') return fromText(text)
  if (form === 'text with \\r\\n') return fromText(text.replaceAll('\n', '\r\n'))
  try {
    return fromBase64(text.replace(/\s/g, ''))
  } catch {
    throw new Error('The value is not valid base64.')
  }
}
