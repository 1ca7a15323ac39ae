/** Parses the keys of an import file. */
import { type ByteString, fromText } from '../../base/bytes/byte-string.js'
import { countOf } from '../../base/format/count-text.js'
import { keyOfName, nameOfKey } from '../../base/format/key-name.js'
import { unescapeFormula } from './csv.js'
import { readCsv } from './csv-table.js'
import {
  decodeBase64,
  type ImportEntry,
  type ImportFile,
  leaseNotes,
  type ParsedEntry,
  type ParsedFile,
} from './import-file.js'
import { type JsonEncoding, readJsonImport } from './import-json.js'
import { type LoadYaml, readYamlImport } from './import-yaml.js'

/** The first line that is neither blank nor a comment. `#,` starts a CSV header. */
const FIRST_LINE = /^[ \t]*(?:[^\s#]|#[,;\t]).*/m

/** Like `parseImport`, with each key once, and with a note about keys that had a lease. */
export function readImport(text: string, encoding: JsonEncoding, loadYaml?: LoadYaml): ImportFile {
  const { entries: found, notes } = parseImport(text, encoding, loadYaml)
  const entries = new Map<ByteString, ParsedEntry>()
  for (const entry of found) {
    const { key, value, location } = entry
    if (key === '') throw new Error(`${location} has no key.`)
    const before = entries.get(key)
    if (before !== undefined && before.value !== value) {
      throw new Error(
        `${location} has the key ${nameOfKey(key)} again, with a different value than ${before.location}.`,
      )
    }
    entries.set(key, entry)
  }
  const leased = found.filter(({ hadLease }) => hadLease).length
  return { entries: [...entries.values()], notes: [...notes, ...leaseNotes(leased)] }
}

/**
 * Parses a CSV or JSON file of keys, or with `loadYaml` a YAML file. The content determines the
 * format. Errors name the offending line or key.
 */
export function parseImport(text: string, encoding: JsonEncoding, loadYaml?: LoadYaml): ParsedFile {
  if (text.trim() === '') throw new Error('The file is empty.')
  if (/^\s*[{[]/.test(text)) return readJsonImport(text, encoding)
  const [firstLine = ''] = FIRST_LINE.exec(text) ?? []
  const isCsv = /[,;\t]/.test(firstLine) && !/^\? |:(\s|$)/.test(firstLine)
  if (loadYaml !== undefined && !isCsv)
    return { entries: readYamlImport(text, loadYaml), notes: [] }
  try {
    return readCsvImport(text)
  } catch (error) {
    // CSV is tried first, because its header may start with a column “#”.
    const beforeComment = /^\s*(?=\/\/|\/\*|#)/.exec(text)?.[0]
    if (beforeComment === undefined || !/[}\]]$/.test(text.trimEnd())) throw error
    const line = beforeComment.split('\n').length
    throw new Error(`Line ${line} is a comment, which JSON does not allow. Remove all comments.`)
  }
}

function readCsvImport(text: string): ParsedFile {
  const { columns, rows, isPadded } = readCsv(text, 'key')
  const [keyAt, valueAt, encodingAt, leaseAt] = ['key', 'value', 'encoding', 'lease'].map((name) =>
    columns.indexOf(name),
  )
  if (valueAt === undefined || valueAt < 0) throw new Error('Line 1 has no column “value”.')
  let withCrlf = 0
  const entries = rows.map(({ line, cells }) => {
    const location = `Line ${line}`
    if (cells.length <= valueAt) throw new Error(`${location} has no value.`)
    const cell = unescapeFormula(cells[valueAt] ?? '')
    const encoding = (cells[encodingAt ?? -1] ?? '').trim().toLowerCase()
    const key = keyOfName(unescapeFormula(cells[keyAt ?? -1] ?? ''))
    const hadLease = /[1-9a-f]/i.test(cells[leaseAt ?? -1] ?? '')
    if (encoding === 'base64')
      return { key, value: decodeBase64(cell, location), location, hadLease }
    if (encoding !== '' && encoding !== 'text') {
      throw new Error(`${location} has the encoding “${encoding}”. Use text or base64.`)
    }
    if (cell.includes('\r\n')) withCrlf++
    return { key, value: fromText(cell), location, hadLease }
  })
  const indented = entries.filter(({ key, value }) => key[0] === ' ' || value[0] === ' ').length
  const notes = [
    withCrlf > 0 &&
      `In ${countOf(withCrlf, 'row')}, the value has Windows line breaks (\\r\\n), which are kept.`,
    isPadded &&
      'The header has a space after each separator, so such spaces were ignored in all rows. ' +
        'To keep a leading space, put the cell in quotes.',
    !isPadded &&
      indented > 0 &&
      `In ${countOf(indented, 'row')}, the key or the value starts with a space, which is kept.`,
  ]
  return { entries, notes: notes.filter((note) => typeof note === 'string') }
}

/** Selects the keys that start with `prefix` and replaces that prefix with `target`. */
export function movedEntries<Entry extends ImportEntry>(
  entries: readonly Entry[],
  { prefix, target }: Readonly<{ prefix: ByteString; target: ByteString }>,
): Entry[] {
  return entries
    .filter(({ key }) => key.startsWith(prefix))
    .map((entry) => ({ ...entry, key: target + entry.key.slice(prefix.length) }))
}
