/** Serializes data as YAML in the style of `kubectl -o yaml`. */

export type YamlNode =
  | string
  | bigint
  | boolean
  | null
  | readonly YamlNode[]
  | ReadonlyMap<string, YamlNode>

/** Plain scalars that YAML 1.1 does not read as strings. */
const NON_STRING = new RegExp(
  [
    '~|null|true|false|yes|no|on|off|y|n|=|<<',
    '[-+]?\\.(?:inf|nan)|[-+]?0[xob][\\da-f_]+',
    '[-+]?[\\d_,]*\\.?[\\d_]*(?:e[-+]?\\d+)?|[-+]?\\d[\\d_]*(?::\\d+)+(?:\\.\\d*)?',
    '\\d{4}-\\d\\d?-\\d\\d?(?:[ t].*)?',
  ]
    .map((rule) => `^(?:${rule})$`)
    .join('|'),
  'i',
)
const NEEDS_QUOTES = /^[\s,[\]{}#&*!|>'"%@`]|^[-?:](?:\s|$)|: |:$| #|\s$|^(?:---|\.\.\.)/
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}\p{Co}]/u
const INVISIBLE_IN_BLOCK = /(?![\t\n])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}\p{Co}]/u

export const yamlText = (node: YamlNode): string => `${linesOf(node).join('\n')}\n`

function scalar(text: string): string {
  if (NON_STRING.test(text) || INVISIBLE.test(text)) return JSON.stringify(text)
  return NEEDS_QUOTES.test(text) ? `'${text.replaceAll("'", "''")}'` : text
}

/** A multi-line string as a literal block scalar; undefined = it cannot be written as one. */
function blockLines(text: string): string[] | undefined {
  const isPlain = /[^\n]\n|\n[^\n]/.test(text) && !INVISIBLE_IN_BLOCK.test(text)
  if (!isPlain || / (?:\n|$)/.test(text)) return undefined
  const end = text.endsWith('\n\n') ? '+' : text.endsWith('\n') ? '' : '-'
  const lines = text.replace(/\n$/, '').split('\n')
  const indent = /^\s/.test(text) ? '2' : ''
  return [`|${indent}${end}`, ...lines.map((line) => (line === '' ? '' : `  ${line}`))]
}

/** The first line can follow a field name; the other lines are indented accordingly. */
function linesOf(node: YamlNode): string[] {
  if (typeof node === 'string') return blockLines(node) ?? [scalar(node)]
  if (node === null || typeof node !== 'object') return [String(node)]
  if (isList(node)) {
    if (node.length === 0) return ['[]']
    return node.flatMap((item) => {
      const [first = '', ...rest] = linesOf(item)
      const indent = typeof item === 'string' ? '' : '  '
      return [`- ${first}`, ...rest.map((line) => (line === '' ? '' : indent + line))]
    })
  }
  if (node.size === 0) return ['{}']
  return Array.from(node).flatMap(([name, value]) => {
    const lines = linesOf(value)
    const isNested =
      typeof value === 'object' && value !== null && !/^(?:\[\]|\{\})$/.test(lines[0] ?? '')
    if (!isNested) return [`${scalar(name)}: ${lines[0]}`, ...lines.slice(1)]
    return [
      `${scalar(name)}:`,
      ...(isList(value) ? lines : lines.map((line) => line && `  ${line}`)),
    ]
  })
}

const isList = (node: YamlNode): node is readonly YamlNode[] => Array.isArray(node)
