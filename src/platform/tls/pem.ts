/** The one reader of PEM text (RFC 7468). It decodes no block that Go's `encoding/pem` skips. */

/** What follows a BEGIN line. */
export interface PemBlock {
  readonly label: string
  /** The number of the BEGIN line, from 1. */
  readonly line: number
  /** Whether a matching END line follows. */
  readonly isComplete: boolean
  /** Undefined if the block is incomplete, has headers or is not valid base64. */
  readonly der: Buffer | undefined
}

/** `Buffer.from` alone would skip invalid characters, such as the `#` of a comment. */
function decodeBase64(lines: readonly string[]): Buffer | undefined {
  const text = lines.join('').replace(/[ \t\r]/g, '')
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
    const der = isComplete ? decodeBase64(lines.slice(at + 1, end)) : undefined
    blocks.push({ label, line: at + 1, isComplete, der })
  }
  return blocks
}

/** A DER certificate in PEM. */
export function certificatePem(der: Buffer): string {
  const lines = der.toString('base64').replace(/.{1,64}/g, '$&\n')
  return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`
}
