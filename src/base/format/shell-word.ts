/** Quoting for commands that a user pastes into a shell. */
import { bytesFromText } from '../bytes/byte-text.js'
import { replaceInvisible, visibleText } from './visible-text.js'

/** zsh expands a leading `=`. */
const PLAIN = /^(?!=)[\w@%+=:,./-]+$/

/** Octal, because some shells read more than two digits after `\x`. */
const byteEscapes = (character: string): string =>
  Array.from(bytesFromText(character), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('')

/**
 * Quotes a string so that a shell reads it as one literal word. A string with invisible characters
 * takes the `$'…'` form of bash, zsh and POSIX.1-2024, so the result is safe to print.
 */
export function shellWord(text: string): string {
  if (PLAIN.test(text)) return text
  if (visibleText(text) === text) return `'${text.replaceAll("'", "'\\''")}'`
  // No `\'`: a shell without this form would end the quote there and run the rest.
  return `$'${replaceInvisible(text.replace(/[\\']/g, byteEscapes), byteEscapes)}'`
}

/** A command line with each word quoted. */
export const shellCommand = (words: readonly string[]): string => words.map(shellWord).join(' ')

/** Positional arguments, after `--` if one of them would be read as a flag. */
export const positional = (...words: readonly string[]): readonly string[] =>
  words.some((word) => word.startsWith('-')) ? ['--', ...words] : words
