/** The one reader of PEM text (RFC 7468). It decodes no block that Go's `encoding/pem` skips. */
import { DER, derChildren, derElement } from './der.js'

/** What follows a BEGIN line. */
export interface PemBlock {
  readonly label: string
  /** The number of the BEGIN line, from 1. */
  readonly line: number
  /** Whether a matching END line follows. */
  readonly isComplete: boolean
  /** Undefined if the block is incomplete, encrypted or not valid base64. */
  readonly der: Buffer | undefined
}

/** As in Go, the first lines are headers as long as they have a colon. */
function decodeBody(lines: readonly string[]): Buffer | undefined {
  if (lines.some((line) => line.startsWith('DEK-Info:'))) return undefined
  const start = lines.findIndex((line) => !line.includes(':'))
  const text = lines
    .slice(start)
    .join('')
    .replace(/[ \t\r]/g, '')
  // `Buffer.from` alone would skip invalid characters, such as the `#` of a comment.
  const isValid = text.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(text)
  return isValid ? Buffer.from(text, 'base64') : undefined
}

/** The blocks in text from `decodePem`. BEGIN and END count only as whole lines. Linear cost. */
export function pemBlocks(pem: string): readonly PemBlock[] {
  const lines = pem.split('\n')
  const blocks: PemBlock[] = []
  for (const [at, text] of lines.entries()) {
    const label = /^-----BEGIN (.*)-----$/.exec(text)?.[1]
    if (label === undefined) continue
    let end = at + 1
    while (lines[end]?.startsWith('-----') === false) end += 1
    const isComplete = lines[end] === `-----END ${label}-----`
    const der = isComplete ? decodeBody(lines.slice(at + 1, end)) : undefined
    blocks.push({ label, line: at + 1, isComplete, der })
  }
  return blocks
}

function encodeBlock(label: string, der: Buffer): string {
  const lines = der.toString('base64').replace(/.{1,64}/g, '$&\n')
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`
}

/** A DER certificate in PEM. */
export const certificatePem = (der: Buffer): string => encodeBlock('CERTIFICATE', der)

/** The tag of the field after a key's version distinguishes PKCS #8, PKCS #1 and SEC 1. */
const KEY_LABELS: Readonly<Record<number, string>> = {
  [DER.sequence]: 'PRIVATE KEY',
  [DER.integer]: 'RSA PRIVATE KEY',
  [DER.octetString]: 'EC PRIVATE KEY',
}

/** Go detects the format of a key, but OpenSSL relies on the label. */
function correctedLabel(label: string, der: Buffer): string {
  if (!/^(?!DSA |ENCRYPTED )(.* )?PRIVATE KEY$/.test(label)) return label
  try {
    const [, field] = derChildren(der, derElement(der, 0, der.length))
    return KEY_LABELS[field?.tag ?? 0] ?? label
  } catch {
    return label
  }
}

/**
 * Encodes the valid blocks again for OpenSSL, which unlike Go rejects headers, blank lines and
 * malformed blocks. For error messages, the first block keeps its line number, and text without a
 * valid block is unchanged.
 */
export function pemForOpenssl(pem: string): string {
  let text = ''
  for (const { label, line, der } of pemBlocks(pem)) {
    if (der === undefined) continue
    text ||= '\n'.repeat(line - 1)
    text += encodeBlock(correctedLabel(label, der), der)
  }
  return text || pem
}
