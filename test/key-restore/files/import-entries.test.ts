// Goal: an import file is read correctly however it was saved, or rejected with the line of the
// error. Method: files as people, editors and spreadsheets save them.
import { describe, expect, test } from 'vitest'
import { fromText } from '../../../src/base/bytes/byte-string.js'
import { decodeTextFile } from '../../../src/key-restore/files/file-text.js'
import { movedEntries, readImport } from '../../../src/key-restore/files/import-entries.js'
import type { JsonEncoding } from '../../../src/key-restore/files/import-json.js'

const entriesOf = (file: string | Uint8Array, encoding: JsonEncoding = 'file') => {
  const text = decodeTextFile(Uint8Array.from(Buffer.from(file)))
  const { entries } = readImport(text, encoding)
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]))
}
const TABLE = 'key,value\r\napp/a,one\r\napp/ü,"two\nlines, ""quoted"""\r\n'
const READ = { 'app/a': 'one', [fromText('app/ü')]: 'two\nlines, "quoted"' }
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le')

describe('a CSV file', () => {
  test.each<[string, string | Uint8Array]>([
    ['as the console writes it', TABLE],
    ['with a byte order mark', `\ufeff${TABLE}`],
    ['in UTF-16', utf16(`\ufeff${TABLE}`)],
    ['in UTF-16 without a byte order mark', utf16(TABLE)],
    ['in big-endian UTF-16', utf16(`\ufeff${TABLE}`).swap16()],
    ['with Unix line breaks', TABLE.replaceAll('\r\n', '\n')],
    ['with mixed line breaks', 'key,value\r\napp/a,one\napp/ü,"two\nlines, ""quoted"""\r\n'],
    ['with CR line breaks', 'key,value\rapp/a,one\rapp/ü,"two\nlines, ""quoted"""\r'],
    ['without its last line break', TABLE.trimEnd()],
    ['with empty lines at its end', `${TABLE}\r\n,\r\n  \r\n`],
    ['with semicolons', 'key;value\napp/a;one\napp/ü;"two\nlines, ""quoted"""\n'],
    ['with tabs', 'key\tvalue\napp/a\tone\napp/ü\t"two\nlines, ""quoted"""\n'],
    [
      'that names its separator',
      'sep=;\r\nkey;value\r\napp/a;one\r\napp/ü;"two\nlines, ""quoted"""',
    ],
    [
      'with a quoted header and semicolons',
      '"key";"value"\r\n"app/a";"one"\r\n"app/ü";"two\nlines, ""quoted"""',
    ],
    [
      'with a space after each comma',
      'key, value\napp/a,   one\napp/ü, "two\nlines, ""quoted"""\n',
    ],
    [
      'with quotes and spaces',
      '\n"key"; "value"\n"app/a"; "one"\n"app/ü"; "two\nlines, ""quoted"""',
    ],
    ['with other columns', 'Value, Key \none,app/a\n"two\nlines, ""quoted""",app/ü\n'],
    ['with all cells quoted', '"key","value"\n"app/a","one"\n"app/ü","two\nlines, ""quoted"""'],
  ])('%s', (_form, file) => {
    expect(entriesOf(file)).toEqual(READ)
  })

  test('decodes base64 values where marked, and removes formula escapes', () => {
    const file = "key,value,encoding,lease\na\\xff,/wA=,base64,\n'=1,'=2,text,7\nb,/wA=,,\n"
    expect(entriesOf(file)).toEqual({ 'a\xff': '\xff\0', '=1': '=2', b: '/wA=' })
  })

  test('keeps the line breaks of a value, whatever ends its rows', () => {
    // As version 1.2.0 exported these values.
    const file = 'key,value,encoding\r\nn,"\0\0\r\n",text\r\nini,"[s]\r\nname=Zoë\r\n",text\r\n'
    expect(entriesOf(file)).toEqual({ n: '\0\0\r\n', ini: fromText('[s]\r\nname=Zoë\r\n') })
    expect(readImport(file, 'file').notes).toEqual([
      'In 2 rows, the value has Windows line breaks (\\r\\n), which are kept.',
    ])
  })

  test('may have a separator, a space and a quote inside a quoted cell', () => {
    expect(entriesOf('key,value\n" """,", """\n')).toEqual({ ' "': ', "' })
  })

  test('may begin and end like JSON with a comment', () => {
    expect(entriesOf('#,key,value\n1,a,[]\n')).toEqual({ a: '[]' })
  })

  test.each<[string | Uint8Array, string]>([
    [
      Buffer.from('key,value\na,1\nb,caf\u00e9,\n', 'latin1'),
      'Line 3 is not UTF-8. In Windows-1252 it has “é” there',
    ],
    [
      Buffer.concat([Buffer.from('key,value\nü,'), Buffer.from([0xfc])]),
      'Line 2 is not UTF-8. In Windows-1252 it has “ü”',
    ],
    [
      Buffer.concat([Buffer.from('key,value\n\ufffd,😀\n'), Buffer.from('naïve,1', 'latin1')]),
      'Line 3 is not UTF-8. In Windows-1252 it has “ï”',
    ],
    ['name,value\na,1\n', 'Line 1 has no column “key”'],
    ['All keys of staging\nkey,value\na,1\n', 'Line 1 has no column “key”'],
    ['// Staging\n// only\n{"a": "1"}', 'Line 1 is a comment, which JSON does not allow.'],
    ['\n/* Staging\n */ [{"key": "a"}]', 'Line 2 is a comment'],
    ['# Staging\r\n{"a": "1"}', 'Line 1 is a comment'],
    ['# Staging\nkey,value\na,1\n', 'Line 1 has no column “key”'],
    ['key,name\na,1\n', 'no column “value”'],
    ['key,value\na,1\n\nb,Hello, world\n', 'Line 4 has more cells'],
    ['key,value\nb,{"x":1,"y":2}\n', 'Line 2 has text after a closing quote'],
    ['key,value\na, "1"\n', 'Line 2 has a space between “,” and a quote'],
    ['key,value\na\n', 'Line 2 has no value'],
    ['key,value\n,1\n', 'Line 2 has no key'],
    ['key,value\na,"1\n2\n\nb,3\n', 'The quote that opens in line 2 is never closed'],
    ['key,value\n"a" b,1\n', 'Line 2 has text after a closing quote'],
    ['key,value,encoding\na,*,base64\n', 'Line 2 is not base64'],
    ['key,value,encoding\na,ff,hex\n', 'Line 2 has the encoding “hex”'],
    [
      'key,value\na,1\n"x\ny",2\na,3\n',
      'Line 5 has the key a again, with a different value than Line 2',
    ],
    ['\ufeff \r\n', 'The file is empty'],
  ])('is rejected with the line number: %j', (file, message) => {
    expect(() => entriesOf(file)).toThrow(message)
  })
})

