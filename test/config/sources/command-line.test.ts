// Goal: the command line is parsed exactly as by Go's flag package and etcd. Method: tables of
// command lines with the texts and exit codes of etcd 3.4.23.
import { describe, expect, test } from 'vitest'
import { PROJECT_VERSION, SERVER_VERSION } from '../../../src/base/version.js'
import { findCommand } from '../../../src/cmd/etcd/sub-commands.js'
import { configOf, errorOf, exitCodeOf, given, stderrOf } from '../given.js'
import { expectGolden } from '../golden.js'

const refusedWithUsage: readonly (readonly [readonly string[], string])[] = [
  [['--foo'], 'flag provided but not defined: -foo'],
  [['-foo=1'], 'flag provided but not defined: -foo'],
  [['--version', '--foo'], 'flag provided but not defined: -foo'],
  [['--force=1', '--vv', '--foo'], 'flag provided but not defined: -foo'],
  [['--name'], 'flag needs an argument: -name'],
  [['---name=a'], 'bad flag syntax: ---name=a'],
  [['--=a'], 'bad flag syntax: --=a'],
  [['-=a'], 'bad flag syntax: -=a'],
  [['--snapshot-count', 'abc'], 'invalid value "abc" for flag -snapshot-count: parse error'],
  [
    ['--snapshot-count', '99999999999999999999999'],
    'invalid value "99999999999999999999999" for flag -snapshot-count: value out of range',
  ],
  [['--heartbeat-interval=-1'], 'invalid value "-1" for flag -heartbeat-interval: parse error'],
  [['--quota-backend-bytes=1e3'], 'invalid value "1e3" for flag -quota-backend-bytes: parse error'],
  [['--pre-vote=x'], 'invalid boolean value "x" for -pre-vote: parse error'],
  [
    ['--backend-batch-interval', '5'],
    'invalid value "5" for flag -backend-batch-interval: parse error',
  ],
  [
    ['--backend-batch-interval', ''],
    'invalid value "" for flag -backend-batch-interval: parse error',
  ],
  [
    ['--backend-batch-interval', '99999999999h'],
    'invalid value "99999999999h" for flag -backend-batch-interval: parse error',
  ],
  [
    ['--max-concurrent-streams=-1'],
    'invalid value "-1" for flag -max-concurrent-streams: strconv.ParseUint: parsing "-1": invalid syntax',
  ],
  [
    ['--max-concurrent-streams=4294967296'],
    'invalid value "4294967296" for flag -max-concurrent-streams: strconv.ParseUint: parsing "4294967296": value out of range',
  ],
  [['--proxy=foo'], 'invalid value "foo" for flag -proxy: invalid value'],
  [
    ['--initial-cluster-state=foo'],
    'invalid value "foo" for flag -initial-cluster-state: invalid value',
  ],
  [['--discovery-fallback', 'x'], 'invalid value "x" for flag -discovery-fallback: invalid value'],
  [['--v2-deprecation', 'x'], 'invalid value "x" for flag -v2-deprecation: invalid value "x"'],
  [['--peers', 'a'], 'invalid value "a" for flag -peers: flag "-peers" is no longer supported.'],
  [['--addr', 'x:1'], 'invalid value "x:1" for flag -addr: bad IP in address specification'],
  [
    ['--addr', '1.2.3.4:x'],
    'invalid value "1.2.3.4:x" for flag -addr: bad port in address specification',
  ],
  [['--feature-gates', 'A'], 'invalid value "A" for flag -feature-gates: missing bool value for A'],
  [
    ['--feature-gates', 'A=x'],
    'invalid value "A=x" for flag -feature-gates: invalid value of A=x, err: strconv.ParseBool: parsing "x": invalid syntax',
  ],
  [
    ['--feature-gates', 'Nope=true'],
    'invalid value "Nope=true" for flag -feature-gates: unrecognized feature gate: Nope',
  ],
]

const badUrls: readonly (readonly [string, string])[] = [
  ['foo', 'URL scheme must be http, https, unix, or unixs: foo'],
  ['ftp://a:1', 'URL scheme must be http, https, unix, or unixs: ftp://a:1'],
  ['http://a:1/x', 'URL must not contain a path: http://a:1/x'],
  ['http://a:1/', 'URL must not contain a path: http://a:1/'],
  ['http://a', 'URL address does not have the form "host:port": http://a'],
  ['http:127.0.0.1:1', 'URL address does not have the form "host:port": http:127.0.0.1:1'],
  ['http://[::1:80', 'parse "http://[::1:80": missing \']\' in host'],
  ['http://a b:80', 'parse "http://a b:80": invalid character " " in host name'],
  ['http://a:1%zz', 'parse "http://a:1%zz": invalid port ":1%zz" after host'],
  ['http://%zz:1', 'parse "http://%zz:1": invalid URL escape "%zz"'],
  ['127.0.0.1:1', 'parse "127.0.0.1:1": first path segment in URL cannot contain colon'],
  ['://a', 'parse "://a": missing protocol scheme'],
]

