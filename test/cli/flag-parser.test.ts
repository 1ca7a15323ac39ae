// Goal: one parser has the syntax and error texts of both Go's `flag` and `pflag`. Method: the same
// command lines in both dialects, and random values in every supported notation.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  type Dialect,
  GO_FLAG,
  PFLAG,
  readFlagWords,
  UsageError,
} from '../../src/cli/flag-parser.js'

const FLAGS = [
  { name: 'prefix', letter: 'p', isSwitch: true },
  { name: 'write-out', letter: 'w', isSwitch: false },
]

/**
 * Returns the flags that were set and then the arguments, or the error text. The value `bad` is
 * rejected.
 */
function read(dialect: Dialect, words: readonly string[]): readonly string[] | string {
  const set: string[] = []
  try {
    const { args } = readFlagWords(
      dialect,
      {
        find: (name, as) => FLAGS.find((flag) => flag[as] === name),
        isSwitch: ({ isSwitch }) => isSwitch,
        set({ name }, text) {
          set.push(`${name}:${text}`)
          return text === 'bad' ? 'no' : undefined
        },
      },
      words,
    )
    return [...set, ...args]
  } catch (error) {
    if (error instanceof UsageError) return error.message
    throw error
  }
}

test.each([
  ['--prefix true', ['prefix:true', 'true']],
  ['--prefix=1', ['prefix:1']],
  ['--write-out= -', ['write-out:', '-']],
  ['--write-out -- a', ['write-out:--', 'a']],
  ['-- --prefix --', ['--prefix', '--']],
  ['---', 'bad flag syntax: ---'],
  ['--=a', 'bad flag syntax: --=a'],
])('both dialects read %s', (line, expected) => {
  for (const dialect of [GO_FLAG, PFLAG]) expect(read(dialect, line.split(' '))).toEqual(expected)
})

test.each([
  ['a --prefix', ['a', '--prefix'], ['prefix:true', 'a']],
  ['-prefix', ['prefix:true'], "unknown shorthand flag: 'r' in -refix"],
  ['-pwjson', 'flag provided but not defined: -pwjson', ['prefix:true', 'write-out:json']],
  ['-w=', 'flag provided but not defined: -w', ['write-out:=']],
  ['-1', 'flag provided but not defined: -1', "unknown shorthand flag: '1' in -1"],
  ['--__proto__', 'flag provided but not defined: -__proto__', 'unknown flag: --__proto__'],
  ['--write-out', 'flag needs an argument: -write-out', 'flag needs an argument: --write-out'],
  ['-pw', 'flag provided but not defined: -pw', "flag needs an argument: 'w' in -w"],
  [
    '--prefix=bad --other',
    'invalid boolean value "bad" for -prefix: no',
    'invalid argument "bad" for "-p, --prefix" flag: no',
  ],
  [
    '--write-out bad',
    'invalid value "bad" for flag -write-out: no',
    'invalid argument "bad" for "-w, --write-out" flag: no',
  ],
])('the dialects differ at %s', (line, inGoFlag, inPflag) => {
  expect(read(GO_FLAG, line.split(' '))).toEqual(inGoFlag)
  expect(read(PFLAG, line.split(' '))).toEqual(inPflag)
})

test('a value is parsed unchanged in every notation', () => {
  const piece = fc.constantFrom('-', '=', '"', "'", '\n', ' ', '1', 'p', 'true', '__proto__', '😀')
  fc.assert(
    fc.property(fc.string({ unit: piece, maxLength: 4 }), (text) => {
      const expected = [`write-out:${text}`]
      const long = [['--write-out', text], [`--write-out=${text}`]]
      for (const words of [...long, ['-write-out', text], [`-write-out=${text}`]]) {
        expect(read(GO_FLAG, words)).toEqual(expected)
      }
      const joined = /^[^=]/.test(text) ? [[`-w${text}`], [`-w=${text}`]] : []
      for (const words of [...long, ['-w', text], ...joined]) {
        expect(read(PFLAG, words)).toEqual(expected)
      }
    }),
  )
})
