// Goal: tables and columns are rendered as by etcd's libraries. Method: compare with their output
// for the same cells.
import { expect, test } from 'vitest'
import { tableText } from '../../../src/cli/table.js'
import { goUnquote, wordsOfLine } from '../../../src/cmd/etcdctl/arguments/go-unquote.js'

test('a table has centred headers and right-aligned cells', () => {
  const rows = [
    ['127.0.0.1:1', 'true'],
    ['h:2', 'false'],
  ]
  expect(tableText({ header: ['endpoint', 'is_leader'], rows })).toBe(`\
┌─────────────┬───────────┐
│  ENDPOINT   │ IS LEADER │
├─────────────┼───────────┤
│ 127.0.0.1:1 │      true │
│         h:2 │     false │
└─────────────┴───────────┘
`)
  expect(tableText({ header: ['a'], rows: [] })).toBe('┌───┐\n│ A │\n└───┘\n')
})

test.each([
  ['"a\\n\\x41\\u00e9\\""', 'a\nAé"'],
  ['`raw\\n`', 'raw\\n'],
  ['"\\xff"', '\udcff'],
  ['"open', undefined],
  ['"bad\\q"', undefined],
])('%s is unquoted', (literal, text) => {
  expect(goUnquote(literal)).toBe(text)
})

test('a line is split into words, with quoting', () => {
  expect(wordsOfLine(`put "a b" 'c d' e --lease=1`)).toEqual([
    'put',
    'a b',
    'c d',
    'e',
    '--lease=1',
  ])
})
