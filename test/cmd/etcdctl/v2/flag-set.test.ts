// Goal: arguments are parsed as by Go's flag package. Method: compare with Debian's etcdctl;
// test/suites/interop/v2/etcdctl.test.ts compares whole sessions.
import { expect, test } from 'vitest'
import { numberFlag, switchFlag, textsFlag } from '../../../../src/cli/flag.js'
import { flagsFirst, readFlags } from '../../../../src/cmd/etcdctl/v2/flag-set.js'

const flags = [
  switchFlag('sort', ''),
  switchFlag('recursive, r', ''),
  numberFlag('ttl', ''),
  textsFlag('roles', ''),
]
const read = (line: string) => readFlags(flags, flagsFirst(flags, line.split(' ')))

test.each([
  ['/a --sort', ['/a']],
  ['/a --sort /b', ['/b', '/a']],
  ['-r=true /a', ['/a']],
  ['/a -5', ['/a', '-5']],
  ['-- -a -r', ['-a', '-r']],
  ['/a --ttl -5 /b', ['/a', '/b']],
] as const)('%s', (line, args) => {
  expect(read(line).args).toEqual(args)
})

test('parses values, lists and numbers with a base prefix', () => {
  const { values } = read('--roles a -roles=b,c --ttl 0x10 -r')
  expect(values.list('roles')).toEqual(['a', 'b,c'])
  expect([values.number('ttl'), values.isOn('recursive'), values.isOn('sort')]).toEqual([
    ...[16, true, false],
  ])
})

test.each([
  ['--nonsense', 'flag provided but not defined: -nonsense'],
  ['---sort', 'bad flag syntax: ---sort'],
  ['--ttl', 'flag needs an argument: -ttl'],
  ['--ttl x', 'invalid value "x" for flag -ttl: parse error'],
  ['--sort=x', 'invalid boolean value "x" for -sort: parse error'],
  ['-r --recursive', 'Cannot use two forms of the same flag: r recursive'],
])('%s: %s', (line, message) => {
  expect(() => read(line)).toThrow(message)
})
