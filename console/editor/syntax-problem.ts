/** Validates the syntax of JSON and YAML values. */
import { parseAllDocuments } from 'yaml'
import { jsonErrorLine } from '../../src/key-restore/files/json-error.js'

/** The languages that the editor highlights and validates. */
export type EditorLanguage = 'text' | 'json' | 'yaml'

export interface SyntaxProblem {
  /** 1-based. */
  readonly line: number
  readonly message: string
}

/** The check for duplicate YAML keys takes quadratic time, so longer texts skip it. */
const UNIQUE_KEYS_CHARACTERS_MAX = 64 * 1024

/** The first syntax error; undefined = the text is valid. */
export function syntaxProblem(language: EditorLanguage, text: string): SyntaxProblem | undefined {
  if (language === 'text') return undefined
  return language === 'json' ? jsonProblem(text) : yamlProblem(text)
}

function jsonProblem(text: string): SyntaxProblem | undefined {
  try {
    JSON.parse(text)
    return undefined
  } catch (error) {
    // Browsers add the position in different forms, or not at all.
    const message = (error as Error).message.replace(
      /^JSON.parse: | (?:in JSON )?at (?:position|line) \d.*$/g,
      '',
    )
    return { line: jsonErrorLine(text), message }
  }
}

function yamlProblem(text: string): SyntaxProblem | undefined {
  const uniqueKeys = text.length <= UNIQUE_KEYS_CHARACTERS_MAX
  const documents = parseAllDocuments(text, { prettyErrors: false, uniqueKeys })
  const [error] = documents.flatMap(({ errors }) => errors)
  if (error === undefined) return undefined
  return { line: text.slice(0, error.pos[0]).split('\n').length, message: error.message }
}