describe('a JSON file', () => {
  test('from etcdctl is base64, and any other is text by default', () => {
    const etcdctl =
      '{"header":{"revision":9},"kvs":[{"key":"YQ==","value":"Yg=="},{"key":"Yw=="}]}\n'
    expect(entriesOf(etcdctl)).toEqual({ a: 'b', c: '' })
    expect(entriesOf('{"a":"Yg==","ü":""}')).toEqual({ a: 'Yg==', [fromText('ü')]: '' })
    expect(entriesOf('[{"key":"YQ==","value":"Yg=="}]')).toEqual({ 'YQ==': 'Yg==' })
    expect(entriesOf('[{"key":"YQ==","value":"Yg=="}]', 'base64')).toEqual({ a: 'b' })
    expect(entriesOf('{"kvs":[{"key":"a","value":"b"}]}', 'text')).toEqual({ a: 'b' })
  })

  test.each([
    ['{\n"a": "1",\n"b": x\n}', 'Line 3 is not valid JSON'],
    ['{\n"a": "1",\n', 'Line 2 is not valid JSON'],
    ['{\n"a": [1, {}, [], true],\n\n}\n', 'Line 4 is not valid JSON'],
    ['{"a":\n"b\nc"}', 'Line 2 is not valid JSON'],
    ['{"port": null}', 'Key 1 of the file, port, has no value'],
    ['[{"value":"1"}]', 'Key 1 of the file has no key'],
    ['["a"]', 'Key 1 of the file'],
    ['{"kvs":[{"key":"YQ=="}]}', '--keys-only'],
    ['{"kvs":[{"key":"a b","value":"*"}]}', 'Key 1 of the file is not base64'],
  ])('is rejected with the position: %s', (file, message) => {
    expect(() => entriesOf(file)).toThrow(message)
  })
})

test.each<[string, Record<string, string>, string]>([
  ['key, value\na, b c\n"d, e", " f"', { a: 'b c', 'd, e': ' f' }, 'spaces were ignored'],
  ['key,value\na, b\n', { a: ' b' }, 'starts with a space, which is kept'],
  ['key,value,lease\na,b,7f\nc,d,\n', { a: 'b', c: 'd' }, '1 key had a lease'],
  ['{"kvs":[{"key":"YQ==","value":"Yg==","lease":7}]}', { a: 'b' }, '1 key had a lease'],
  [
    '{"a": 1.10, "b:,": 9223372036854775807, "c": true}',
    { a: '1.10', 'b:,': '9223372036854775807', c: 'true' },
    'exactly as written (3 values)',
  ],
  ['[{"value": -1e3, "key": "a"}]', { a: '-1e3' }, 'exactly as written'],
  ['{"a": {"b": [1, "}"]}, "c": []}', { a: '{"b": [1, "}"]}', c: '[]' }, 'not split into keys'],
  ['[{"key":"abcd","flags":0,"value":"Yg=="}]', { abcd: 'b' }, 'Consul export'],
  ['[{"Key":"a/","Flags":42,"Value":null}]', { 'a/': '' }, '1 key had Consul flags'],
])('the import of %j reports its assumptions', (file, entries, note) => {
  expect(entriesOf(file)).toEqual(entries)
  expect(readImport(file, 'file').notes).toContainEqual(expect.stringContaining(note))
})

test('an empty result of etcdctl has no keys', () => {
  expect(entriesOf('{"header":{"cluster_id":1,"revision":9}}')).toEqual({})
})

test('keys under a prefix can be imported under another', () => {
  const entries = ['a/1', 'a/2', 'b/1'].map((key) => ({ key, value: key }))
  const moved = movedEntries(entries, { prefix: 'a/', target: 'new/a/' })
  expect(moved.map(({ key }) => key)).toEqual(['new/a/1', 'new/a/2'])
})
