import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import type { EditorLanguage } from '../../editor/syntax-problem.js'
import { languageOf } from './highlight.js'

/** Guesses the language in which to validate a value, from its key's extension or its text. */
export function editorLanguageOf(key: ByteString, text: string): EditorLanguage {
  if (/\.json$/i.test(key)) return 'json'
  if (/\.ya?ml$/i.test(key)) return 'yaml'
  // This includes malformed JSON, which is a likely reason to edit a value.
  if (/^\s*\{\s*"/.test(text)) return 'json'
  const language = languageOf(text)
  // A bare number or string is valid JSON too, but is more likely to be plain text.
  if (language === 'json') return /^\s*[{[]/.test(text) ? 'json' : 'text'
  return language === 'yaml' ? 'yaml' : 'text'
}