describe('an invalid command line prints the reason and the usage, and exits with 2', () => {
  test.each(refusedWithUsage)('%j', (argv, text) => {
    const outcome = given(argv)
    expect(stderrOf(outcome)).toBe(text)
    expect(exitCodeOf(outcome)).toBe(2)
    expect(outcome.kind === 'print' && outcome.stderr).toContain('\nUsage:\n')
  })

  test.each(badUrls)('URL %j', (url, reason) => {
    const outcome = given(['--listen-peer-urls', url])
    expect(stderrOf(outcome)).toBe(`invalid value "${url}" for flag -listen-peer-urls: ${reason}`)
    expect(exitCodeOf(outcome)).toBe(2)
  })
})

test.each([
  [['--date-dir', 'x'], 'flag provided but not defined: -date-dir\nDid you mean --data-dir?'],
  [['--nothing-like-it'], 'flag provided but not defined: -nothing-like-it'],
  [['--name'], 'flag needs an argument: -name'],
  [
    ['--initial-cluster-state=exisiting'],
    'invalid value "exisiting" for flag -initial-cluster-state: invalid value; valid values: new, existing',
  ],
])('the reason is repeated after the usage, with a suggestion: %j', (argv, text) => {
  const outcome = given(argv)
  expect(outcome.kind === 'print' && outcome.stderr.endsWith(`\n\n${text}\n`)).toBe(true)
})

test.each([
  [['word']],
  [['--', 'word']],
  [['--name=a', 'word']],
  [['--pre-vote', 'word']],
])('a positional argument is rejected with exit code 1: %j', (argv) => {
  const outcome = given(argv)
  expect(errorOf(outcome)).toBe('"word" is not a valid flag')
  expect(exitCodeOf(outcome)).toBe(1)
})

test('one dash and two, = and a separate word mean the same; the last one wins', () => {
  for (const argv of [['-name=a'], ['--name=a'], ['-name', 'a'], ['--name=b', '--name', 'a']]) {
    expect(configOf(given(argv)).name).toBe('a')
  }
})

test('integers are read in the bases of Go', () => {
  expect(configOf(given(['--election-timeout', '0x7d0'])).electionTimeoutMs).toBe(2000)
  expect(configOf(given(['--election-timeout', '03720'])).electionTimeoutMs).toBe(2000)
  expect(configOf(given(['--quota-backend-bytes=1_000'])).quotaBackendBytes).toBe(1000)
})

test('ignored 2.x flags cause no warning and consume no argument', () => {
  const outcome = given(['--force', '--vv=3', '-snapshot', '--name', 'a'])
  expect(configOf(outcome).name).toBe('a')
})

test('--version prints the lines of etcd and the release, whatever the environment', () => {
  const outcome = given(['--version'], { ETCD_NAME: 'x', ETCD_ELECTION_TIMEOUT: 'bad' })
  expect(outcome.kind).toBe('print')
  const lines = outcome.kind === 'print' ? outcome.stdout.split('\n') : []
  expect(lines[0]).toBe(`etcd Version: ${SERVER_VERSION}`)
  expect(lines.slice(1, 4).map((line) => line.split(':')[0])).toEqual([
    'Git SHA',
    'Go Version',
    'Go OS/Arch',
  ])
  expect(lines.slice(4)).toEqual([`Release: ${PROJECT_VERSION}`, ''])
})

test.each([
  [['-h', '--nonsense']],
  [['-help']],
  [['--help', '--nonsense']],
  [['--help=x']],
  [['help']],
])('%j prints usage and flags on one stream', (argv) => {
  const outcome = given(argv)
  expect(exitCodeOf(outcome)).toBe(0)
  const text = outcome.kind === 'print' ? outcome.stdout : ''
  expectGolden('test/golden/config/help.txt', text)
  expect(stderrOf(outcome)).toBe('')
  const names = Array.from(text.matchAll(/^ {2}etcd ([a-z][\w-]*)/gm), ([, name]) => name)
  expect(new Set(names.filter(findCommand)).size).toBe(4)
})

test('version is an alias of --version, and neither it nor help takes an argument', () => {
  expect(given(['version'])).toEqual(given(['--version']))
  expect(errorOf(given(['version', 'x']))).toBe('"version" is not a valid flag')
  expect(errorOf(given(['help', 'x']))).toBe('"help" is not a valid flag')
})

test('a URL list is sorted and deduplicated, and an empty value keeps the default', () => {
  const texts = (argv: readonly string[]): readonly string[] =>
    configOf(given([...argv, '--advertise-client-urls=http://a:1'])).listenClientUrls.map(
      (url) => url.text,
    )
  const [one, two] = ['http://127.0.0.1:1', 'http://127.0.0.1:2']
  expect(texts([`--listen-client-urls=${two}, ${one},${two}`])).toEqual([one, two])
  expect(texts(['--listen-client-urls='])).toEqual(['http://localhost:2379'])
  expect(texts([`--listen-client-urls=${one},${two}`, `--listen-client-urls=${two}`])).toEqual([
    one,
    two,
  ])
  expect(texts(['--listen-client-urls=HTTP://127.0.0.1:1'])).toEqual([one])
  expect(texts(['--listen-client-urls=unix://a:1,http://[::1]:3'])).toEqual([
    'http://[::1]:3',
    'unix://a:1',
  ])
})
