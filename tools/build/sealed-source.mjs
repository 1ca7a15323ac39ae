/**
 * Ends the source of a bundled file with its hash, so that a start need not read all of it to find its compiled form
 * (bin/load-bundle.js), and writes it with ASCII only: V8 keeps a source with a single other character in twice the memory.
 */
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'

const MAP = /\n\/\/# sourceMappingURL=\S+\s*$/
/** Outside of comments, which the bundle has not, JavaScript reads these as the character itself. */
const escaped = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`

/** The same program, sealed. */
export function sealed(source) {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: ASCII begins with them.
  const ascii = source.replace(/[^\x00-\x7f]/g, escaped)
  const [map = '\n'] = MAP.exec(ascii) ?? []
  const code = ascii.replace(MAP, '').trimEnd()
  const hash = createHash('sha1').update(code).digest('hex').slice(0, 16)
  return `${code}\n//# sealed=${hash} Remove this line when you change the file.${map}`
}

export function sealFile(file) {
  writeFileSync(file, sealed(readFileSync(file, 'utf8')))
}
