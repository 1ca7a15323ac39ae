/** The formats in which keys are exported. `parseImport` reads each of them byte for byte. */
import { toBase64, toText } from '../../base/bytes/byte-string.js'
import { nameOfKey } from '../../base/format/key-name.js'
import { csvLine } from './csv.js'
import type { ImportEntry } from './import-file.js'
import { YAML_END, YAML_START, yamlEntry } from './yaml-entry.js'

/** Control characters other than LF and tab, which spreadsheets and editors drop or convert. */
const FRAGILE = /[^\P{Cc}\n\t]/u

/** Further CSV columns or JSON numbers of a key, by name, such as `mod_revision`. */
type Details = Readonly<Record<string, string>>

/** A file is `start`, an `entry` for each key, and `end`. */
export interface ExportFormat {
  start(detailNames?: readonly string[]): string
  /** `index` counts the entries of the file from 0. */
  entry(entry: ImportEntry, index: number, details?: Details): string
  end(count: number): string
}

export const EXPORT_FORMATS = {
  /** For editors and git. It has no details, so keys with a lease must be left out. */
  yaml: { start: () => `${YAML_START}\n`, entry: yamlEntry, end: () => `${YAML_END}\n` },
  /** As `etcdctl get -w json`, whose 64-bit numbers `JSON.stringify` cannot write. */
  json: {
    start: () => '{"kvs":[',
    entry({ key, value }, index, details = {}) {
      const numbers = Object.entries(details).map(([name, number]) => `,"${name}":${number}`)
      const fields = `"key":"${toBase64(key)}"${numbers.join('')},"value":"${toBase64(value)}"`
      return `${index === 0 ? '' : ','}\n{${fields}}`
    },
    end: (count) => `],"count":${count}}\n`,
  },
  /** For spreadsheets. Nothing marks its end, so a truncated file looks complete. */
  csv: {
    start: (detailNames = []) => csvLine('key', 'value', 'encoding', ...detailNames),
    entry({ key, value }, _index, details = {}) {
      const text = toText(value)
      const isText = text !== undefined && !FRAGILE.test(text)
      const cells = isText ? [text, 'text'] : [toBase64(value), 'base64']
      return csvLine(nameOfKey(key), ...cells, ...Object.values(details))
    },
    end: () => '',
  },
} satisfies Record<string, ExportFormat>
