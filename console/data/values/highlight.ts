import { isJson } from './value-formats.js'

/** The languages that have syntax highlighting. */
export type Language = 'json' | 'yaml' | 'toml' | 'xml'

interface HighlightToken {
  readonly kind: 'plain' | 'key' | 'string' | 'number' | 'word' | 'comment'
  readonly text: string
}

/** The number of lines sampled to guess a language, and the fraction of them that must match. */
const SAMPLED_LINES = 40
const MATCH_RATIO_MIN = 0.8
const TOML_LINE = /^\s*(?:\[[^\]]+\]+|[\w."'-]+(?: [\w."'-]+)*\s*=\s*\S.*)$/
const YAML_LINE = /^\s*(?:---.*|-(?: .*)?|[^\s:#][^:]*:(?: .*)?)$/

/** A heuristic: a wrong guess only causes spurious highlighting. */
export function languageOf(text: string): Language | undefined {
  const start = text.slice(0, 8192)
  if (/^\s*(?:[{["]|-?\d+\s*$)/.test(start) && isJson(text)) return 'json'
  if (/^\s*<[?!a-z][^<]*>/i.test(start)) return 'xml'
  const lines = start
    .split('\n')
    .filter((line) => /^\s*[^\s#]/.test(line))
    .slice(0, SAMPLED_LINES)
  const fits = (rule: RegExp): boolean =>
    lines.length > 0 &&
    lines.filter((line) => rule.test(line)).length >= lines.length * MATCH_RATIO_MIN
  if (fits(TOML_LINE) && lines.some((line) => line.includes('='))) return 'toml'
  const isYaml = lines.some((line) => /^[^:]+:(?: |$)/.test(line)) && text.trim().includes('\n')
  return isYaml && fits(YAML_LINE) ? 'yaml' : undefined
}

/**
 * Matches a line's indentation and key. These patterns and those below avoid rescanning input, so
 * that a hostile value cannot freeze the page: an unterminated string or comment extends to the end
 * of the line or text.
 */
const KEYS: Readonly<Record<'yaml' | 'toml', RegExp>> = {
  yaml: /^([ \t]*(?:- +)*)("[^"]*"|'[^']*'|[\w./$@*<~][^:#]*)(?=:(?:\s|$))/,
  toml: /^([ \t]*)(\[.*\]|[\w."'-][^=#]*)(?=\s*(?:=|$))/,
}
const TOKENS: Readonly<Record<'json' | 'line' | 'xml', RegExp>> = {
  json: /(?<key>"[^"\\]*(?:\\.[^"\\]*)*"(?=\s{0,9}:))|(?<string>"[^"\\]*(?:\\.[^"\\]*)*(?:"|\\?$))|(?<number>-?\d[\d.eE+-]*)|(?<word>true|false|null)/g,
  line: /(?<string>(?<!\w)(?:"[^"\\]*(?:\\.[^"\\]*)*(?:"|\\?$)|'[^']*(?:'|$)))|(?<comment>(?<!\S)#.*)|(?<=(?:^|[=[,]|[:-](?=\s))\s{0,4})(?:(?<number>[-+]?\d[\d_]*(?:\.\d+)?(?:[eE][-+]?\d+)?)|(?<word>true|false|null))(?=\s{0,4}(?:$|[,\]}#]))/g,
  xml: /(?<comment><!--[\s\S]*?(?:-->|$))|(?<key><[/?!]?[\w:.-]{1,99}|[/?]?>)|(?<=\s)(?<word>[\w:.-]{1,99})(?==["'])|(?<string>(?<==)(?:"[^"<]*"?|'[^'<]*'?))/g,
}

/** Splits the text into tokens. */
export function highlight(language: Language, text: string): HighlightToken[] {
  if (language === 'json' || language === 'xml') return tokensOf(TOKENS[language], text)
  return text.split('\n').flatMap((line, at) => {
    const [start = '', indent = '', key = ''] = KEYS[language].exec(line) ?? []
    const result: HighlightToken[] = [{ kind: 'plain', text: (at === 0 ? '' : '\n') + indent }]
    if (key !== '') result.push({ kind: 'key', text: key })
    return [...result, ...tokensOf(TOKENS.line, line.slice(start.length))]
  })
}

const KINDS = ['key', 'string', 'number', 'word', 'comment'] as const

function tokensOf(tokens: RegExp, text: string): HighlightToken[] {
  const result: HighlightToken[] = []
  let from = 0
  const plainTo = (end: number): void => {
    if (end > from) result.push({ kind: 'plain', text: text.slice(from, end) })
  }
  for (const match of text.matchAll(tokens)) {
    const kind = KINDS.find((name) => match.groups?.[name] !== undefined)
    if (kind === undefined) continue
    plainTo(match.index)
    result.push({ kind, text: match[0] })
    from = match.index + match[0].length
  }
  plainTo(text.length)
  return result
}
