/** The keys in a file that is to be imported. */
import { type ByteString, fromBase64, fromText } from './byte-string.js'
import { unescapeFormula } from './csv.js'
import { readCsv } from './csv-table.js'
import { jsonErrorLine } from './json-error.js'
import { keyOfName, nameOfKey } from './key-name.js'

export interface ImportEntry {
  readonly key: ByteString
  readonly value: ByteString
}

/** How keys and values of a JSON file are written; `file` = as its form says. */
export const JSON_ENCODINGS = ['file', 'text', 'base64'] as const
export type JsonEncoding = (typeof JSON_ENCODINGS)[number]

interface Found extends ImportEntry {
  /** For messages: a line, or the number of a key. */
  readonly place: string
}

export interface ImportFile {
  readonly entries: readonly ImportEntry[]
  /** What was read in another way than it stands in the file. */
  readonly notes: readonly string[]
}

/** Reads a file of keys. Throws with the place that cannot be read. */
export function readImport(text: string, encoding: JsonEncoding): ImportFile {
  if (text.trim() === '') throw new Error('The file is empty.')
  const isJson = /^\s*[{[]/.test(text)
  const notes: string[] = []
  const found = isJson ? jsonEntries(text, encoding) : csvEntries(text, notes)
  const entries = new Map<ByteString, Found>()
  for (const entry of found) {
    const { key, value, place } = entry
    if (key === '') throw new Error(`${place} has no key.`)
    const before = entries.get(key)
    if (before !== undefined && before.value !== value) {
      throw new Error(
        `${place} has the key ${nameOfKey(key)} again, with another value than ${before.place}.`,
      )
    }
    entries.set(key, entry)
  }
  return { entries: [...entries.values()], notes }
}

function csvEntries(text: string, notes: string[]): Found[] {
  const { columns, rows } = readCsv(text, 'key')
  const [keyAt, valueAt, encodingAt] = ['key', 'value', 'encoding'].map((name) =>
    columns.indexOf(name),
  )
  if (valueAt === undefined || valueAt < 0) throw new Error('Line 1 has no column “value”.')
  // Editors of Windows make all line breaks alike, also those in values.
  const wereMadeAlike = !/(^|[^\r])\n/.test(text)
  let hasBreaks = false
  const entries = rows.map(({ line, cells }) => {
    const place = `Line ${line}`
    if (cells.length <= valueAt) throw new Error(`${place} has no value.`)
    const cell = unescapeFormula(cells[valueAt] ?? '')
    const encoding = (cells[encodingAt ?? -1] ?? '').trim().toLowerCase()
    const key = keyOfName(unescapeFormula(cells[keyAt ?? -1] ?? ''))
    if (encoding === 'base64') return { key, value: bytesOf(cell, place), place }
    if (encoding !== '' && encoding !== 'text') {
      throw new Error(`${place} has the encoding “${encoding}”. It is text or base64.`)
    }
    hasBreaks ||= cell.includes('\r\n')
    return { key, value: fromText(wereMadeAlike ? cell.replaceAll('\r\n', '\n') : cell), place }
  })
  if (hasBreaks && wereMadeAlike) {
    notes.push('Line breaks in values are written as \\n: the file has \\r\\n everywhere.')
  }
  return entries
}

function bytesOf(text: string, place: string): ByteString {
  try {
    return fromBase64(text.trim())
  } catch {
    throw new Error(`${place} is not base64.`)
  }
}

type Pair = Readonly<{ key?: unknown; value?: unknown }>

function jsonEntries(text: string, given: JsonEncoding): Found[] {
  const document = parse(text)
  const isOfEtcd = !Array.isArray(document) && Array.isArray((document as { kvs?: unknown }).kvs)
  const encoding = given === 'file' ? (isOfEtcd ? 'base64' : 'text') : given
  const list = isOfEtcd ? (document as { kvs: unknown[] }).kvs : document
  const pairs: Pair[] = Array.isArray(list)
    ? list.map((one) => (typeof one === 'object' && one !== null ? (one as Pair) : {}))
    : Object.entries(list as object).map(([key, value]) => ({ key, value }))
  // etcd leaves out what is empty, but hardly all values are.
  if (isOfEtcd && pairs.length > 0 && pairs.every(({ value }) => value === undefined)) {
    throw new Error('No key in this file has a value. Was it made with --keys-only?')
  }
  return pairs.map(({ key = '', value = isOfEtcd ? '' : undefined }, at) => {
    const place = `Key ${at + 1} of the file`
    if (typeof key !== 'string') throw new Error(`${place} is no text.`)
    if (typeof value !== 'string') {
      throw new Error(`${place}, ${key}, has a value that is no text. Put it in quotes.`)
    }
    const read = (part: string): ByteString =>
      encoding === 'base64' ? bytesOf(part, place) : fromText(part)
    return { key: read(key), value: read(value), place }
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

/** The keys that begin with `prefix`, with `target` in its place. */
export function movedEntries(
  entries: readonly ImportEntry[],
  { prefix, target }: Readonly<{ prefix: ByteString; target: ByteString }>,
): ImportEntry[] {
  return entries
    .filter(({ key }) => key.startsWith(prefix))
    .map(({ key, value }) => ({ key: target + key.slice(prefix.length), value }))
}
