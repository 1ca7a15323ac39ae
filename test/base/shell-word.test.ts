// Goal: a key or name is printed without control characters, and a shell reads back its exact bytes.
// Method: hostile strings through the escaping functions and through bash.
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { bytesFromText } from '../../src/base/bytes/byte-text.js'
import { positional, shellCommand } from '../../src/base/format/shell-word.js'
import { visibleJson, visibleText } from '../../src/base/format/visible-text.js'
import { unixTest } from '../support/systems.js'

const TEXTS = [
  ...[
    '',
    'plain/key',
    'a b',
    "it's",
    '$(echo x)',
    '`echo x`',
    '*',
    '~',
    '{a,b}',
    '#',
    '\\n',
    'ключ',
  ],
  ...["\x1b[8m'\\", '\n1', '\x7f', '\u009b2J', '\u202eabc', '\udcffa', '\u{e0001}'],
]

unixTest('bash reads each quoted word back', () => {
  const line = shellCommand(TEXTS)
  expect(visibleText(line)).toBe(line)
  const output = execFileSync('bash', ['--norc', '-c', `printf '%s\\0' ${line}`])
  expect(output).toEqual(Buffer.from(bytesFromText(`${TEXTS.join('\0')}\0`)))
})

unixTest('a shell without the dollar form still reads one word', () => {
  const line = shellCommand(["\x1b'; echo injected; '"])
  expect(execFileSync('sh', ['-c', `set -- ${line}; echo $#`], { encoding: 'utf8' })).toBe('1\n')
})

test('invisible characters are escaped, and others stay', () => {
  expect(visibleText('ключ \x1b\n\x7f\u009b\u202e\udcff')).toBe(
    'ключ \\x1b\\n\\x7f\\u009b\\u202e\\xff',
  )
})

test('JSON keeps its value', () => {
  const json = visibleJson(TEXTS)
  expect(visibleText(json)).toBe(json)
  expect(JSON.parse(json)).toEqual(TEXTS)
})

test('an argument that looks like a flag comes after --', () => {
  expect([positional('a'), positional('-a')]).toEqual([['a'], ['--', '-a']])
})
