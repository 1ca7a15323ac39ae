// Goal: a command tree parses arguments as etcd's tools do. Method: compare with the output of
// etcdctl and etcdutl for their own commands.
import { expect, test } from 'vitest'
import { pathOf } from '../../src/cli/command.js'
import { editDistance } from '../../src/cli/edit-distance.js'
import { parseCommandLine, usageErrorText, withHelp } from '../../src/cli/parse.js'
import { usageText } from '../../src/cli/usage.js'

const tool = withHelp<string>({
  use: 'tool',
  short: 'A tool.',
  allowsPrefixMatch: true,
  sharedFlags: [
    {
      name: 'write-out',
      letter: 'w',
      type: 'string',
      default: 'simple',
      help: 'the output format',
    },
  ],
  commands: [
    {
      use: 'get <key>',
      short: 'gets',
      run: 'get',
      flags: [{ name: 'prefix', type: 'bool', default: 'false', help: 'all that begin so' }],
    },
    { use: 'put', short: 'puts', run: 'put' },
    {
      use: 'defrag',
      short: 'defragments',
      run: 'defrag',
      flags: [
        {
          name: 'data-dir',
          type: 'string',
          default: '',
          help: 'Required. The directory.',
          isRequired: true,
        },
        { name: 'wait', type: 'duration', default: '5s', help: 'how `long`' },
        {
          name: 'old',
          type: 'bool',
          default: 'false',
          help: 'is old',
          deprecated: 'it does nothing',
        },
      ],
    },
    {
      use: 'member <subcommand>',
      short: 'of members',
      commands: [
        { use: 'add', short: 'adds', run: 'add' },
        { use: 'list', short: 'lists', run: 'list', aliases: ['ls'] },
      ],
    },
  ],
})

const ask = (line: string) => parseCommandLine(tool, line === '' ? [] : line.split(' '))

test.each([
  ['get a', 'tool get', ['a']],
  ['ge --prefix a b', 'tool get', ['a', 'b']],
  ['--write-out json get a', 'tool get', ['a']],
  ['-w json get -wjson a', 'tool get', ['a']],
  ['-w=json get -- --prefix -x', 'tool get', ['--prefix', '-x']],
  ['m l', 'tool member list', []],
  ['member ls get', 'tool member list', ['get']],
  ['put get -', 'tool put', ['get', '-']],
])('%s runs', (line, path, args) => {
  const asked = ask(line)
  if (asked.kind !== 'run') throw new Error(asked.kind)
  expect([pathOf(asked.commandPath), asked.read.args]).toEqual([path, args])
})

test('counts the arguments before --', () => {
  const asked = ask('get a -- b c')
  expect(asked).toMatchObject({ read: { args: ['a', 'b', 'c'], argsBeforeDashes: 1 } })
})

test.each([
  ['', 'tool'],
  ['-- get', 'tool'],
  ['help', 'tool'],
  ['help m l', 'tool member list'],
  ['member', 'tool member'],
  ['member bogus', 'tool member'],
  ['get a -h', 'tool get'],
])('%j asks for help', (line, path) => {
  const asked = ask(line)
  expect([asked.kind, pathOf(asked.commandPath)]).toEqual(['help', path])
})

test.each([
  ['get --foo', 'Error: unknown flag: --foo\n'],
  ['get -w', "Error: flag needs an argument: 'w' in -w\n"],
  ['defrag', 'Error: required flag(s) "data-dir" not set\n'],
  ['bogus', `Error: unknown command "bogus" for "tool"\nRun 'tool --help' for usage.\n`],
  [
    'gt',
    'Error: unknown command "gt" for "tool"\n\nDid you mean this?\n\tget\n\tput\n\n' +
      "Run 'tool --help' for usage.\n",
  ],
])('%s is a usage error', (line, text) => {
  const asked = ask(line)
  if (asked.kind !== 'mistake' && asked.kind !== 'unknown-command') throw new Error(asked.kind)
  expect(usageErrorText(asked)).toBe(text)
})

test('help for an unknown topic names the topic', () => {
  expect(ask('help bogus x')).toMatchObject({ kind: 'unknown-topic', topic: ['bogus', 'x'] })
})

test('a deprecated flag works, with a warning', () => {
  expect(ask('defrag --data-dir=x --old')).toMatchObject({
    read: { warnings: 'Flag --old has been deprecated, it does nothing\n' },
  })
})

test('prints the usage of a command and of the program', () => {
  expect(usageText(ask('defrag -h').commandPath)).toBe(`Usage:
  tool defrag [flags]

Flags:
      --data-dir string   Required. The directory.
  -h, --help              help for defrag
      --wait long         how long (default 5s)

Global Flags:
  -w, --write-out string   the output format (default "simple")
`)
  expect(usageText(ask('').commandPath)).toBe(`Usage:
  tool [command]

Available Commands:
  defrag      defragments
  get         gets
  help        Help about any command
  member      of members
  put         puts

Flags:
  -h, --help               help for tool
  -w, --write-out string   the output format (default "simple")

Use "tool [command] --help" for more information about a command.
`)
})

test.each([
  ['get', 'get', 0],
  ['gt', 'get', 1],
  ['', 'abc', 3],
  ['elect', 'e', 4],
])('the edit distance from %j to %j', (from, to, distance) => {
  expect(editDistance(from, to)).toBe(distance)
})

test.each([
  ['--help get', 'tool'],
  ['--help x get', 'tool get'],
  ['-h x get', 'tool get'],
  ['get --help', 'tool get'],
])('%s shows help for %s, because every flag before the command consumes an argument', (line, path) => {
  const asked = parseCommandLine(tool, line.split(' '))
  expect(asked.kind).toBe('help')
  if (asked.kind === 'help') expect(pathOf(asked.commandPath)).toBe(path)
})
