// Goal: typed YAML values stay text, a bad file is rejected with its line, and the fast parser agrees
// with the `yaml` package. Method: files as people write them, and random ones.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import * as yaml from 'yaml'
import { readImport } from '../../../src/key-restore/files/import-entries.js'
import { readYamlImport } from '../../../src/key-restore/files/import-yaml.js'

const entriesOf = (text: string) =>
  Object.fromEntries(
    readImport(text, 'file', () => yaml).entries.map((one) => [one.key, one.value]),
  )

const TYPED = ['no', 'null', '~', '010', '1.10', '1e3', '0x1F', '-1', '12:30', '2026-01-01', 'a, b']

test.each(TYPED)('%s stays text, as a key and as a value', (text) => {
  expect(entriesOf(`${text}: ${text}`)).toEqual({ [text]: text })
  expect(entriesOf(`${text}:   ${text} # why`)).toEqual({ [text]: text })
})

test.each([
  ['---\n# About a, b\n\na: 1\n...\n', { a: '1' }],
  ['  a: !!str 1\r\n  b: >-\r\n    x\r\n    y', { a: '1', b: 'x y' }],
  ['a: |\r  x\r  y', { a: 'x\ny\n' }],
  ['a: !!binary |\n  /w\n  A=\nb: "\\x41\\e"\nc: ""', { a: '\xff\0', b: 'A\x1b', c: '' }],
  ['# Start of etcd export\na: 1\n# End of etcd export\nb: 2\n', { a: '1', b: '2' }],
  ['#,key,value\n1,a,b: c\n', { a: 'b: c' }],
])('reads %j', (text, entries) => {
  expect(entriesOf(text)).toEqual(entries)
})

test.each([
  ['a: 1\nb:\n  c: 2\n', 'Line 2 has a nested mapping'],
  ['a: 1\nb: [1, 2]\n', 'Line 2 has a nested mapping, a list'],
  ['a: 1\nb: *.example.com\n', 'Line 2 has a nested mapping, a list, an anchor or an alias'],
  ['a: &pass word\n', 'Line 1 has a nested mapping, a list, an anchor'],
  ['a: 1\nb: !important x\n', 'Line 2 has a tag'],
  ['a: 1\n\ncolor: #ff0000\n', 'Line 3 lacks a key or a value'],
  ['a: 1\nb: "x\n', 'Line 2 is not valid YAML'],
  ['a: 1\nb: c: d\n', 'Line 2 is not valid YAML'],
  ['a: 1\n<<<<<<< HEAD\nb: 2\n', 'Line 2 is not valid YAML'],
  ['a: 1\n---\nb: 2\n', 'Line 2 starts a second document'],
  ['a: 1\nb: !!binary A\n', 'Line 2 is not base64'],
  ['# Keys\na=1\n', 'Line 2 does not have the form “KEY: VALUE”'],
  ['a: 1\nb: |\n  x\n"a": 2\n', 'Line 4 has the key a again, with a different value than Line 1'],
  ['# Start of etcd export\na: 1\n', 'Line 2 is the last one'],
  ['{\n "a": "1",\n "b": null\n}', 'Line 3, b, has no value'],
  ['{\n"kvs": [\n{"key": "YQ==", "value": ""},\n{"key": "*"}]}', 'Line 4 is not base64'],
])('rejects %j', (text, message) => {
  expect(() => entriesOf(text)).toThrow(message)
})

test('the package reads the same from each file that the fast parser accepts', () => {
  const scalar = fc
    .array(fc.constantFrom(...'aa1/ :#-,[{"\'\\\t', '\\n', "''"), { minLength: 1, maxLength: 4 })
    .map((parts) => parts.join(''))
  const styled = fc.oneof(
    scalar.map((text) => `a${text}`),
    scalar.map((text) => `"${text}"`),
    scalar.map((text) => `'${text}'`),
  )
  const lines = fc.array(
    fc.tuple(fc.constantFrom('\n  ', '\n\n  ', '\n   ', '\n#', '\n'), scalar),
    {
      maxLength: 3,
    },
  )
  const block = fc.tuple(fc.constantFrom('|', '|-'), lines).map((parts) => parts.flat(2).join(''))
  const read = (text: string, loadYaml: () => typeof yaml) =>
    readYamlImport(text, loadYaml).map(({ key, value }) => [key, value])
  fc.assert(
    fc.property(styled, fc.oneof(styled, block), (key, value) => {
      const text = `${key}: ${value}\n`
      const fast = read(text, () => fc.pre(false) as never)
      expect(read(`${text}...\n`, () => yaml)).toEqual(fast)
    }),
    { numRuns: 400 },
  )
})
