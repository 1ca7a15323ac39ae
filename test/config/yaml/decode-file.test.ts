// Goal: a file in another encoding is read, or rejected with the cause. Method: one text in several
// encodings.
import { expect, test } from 'vitest'
import { parseServerConfig } from '../../../src/config/parse-config.js'
import { decodeConfigText } from '../../../src/config/yaml/decode-file.js'
import { configOf, errorOf } from '../given.js'

const TEXT = 'data-dir: d\r\nname: Zürich\r\n'
const little = Buffer.from(TEXT, 'utf16le')
const big = Buffer.from(little).swap16()
const given = (bytes: Uint8Array) => parseServerConfig(['--config-file=c.yml'], {}, () => bytes)

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a BOM', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16 as PowerShell writes it', Buffer.concat([Buffer.from([0xff, 0xfe]), little])],
  ['big-endian UTF-16', Buffer.concat([Buffer.from([0xfe, 0xff]), big])],
  ['UTF-16 without a BOM', little],
  ['big-endian UTF-16 without a BOM', big],
])('%s is read', (_encoding, bytes) => {
  expect(configOf(given(bytes)).name).toBe('Zürich')
})

test('Latin-1 is rejected with the line, the byte and a hint', () => {
  expect(errorOf(given(Buffer.from(TEXT, 'latin1')))).toBe(
    'error converting YAML to JSON: yaml: line 2: byte 0xfc is not UTF-8; the file has another ' +
      'encoding, such as Latin-1. Save it as UTF-8',
  )
})

test('an empty file decodes to an empty string', () => {
  expect(decodeConfigText(Buffer.alloc(0))).toEqual({ kind: 'value', value: '' })
})

test('a file with megabytes of unknown keys is parsed', () => {
  const lines = Array.from({ length: 60_000 }, (_, at) => `key-${at}: [value,\n  "of ${at}"]`)
  const long = ['notes: |', ...Array(40_000).fill('  name: x [ "and so on" }'), ...lines]
  const text = ['snapshot-count: 7', ...long, 'name: last', '# the end'].join('\n')
  expect(configOf(given(Buffer.from(text)))).toMatchObject({ name: 'last', snapshotCount: 7 })
})
