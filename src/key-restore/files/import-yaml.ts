/** Parses the keys of a flat YAML mapping. Every scalar is text, unless it is tagged as binary. */
import type * as Yaml from 'yaml'
import { type ByteString, fromBase64, fromText } from '../../base/bytes/byte-string.js'
import { decodeBase64, type Location, lineAt, type ParsedEntry } from './import-file.js'
import { PLAIN_SCALAR, YAML_END, YAML_START } from './yaml-entry.js'

/** Returns the `yaml` package, which is too large to load for files that do not need it. */
export type LoadYaml = () => Pick<typeof Yaml, 'isMap' | 'isNode' | 'isScalar' | 'parseDocument'>

const QUOTED = String.raw`"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\n]*(?:''[^'\n]*)*'`
const SCALAR = String.raw`${PLAIN_SCALAR}|${QUOTED}|!!binary [\w+/=]+`
const BLOCK = String.raw`\|-?(?=\n  \S)(?:\n+  [^\n]*\S)+`
/** An entry as `yamlEntry` writes it, a comment, the start of the document or an empty line. */
const SIMPLE_ENTRY = new RegExp(
  String.raw`(?:(?:(${SCALAR})|\? (${SCALAR})\n): (${SCALAR}|${BLOCK})|#[^\n]*|^---|)\n`,
  'y',
)
const TAG_PREFIX = 'tag:yaml.org,2002:'

export function readYamlImport(source: string, loadYaml: LoadYaml): ParsedEntry[] {
  const lines = source.includes('\r') ? source.replace(/\r\n?/g, '\n') : source
  const text = lines.endsWith('\n') ? lines : `${lines}\n`
  const countOf = (comment: string): number =>
    text.split(`\n${comment}`).length - (text.startsWith(comment) ? 0 : 1)
  if (countOf(YAML_START) > countOf(YAML_END)) {
    throw new Error(
      `${lineAt(text, text.length - 1)} is the last one, but the export has no line ` +
        `“${YAML_END}”. The file is truncated, or the export failed.`,
    )
  }
  return simpleEntries(text) ?? parsedEntries(text, loadYaml())
}

/** Much faster than the `yaml` package. Undefined = the file has other syntax, or an error. */
function simpleEntries(text: string): ParsedEntry[] | undefined {
  const entries: ParsedEntry[] = []
  try {
    for (let at = 0; at < text.length; at = SIMPLE_ENTRY.lastIndex) {
      SIMPLE_ENTRY.lastIndex = at
      const match = SIMPLE_ENTRY.exec(text)
      if (match === null) return undefined
      const [key, value] = [match[1] ?? match[2], match[3]]
      if (key === undefined || value === undefined) continue
      entries.push({ key: simpleBytes(key), value: simpleBytes(value), location: lineAt(text, at) })
    }
  } catch {
    // An escape that JSON lacks, or invalid base64.
    return undefined
  }
  return entries
}

function simpleBytes(scalar: string): ByteString {
  switch (scalar[0]) {
    case '"':
      return fromText(JSON.parse(scalar) as string)
    case "'":
      return fromText(scalar.slice(1, -1).replaceAll("''", "'"))
    case '!':
      return fromBase64(scalar.slice('!!binary '.length))
    case '|': {
      const lines = scalar.replaceAll('\n  ', '\n')
      return fromText(lines[1] === '-' ? lines.slice(3) : `${lines.slice(2)}\n`)
    }
    default:
      return scalar
  }
}

function parsedEntries(text: string, yaml: ReturnType<LoadYaml>): ParsedEntry[] {
  // The package's check for duplicate keys takes quadratic time.
  const options = { schema: 'failsafe', uniqueKeys: false, prettyErrors: false } as const
  const { contents, errors } = yaml.parseDocument(text, options)
  const [error] = errors
  if (error !== undefined) {
    const location = lineAt(text, Math.min(error.pos[0], text.length - 1))
    if (error.code === 'MULTIPLE_DOCS') throw new Error(`${location} starts a second document.`)
    throw new Error(`${location} is not valid YAML: ${error.message}`)
  }
  const locationOf = (node: unknown): Location =>
    lineAt(text, (yaml.isNode(node) && node.range?.[0]) || 0)
  if (!yaml.isMap(contents))
    throw new Error(`${locationOf(contents)} does not have the form “KEY: VALUE”.`)

  function bytesOf(node: unknown, location: Location): ByteString {
    if (!yaml.isScalar(node) || node.anchor !== undefined) {
      throw new Error(
        `${location} has a nested mapping, a list, an anchor or an alias. ` +
          'Write each key in full, and put such a value in quotes.',
      )
    }
    const { source = '', tag = `${TAG_PREFIX}str` } = node
    if (tag === `${TAG_PREFIX}binary`) return decodeBase64(source, location)
    if (tag !== `${TAG_PREFIX}str`)
      throw new Error(`${location} has a tag. Put text that starts with “!” in quotes.`)
    if (source !== '' || node.type !== 'PLAIN') return fromText(source)
    throw new Error(
      `${location} lacks a key or a value. ` +
        'Write "" for an empty value, and put text that starts with “#” in quotes.',
    )
  }
  return contents.items.map(({ key, value }) => {
    const location = locationOf(key)
    return { key: bytesOf(key, location), value: bytesOf(value, location), location }
  })
}
