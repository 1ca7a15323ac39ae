/** Parses the keys of a JSON file from etcdctl, the console, Consul, or written by hand. */
import { isError } from '../../base/any-realm.js'
import { fromText } from '../../base/bytes/byte-string.js'
import { countOf } from '../../base/format/count-text.js'
import { decodeBase64, type Location, lineAt, type ParsedFile } from './import-file.js'
import { jsonErrorLine } from './json-error.js'
import { jsonMembers } from './json-members.js'

/** The encoding of keys and values in a JSON file; `file` = inferred from the file's format. */
export const JSON_ENCODINGS = ['file', 'text', 'base64'] as const
export type JsonEncoding = (typeof JSON_ENCODINGS)[number]

type Fields = Readonly<Record<string, unknown>>

const fieldsOf = (item: unknown): Fields =>
  typeof item === 'object' && item !== null ? (item as Fields) : {}

/** The line of a key, or its ordinal in a file of one line. */
const locationOf = (text: string, at: number): Location => ({
  toString() {
    if (!text.trim().includes('\n')) return `Key ${at + 1} of the file`
    const members = jsonMembers(text)
    const kvs = members.find(({ name, source }) => name === 'kvs' && source.startsWith('['))
    const member = (kvs === undefined ? members : jsonMembers(kvs.source))[at]
    return `${lineAt(text, (kvs?.offset ?? 0) + (member?.offset ?? 0))}`
  },
})

export function readJsonImport(text: string, encoding: JsonEncoding): ParsedFile {
  const document = parse(text)
  if (Array.isArray(document)) {
    const items = document.map(fieldsOf)
    const isConsul = items.length > 0 && items.every((item) => 'flags' in item || 'Flags' in item)
    return isConsul ? consulEntries(text, items, encoding) : plainEntries(text, encoding)
  }
  const { kvs, header, more } = fieldsOf(document)
  if (Array.isArray(kvs))
    return { ...etcdEntries(text, kvs.map(fieldsOf), encoding), isPartial: more === true }
  // etcdctl omits `kvs` if no key matched.
  if ('cluster_id' in fieldsOf(header)) return { entries: [], notes: [] }
  return plainEntries(text, encoding)
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    const message = isError(error) ? error.message : String(error)
    throw new Error(`Line ${jsonErrorLine(text)} is not valid JSON: ${message}`)
  }
}

function decode(part: unknown, isBase64: boolean, location: Location): string {
  if (typeof part !== 'string') throw new Error(`${location} needs a string as key and as value.`)
  return isBase64 ? decodeBase64(part, location) : fromText(part)
}

/** The output of `etcdctl get -w json` and of the console's export. */
function etcdEntries(text: string, items: readonly Fields[], encoding: JsonEncoding): ParsedFile {
  // etcd omits empty values, but it is unlikely that all values are empty.
  if (items.length > 0 && items.every(({ value }) => value === undefined)) {
    throw new Error('No key in this file has a value. Was it made with --keys-only?')
  }
  const isBase64 = encoding !== 'text'
  const entries = items.map(({ key = '', value = '', lease = 0 }, at) => {
    const location = locationOf(text, at)
    return {
      key: decode(key, isBase64, location),
      value: decode(value, isBase64, location),
      location,
      hadLease: Number(lease) !== 0,
    }
  })
  return { entries, notes: [] }
}

/** The output of `consul kv export`, or of Consul's HTTP API, which capitalizes the names. */
function consulEntries(text: string, items: readonly Fields[], encoding: JsonEncoding): ParsedFile {
  const isBase64 = encoding !== 'text'
  const entries = items.map((item, at) => {
    const location = locationOf(text, at)
    const key = decode(item.key ?? item.Key ?? '', false, location)
    return { key, value: decode(item.value ?? item.Value ?? '', isBase64, location), location }
  })
  const flagged = items.filter((item) => (item.flags ?? item.Flags) !== 0).length
  const notes = [
    isBase64 &&
      'This file looks like a Consul export, so its values were decoded from base64. ' +
        'To import them unchanged, set the console’s “JSON encoding” to “text”.',
    flagged > 0 && `${countOf(flagged, 'key')} had Consul flags, which are not imported.`,
  ]
  return { entries, notes: notes.filter((note) => note !== false) }
}

/** `{"key": value}` or `[{"key": …, "value": …}]`. Other values than strings keep their text. */
function plainEntries(text: string, encoding: JsonEncoding): ParsedFile {
  const isBase64 = encoding === 'base64'
  let [scalars, nested] = [0, 0]
  const entries = jsonMembers(text).map(({ name, source }, at) => {
    const location = locationOf(text, at)
    const pair = name === undefined ? pairOf(source) : { key: name, source }
    if (pair.key === '') throw new Error(`${location} has no key.`)
    const key = decode(pair.key, isBase64, location)
    if (pair.source === 'null') {
      throw new Error(
        `${location}, ${String(pair.key)}, has no value. Write "" for an empty value.`,
      )
    }
    if (pair.source.startsWith('"')) {
      return { key, value: decode(JSON.parse(pair.source), isBase64, location), location }
    }
    const isNested = /^[{[]/.test(pair.source)
    if (isNested) nested++
    else scalars++
    return { key, value: fromText(pair.source), location, isNested }
  })
  const notes = [
    scalars > 0 &&
      `Numbers and booleans are imported as text, exactly as written (${countOf(scalars, 'value')}).`,
    nested > 0 &&
      'Objects and arrays are imported as JSON text, not split into keys ' +
        `(${countOf(nested, 'value')}).`,
  ]
  return { entries, notes: notes.filter((note) => note !== false) }
}

/** The key and the value's source text of an array element. */
function pairOf(element: string): Readonly<{ key: unknown; source: string }> {
  const members = element.startsWith('{') ? jsonMembers(element) : []
  const sourceOf = (wanted: string): string | undefined =>
    members.findLast(({ name }) => name?.toLowerCase() === wanted)?.source
  return { key: JSON.parse(sourceOf('key') ?? '""'), source: sourceOf('value') ?? 'null' }
}
