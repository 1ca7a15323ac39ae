/** List flags as pflag parses them: one CSV record. */
import { type Parsed, refused, value } from './go-value.js'

const problem = (column: number, what: string): Parsed<never> =>
  refused(`parse error on line 1, column ${column}: ${what}`)

const BARE = 'bare " in non-quoted field'
const UNTERMINATED = 'extraneous or missing " in quoted-field'

/**
 * Parses the first line as CSV: quotes protect commas, and `""` is a literal quote. Unlike Go, it
 * accepts spaces before a quote: `"a", "b"`.
 */
export function parseCsvList(text: string): Parsed<readonly string[]> {
  const line = text.replace(/^(?:\r?\n)+/, '').split(/\r?\n/, 1)[0] ?? ''
  if (line === '') return value([])
  const fields: string[] = []
  for (let at = 0; ; at++) {
    const [start = '', quoted, end = ''] =
      /^[ \t]*"((?:[^"]|"")*)("?)[ \t]*/.exec(line.slice(at)) ?? []
    if (quoted === undefined) {
      const field = /^[^,]*/.exec(line.slice(at))?.[0] ?? ''
      const quote = field.indexOf('"')
      if (quote >= 0) return problem(at + quote + 1, BARE)
      fields.push(field)
      at += field.length
    } else {
      if (end === '') return problem(line.length + 1, UNTERMINATED)
      fields.push(quoted.replaceAll('""', '"'))
      at += start.length
      if (at < line.length && line[at] !== ',') return problem(at, UNTERMINATED)
    }
    if (at >= line.length) return value(fields)
  }
}
