// Goal: list flags are parsed as by Go's pflag. Method: compare with the results of etcdctl 3.5.
import { expect, test } from 'vitest'
import { parseCsvList } from '../../src/cli/csv-list.js'

test.each([
  ['', []],
  ['a', ['a']],
  ['a,b', ['a', 'b']],
  ['a,', ['a', '']],
  [',a', ['', 'a']],
  ['"a"', ['a']],
  ['"a","b"', ['a', 'b']],
  ['"a", "b" ,c', ['a', 'b', 'c']],
  ['"a,b",c', ['a,b', 'c']],
  ['"a ""b""",', ['a "b"', '']],
  ['a, b', ['a', ' b']],
  ['a,b\nc', ['a', 'b']],
  ['\na', ['a']],
])('%j', (text, items) => {
  expect(parseCsvList(text)).toEqual({ kind: 'value', value: items })
})

test.each([
  ['a"b', 'parse error on line 1, column 2: bare " in non-quoted field'],
  ['x,a"b', 'parse error on line 1, column 4: bare " in non-quoted field'],
  ['"a', 'parse error on line 1, column 3: extraneous or missing " in quoted-field'],
  ['"a"b', 'parse error on line 1, column 3: extraneous or missing " in quoted-field'],
])('%j is rejected', (text, reason) => {
  expect(parseCsvList(text)).toEqual({ kind: 'refused', reason })
})
