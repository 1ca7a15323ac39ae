/**
 * Appends a hash to each bundled file, so that the loader can find the file's code cache without
 * hashing it at every start. Also escapes non-ASCII characters: a single one makes V8 store the
 * whole source at two bytes per character.
 */
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'

const MAP = /\n\/\/# sourceMappingURL=\S+\s*$/
/**
 * JavaScript reads such an escape as the character itself, except in comments, which the bundle
 * does not have.
 */
const escaped = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`

/** The same program in ASCII, with its hash. */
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
