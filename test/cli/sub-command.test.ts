// Goal: subcommands parse arguments and report errors as etcd's do. Method: compare with the output
// of etcd 3.4.23; an interop test repeats this with the real program.
import { describe, expect, test } from 'vitest'
import type { Command } from '../../src/cli/command.js'
import {
  durationFlag,
  listFlag,
  numberFlag,
  switchFlag,
  textFlag,
  uint32Flag,
} from '../../src/cli/flag.js'
import { parseSubCommand } from '../../src/cli/sub-command.js'

const group: Command<true> = {
  use: 'tool',
  short: 'tool related command',
  commands: [
    {
      use: 'start',
      short: 'start the tool',
      run: true,
      flags: [
        textFlag('text', 'a text', 'a b'),
        textFlag('none', 'no text'),
        switchFlag('on', 'a switch'),
        listFlag('list', 'a list', 'x:1'),
        durationFlag('wait', 'a time', '1m0s'),
        numberFlag('count', 'a count'),
        uint32Flag('big', 'a big one', 4_294_967_295),
      ],
    },
  ],
}

const START = `Usage:
  etcd tool start [flags]

Flags:
      --big uint32      a big one (default 4294967295)
      --count int       a count
  -h, --help            help for start
      --list strings    a list (default [x:1])
      --none string     no text
      --on              a switch
      --text string     a text (default "a b")
      --wait duration   a time (default 1m0s)
`
const TOOL = `Usage:
  etcd tool [command]

Available Commands:
  start       start the tool

Flags:
  -h, --help   help for tool

Use "etcd tool [command] --help" for more information about a command.
`

function run(...words: readonly string[]) {
  const outcome = parseSubCommand(group, ['start', ...words])
  if (outcome.kind !== 'run') throw new Error(outcome.stderr)
  return outcome.values
}

describe('values', () => {
  test('are the defaults where nothing is given', () => {
    const values = run()
    expect(values.text('text')).toBe('a b')
    expect(values.isOn('on')).toBe(false)
    expect(values.list('list')).toEqual(['x:1'])
    expect(values.number('wait')).toBe(60_000)
    expect(values.number('big')).toBe(4_294_967_295)
  })

  test('follow a space or an equals sign, and a boolean flag consumes no argument', () => {
    const values = run(
      '--text',
      'one',
      '--none=--x',
      '--on',
      'word',
      '--wait=1.5s',
      '--count',
      '-3',
    )
    expect(values.text('text')).toBe('one')
    expect(values.text('none')).toBe('--x')
    expect(values.isOn('on')).toBe(true)
    expect(values.number('wait')).toBe(1500)
    expect(values.number('count')).toBe(-3)
    expect(run('--on=false').isOn('on')).toBe(false)
  })

  test('of repeated list flags accumulate, and replace the default', () => {
    expect(run('--list', 'a,b', '--list=c').list('list')).toEqual(['a', 'b', 'c'])
    expect(run('--list', '').list('list')).toEqual([])
  })

  test('are not parsed after --', () => {
    expect(run('--', '--text', 'x').text('text')).toBe('a b')
  })
})

test.each([
  [['--foo'], 'unknown flag: --foo'],
  [['--foo=1'], 'unknown flag: --foo'],
  [['-x'], "unknown shorthand flag: 'x' in -x"],
  [['-text=1'], "unknown shorthand flag: 't' in -text=1"],
  [['-hx'], "unknown shorthand flag: 'x' in -x"],
  [['---x'], 'bad flag syntax: ---x'],
  [['--=x'], 'bad flag syntax: --=x'],
  [['--text'], 'flag needs an argument: --text'],
  [['--wait=x'], 'invalid argument "x" for "--wait" flag: time: invalid duration "x"'],
  [
    ['--count', 'x'],
    'invalid argument "x" for "--count" flag: strconv.ParseInt: parsing "x": invalid syntax',
  ],
  [
    ['--big=4294967296'],
    'invalid argument "4294967296" for "--big" flag: ' +
      'strconv.ParseUint: parsing "4294967296": value out of range',
  ],
  [
    ['--on=maybe'],
    'invalid argument "maybe" for "--on" flag: strconv.ParseBool: parsing "maybe": invalid syntax',
  ],
])('%j is rejected', (words, text) => {
  expect(parseSubCommand(group, ['start', ...words])).toEqual({
    kind: 'print',
    stdout: '',
    stderr: `Error: ${text}\n${START}\n${text}`,
    exitCode: 1,
  })
})

test.each([
  [['start', '--help'], `start the tool\n\n${START}`],
  [['start', '-h', '--text=x'], `start the tool\n\n${START}`],
  [[], `tool related command\n\n${TOOL}`],
  [['other'], `tool related command\n\n${TOOL}`],
  [['-h'], `tool related command\n\n${TOOL}`],
])('%j prints help', (words, stdout) => {
  expect(parseSubCommand(group, words)).toEqual({ kind: 'print', stdout, stderr: '', exitCode: 0 })
})

const before: readonly (readonly [readonly string[], string | undefined])[] = [
  [['--text=x', 'start'], 'x'],
  [['--text', 'x', 'start'], 'x'],
  [['--text', 'x', 'start', '--text=y'], 'y'],
  [['--list=a', '--on=true', 'start', '--text', 'start'], 'start'],
  // Before the command is known, etcd's library lets even a boolean flag consume the next argument,
  // unless that is the last one.
  [['--text', 'start'], undefined],
  [['--on', 'start', '--text=x'], undefined],
  [['--on', 'x', 'start', '--text=x'], 'x'],
  [['--', 'start'], undefined],
  [['other', 'start'], undefined],
]
test.each(before)('flags may precede the command: %j', (words, text) => {
  const outcome = parseSubCommand(group, words)
  expect(outcome.kind === 'run' ? outcome.values.text('text') : undefined).toBe(text)
})

test('an invalid flag before the command is reported with the usage of the group', () => {
  expect(parseSubCommand(group, ['--foo'])).toMatchObject({
    stderr: `Error: unknown flag: --foo\n${TOOL}\nunknown flag: --foo`,
    exitCode: 1,
  })
})
