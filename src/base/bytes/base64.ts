/** Base64 with padding (RFC 4648 4), as Go's `base64.StdEncoding` reads it. */

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'
/** The six-bit value of each character. */
const VALUES: ReadonlyMap<string, number> = new Map(
  [...ALPHABET].map((character, value) => [character, value]),
)

/** Decodes Base64, ignoring line breaks. Returns undefined for invalid input. */
export function bytesFromBase64(text: string): Uint8Array | undefined {
  const characters = text.replace(/[\r\n]/g, '')
  if (characters.length % 4 !== 0) return undefined
  const padding = /={0,2}$/.exec(characters)?.[0].length ?? 0
  const bytes = new Uint8Array((characters.length / 4) * 3 - padding)
  let bits = 0
  let written = 0
  for (let at = 0; at < characters.length - padding; at++) {
    const value = VALUES.get(characters.charAt(at))
    if (value === undefined) return undefined
    bits = (bits << 6) | value
    if (at % 4 === 0) continue
    bytes[written++] = (bits >> (6 - 2 * (at % 4))) & 0xff
  }
  return bytes
}

export function base64FromBytes(bytes: Uint8Array): string {
  let text = ''
  for (let at = 0; at < bytes.length; at += 3) {
    const bits = ((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0)
    for (let character = 0; character < 4; character++) {
      const isPadding = at + character > bytes.length
      text += isPadding ? '=' : ALPHABET.charAt((bits >> (18 - 6 * character)) & 0x3f)
    }
  }
  return text
}
