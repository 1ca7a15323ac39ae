import { bytesFromLatin1, latin1FromBytes } from './latin1.js'

/**
 * Keys and values are bytes. The console and the file formats hold them as strings with one
 * character per byte, which can be compared, concatenated, used as map keys and passed to `btoa`.
 */
export type ByteString = string

const encoder = new TextEncoder()
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
/** ASCII text is its own UTF-8 encoding. */
const ASCII = /^[^\x80-\uffff]*$/

export const fromBytes: (bytes: Uint8Array) => ByteString = latin1FromBytes

export const toBytes = bytesFromLatin1 as (text: ByteString) => Uint8Array<ArrayBuffer>

export const fromText = (text: string): ByteString =>
  ASCII.test(text) ? text : fromBytes(encoder.encode(text))

/** Decodes the bytes as UTF-8; undefined = invalid UTF-8. */
export function toText(bytes: ByteString): string | undefined {
  if (ASCII.test(bytes)) return bytes
  try {
    return strictDecoder.decode(toBytes(bytes))
  } catch {
    return undefined
  }
}

/** Truncates to `lengthMax` bytes without splitting a UTF-8 character. */
export function truncateUtf8(bytes: ByteString, lengthMax: number): ByteString {
  let end = lengthMax
  while (end > lengthMax - 3 && (bytes.charCodeAt(end) & 0xc0) === 0x80) end--
  return bytes.slice(0, end)
}

/** The JSON gateway encodes bytes as base64 and omits empty fields from its responses. */
export const fromBase64 = (text: string | undefined): ByteString => atob(text ?? '')
export const toBase64 = (bytes: ByteString): string => btoa(bytes)

/** The range end for all keys with this prefix; `\0` = unbounded. */
export function prefixEnd(prefix: ByteString): ByteString {
  let length = prefix.length
  while (length > 0 && prefix.charCodeAt(length - 1) === 0xff) length--
  if (length === 0) return '\0'
  return prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1)
}

/** The smallest key after this one. */
export const keyAfter = (key: ByteString): ByteString => `${key}\0`
