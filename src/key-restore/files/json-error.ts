/** What may come next in a JSON text. */
type Expected = 'value' | 'value or ]' | 'name' | 'name or }' | ':' | ', or end'

const TOKEN =
  /[ \t\r\n]*(?:("[^"\\\n]*(?:\\[^\n][^"\\\n]*)*")|(-?\d[\d.eE+-]*|true|false|null)|([{}[\],:]))/y

/**
 * The 1-based line of the first JSON syntax error. Browsers word the position differently, and
 * Chromium omits it for short input.
 */
export function jsonErrorLine(text: string): number {
  const open: string[] = []
  let expected: Expected = 'value'
  let good = 0
  for (;;) {
    TOKEN.lastIndex = good
    const [all, string, literal, sign = ''] = TOKEN.exec(text) ?? []
    const token: Token = { string, literal, sign }
    const next: Expected | undefined =
      all === undefined ? undefined : nextExpected(expected, open, token)
    if (all === undefined || next === undefined) break
    expected = next
    good += all.length
  }
  // The error may be several lines after the last valid token. At the end of the input, report the
  // last non-blank line.
  const wrong = good + text.slice(good).search(/\S|$/)
  const at = wrong < text.length ? wrong : text.trimEnd().length
  return text.slice(0, at).split('\n').length
}

interface Token {
  readonly string: string | undefined
  readonly literal: string | undefined
  readonly sign: string
}

/** The parser state after `token`; undefined = the token is not allowed here. */
function nextExpected(expected: Expected, open: string[], token: Token): Expected | undefined {
  const { string, literal, sign } = token
  const takesValue = expected === 'value' || expected === 'value or ]'
  const takesName = expected === 'name' || expected === 'name or }'
  if (string !== undefined) return takesName ? ':' : takesValue ? ', or end' : undefined
  if (literal !== undefined) return takesValue ? ', or end' : undefined
  if (sign === ':') return expected === ':' ? 'value' : undefined
  if (sign === '{' || sign === '[') {
    if (!takesValue) return undefined
    open.push(sign)
    return sign === '{' ? 'name or }' : 'value or ]'
  }
  const isOpen = open.at(-1)
  if (sign === ',') {
    if (expected !== ', or end' || isOpen === undefined) return undefined
    return isOpen === '{' ? 'name' : 'value'
  }
  const mayEnd = expected === ', or end' || expected === (sign === '}' ? 'name or }' : 'value or ]')
  if (!mayEnd || isOpen !== (sign === '}' ? '{' : '[')) return undefined
  open.pop()
  return ', or end'
}
