/** Parses the keys of an import file. */
import { type ByteString, fromBase64, fromText } from '../byte-string.js'
import { keyOfName, nameOfKey } from '../keys/key-name.js'
import { unescapeFormula } from './csv.js'
import { readCsv } from './csv-table.js'
import { jsonErrorLine } from './json-error.js'

export interface ImportEntry {
  readonly key: ByteString
  readonly value: ByteString
}

/** The encoding of keys and values in a JSON file; `file` = inferred from the file's format. */
export const JSON_ENCODINGS = ['file', 'text', 'base64'] as const
export type JsonEncoding = (typeof JSON_ENCODINGS)[number]

interface ParsedEntry extends ImportEntry {
  /** For error messages: a line number or the ordinal of a key. */
  readonly location: string
}

export interface ImportFile {
  readonly entries: readonly ImportEntry[]
  /** Warnings about data that is not imported exactly as it is in the file. */
  readonly notes: readonly string[]
}

/** Parses a CSV or JSON file of keys. Errors name the offending line or key. */
export function readImport(text: string, encoding: JsonEncoding): ImportFile {
  if (text.trim() === '') throw new Error('The file is empty.')
  const isJson = /^\s*[{[]/.test(text)
  const notes: string[] = []
  const found = isJson ? jsonEntries(text, encoding) : csvEntries(text, notes)
  const entries = new Map<ByteString, ParsedEntry>()
  for (const entry of found) {
    const { key, value, location } = entry
    if (key === '') throw new Error(`${location} has no key.`)
    const before = entries.get(key)
    if (before !== undefined && before.value !== value) {
      throw new Error(
        `${location} has the key ${nameOfKey(key)} again, with another value than ${before.location}.`,
      )
    }
    entries.set(key, entry)
  }
  return { entries: [...entries.values()], notes }
}

function csvEntries(text: string, notes: string[]): ParsedEntry[] {
  const { columns, rows } = readCsv(text, 'key')
  const [keyAt, valueAt, encodingAt] = ['key', 'value', 'encoding'].map((name) =>
    columns.indexOf(name),
  )
  if (valueAt === undefined || valueAt < 0) throw new Error('Line 1 has no column “value”.')
  // Windows editors convert all line breaks to CRLF, including those inside values.
  const isAllCrlf = !/(^|[^\r])\n/.test(text)
  let hasBreaks = false
  const entries = rows.map(({ line, cells }) => {
    const location = `Line ${line}`
    if (cells.length <= valueAt) throw new Error(`${location} has no value.`)
    const cell = unescapeFormula(cells[valueAt] ?? '')
    const encoding = (cells[encodingAt ?? -1] ?? '').trim().toLowerCase()
    const key = keyOfName(unescapeFormula(cells[keyAt ?? -1] ?? ''))
    if (encoding === 'base64') return { key, value: bytesOf(cell, location), location }
    if (encoding !== '' && encoding !== 'text') {
      throw new Error(`${location} has the encoding “${encoding}”. It is text or base64.`)
    }
    hasBreaks ||= cell.includes('\r\n')
    return { key, value: fromText(isAllCrlf ? cell.replaceAll('\r\n', '\n') : cell), location }
  })
  if (hasBreaks && isAllCrlf) {
    notes.push('Line breaks in values are written as \\n: the file has \\r\\n everywhere.')
  }
  return entries
}

function bytesOf(text: string, location: string): ByteString {
  try {
    return fromBase64(text.trim())
  } catch {
    throw new Error(`${location} is not base64.`)
  }
}

type Pair = Readonly<{ key?: unknown; value?: unknown }>

function jsonEntries(text: string, given: JsonEncoding): ParsedEntry[] {
  const document = parse(text)
  const isEtcdFormat =
    !Array.isArray(document) && Array.isArray((document as { kvs?: unknown }).kvs)
  const encoding = given === 'file' ? (isEtcdFormat ? 'base64' : 'text') : given
  const list = isEtcdFormat ? (document as { kvs: unknown[] }).kvs : document
  const pairs: Pair[] = Array.isArray(list)
    ? list.map((one) => (typeof one === 'object' && one !== null ? (one as Pair) : {}))
    : Object.entries(list as object).map(([key, value]) => ({ key, value }))
  // etcd omits empty values, but it is unlikely that all values are empty.
  if (isEtcdFormat && pairs.length > 0 && pairs.every(({ value }) => value === undefined)) {
    throw new Error('No key in this file has a value. Was it made with --keys-only?')
  }
  return pairs.map(({ key = '', value = isEtcdFormat ? '' : undefined }, at) => {
    const location = `Key ${at + 1} of the file`
    if (typeof key !== 'string') throw new Error(`${location} is no text.`)
    if (typeof value !== 'string') {
      throw new Error(`${location}, ${key}, has a value that is no text. Put it in quotes.`)
    }
    const read = (part: string): ByteString =>
      encoding === 'base64' ? bytesOf(part, location) : fromText(part)
    return { key: read(key), value: read(value), location }
  })
}

function parse(text: string): object {
  try {
    return JSON.parse(text) as object
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error)
    const line = jsonErrorLine(text)
    throw new Error(`Line ${line} is no JSON: ${message}`)
  }
}

/** Selects the keys that start with `prefix` and replaces that prefix with `target`. */
export function movedEntries(
  entries: readonly ImportEntry[],
  { prefix, target }: Readonly<{ prefix: ByteString; target: ByteString }>,
): ImportEntry[] {
  return entries
    .filter(({ key }) => key.startsWith(prefix))
    .map(({ key, value }) => ({ key: target + key.slice(prefix.length), value }))
}
