// Goal: every export is read back byte for byte, and a truncated one is rejected. Method: random keys
// and values, made of the characters that each format treats specially, go through a UTF-8 file.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import * as yaml from 'yaml'
import { fromBytes, fromText } from '../../../src/base/bytes/byte-string.js'
import { EXPORT_FORMATS, type ExportFormat } from '../../../src/key-restore/files/export-formats.js'
import { decodeTextFile } from '../../../src/key-restore/files/file-text.js'
import { parseImport } from '../../../src/key-restore/files/import-entries.js'
import type { ImportEntry } from '../../../src/key-restore/files/import-file.js'
import { YAML_END, YAML_START } from '../../../src/key-restore/files/yaml-entry.js'

const SYNTAX = [
  ...' \t\n\r"\'\\#:,;|>-?!&*%@=+[]{}~/\0\x1b\x7f\x85\xa0\u2028\ufeff\uffffü😀\u{e0041}',
]
const WORDS = ['a', 'b c', 'no', 'null', '010', '1.10', '---', '...', '<<', '\\x41', '!!binary ']
const joined = (...parts: string[]) =>
  fc.array(fc.constantFrom(...parts), { maxLength: 8 }).map((some) => fromText(some.join('')))
const bytes = fc.oneof(
  joined(...SYNTAX, ...WORDS, YAML_START, YAML_END, 'k'.repeat(1100)),
  joined('a', 'ü', '\n', '\n', ' ', '\t', '#', ':', YAML_START, YAML_END),
  fc.string({ unit: 'binary' }).map(fromText),
  fc.uint8Array().map(fromBytes),
)
const entryLists = fc.array(fc.record({ key: bytes.filter((key) => key !== ''), value: bytes }))

const fileOf = (format: ExportFormat, entries: readonly ImportEntry[]): string =>
  format.start() +
  entries.map((entry, index) => format.entry(entry, index)).join('') +
  format.end(entries.length)

function read(file: string, loadYaml = () => yaml): ImportEntry[] {
  const text = decodeTextFile(Uint8Array.from(Buffer.from(file)))
  return parseImport(text, 'file', loadYaml).entries.map(({ key, value }) => ({ key, value }))
}

test.each(['json', 'csv'] as const)('a %s export is read back byte for byte', (name) => {
  fc.assert(
    fc.property(entryLists, (entries) => {
      expect(read(fileOf(EXPORT_FORMATS[name], entries))).toEqual(entries)
    }),
    { numRuns: 200 },
  )
})

test('a YAML export is read back byte for byte, with and without the package', () => {
  fc.assert(
    fc.property(entryLists, (entries) => {
      const file = fileOf(EXPORT_FORMATS.yaml, entries)
      expect(read(file, () => expect.unreachable('the package is not needed'))).toEqual(entries)
      expect(read(`${file}? last\n:  entry\n`)).toEqual([
        ...entries,
        { key: 'last', value: 'entry' },
      ])
      // As an editor or git may save it.
      const saved = `\ufeff${file.replace(/[ \t]*\n/g, '\r\n').trimEnd()}`
      expect(read(saved)).toEqual(entries)
      expect(file).not.toMatch(/[^\P{Cc}\n\t]|\p{Cf}/u)
    }),
    { numRuns: 200 },
  )
})

test('YAML is readable, and other programs read its values as text', () => {
  const values = {
    '/url': 'postgres://db:5432/app?a=1#b',
    '/on': 'No',
    '/version': '1.10',
    '/empty': '',
    '/json': '{"it\'s":1}',
    '/ini': '[s]\n\n  a=1\n',
    '/dos': 'a\r\nb',
    '/bytes': '\xff\0',
  }
  const entries = Object.entries(values).map(([key, value]) => ({ key, value }))
  const file = fileOf(EXPORT_FORMATS.yaml, entries)
  expect(file.split('\n').slice(1, -2)).toEqual([
    '/url: postgres://db:5432/app?a=1#b',
    '/on: "No"',
    '/version: "1.10"',
    '/empty: ""',
    `/json: '{"it''s":1}'`,
    '/ini: |',
    '  [s]',
    '',
    '    a=1',
    '/dos: "a\\r\\nb"',
    '/bytes: !!binary /wA=',
  ])
  expect(yaml.parse(file, { version: '1.1' })).toEqual({ ...values, '/bytes': Buffer.of(0xff, 0) })
})

test.each(['yaml', 'json'] as const)('a truncated %s export yields no key', (name) => {
  const entries = ['one', 'two\nlines'].map((value) => ({ key: value, value }))
  const file = fileOf(EXPORT_FORMATS[name], entries).trimEnd()
  for (let length = 1; length < file.length; length++) {
    const part = file.slice(0, length)
    if (YAML_START.slice(0, -1).startsWith(part)) expect(read(part)).toEqual([])
    else expect(() => read(part), part).toThrow(/^Line \d /)
  }
})

test('details become columns and numbers', () => {
  const details = { lease: '9223372036854775807' }
  const { csv, json } = EXPORT_FORMATS
  const entry = { key: 'a', value: 'b' }
  expect(csv.start(['lease']) + csv.entry(entry, 0, details)).toBe(
    'key,value,encoding,lease\r\na,b,text,9223372036854775807\r\n',
  )
  expect(json.entry(entry, 0, details)).toBe(
    '\n{"key":"YQ==","lease":9223372036854775807,"value":"Yg=="}',
  )
})
