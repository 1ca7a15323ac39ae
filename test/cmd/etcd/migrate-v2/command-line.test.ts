// Goal: migrate-v2 parses its command line and shows progress as documented. Method: sample
// arguments; TTY and non-TTY streams with a fake clock.
import { expect, test } from 'vitest'
import { parseMigrateOptions, UsageExit } from '../../../../src/cmd/etcd/migrate-v2/options.js'
import { Progress } from '../../../../src/cmd/etcd/migrate-v2/progress.js'

const needed = ['--from', 'http://a:1,b:2', '--to=https://c:3/']

test('parses URLs, the prefix and boolean flags', () => {
  expect(parseMigrateOptions([...needed, '--prefix', 'app//x/', '--strip', '--follow'])).toEqual({
    from: ['http://a:1', 'http://b:2'],
    to: ['https://c:3'],
    prefix: '/app/x',
    strip: true,
    isDryRun: false,
    overwrites: false,
    follows: true,
    printsUsers: false,
    statePath: undefined,
    fromCredentials: { tls: {}, user: undefined },
    toCredentials: { tls: {}, user: undefined },
  })
  const more = [...needed, '--dry-run', '--state=f', '--overwrite', '--to-user', 'root:a:b']
  expect(parseMigrateOptions(more)).toMatchObject({
    prefix: '/',
    isDryRun: true,
    overwrites: true,
    statePath: 'f',
    toCredentials: { user: { name: 'root', password: 'a:b' } },
  })
})

const refused: readonly (readonly [readonly string[], string])[] = [
  [[], '--from and --to are needed'],
  [['--from', 'a:1'], '--from and --to are needed'],
  [[...needed, '--nope'], 'unknown flag: --nope'],
  [[...needed, 'word'], 'unknown command "word" for "etcd migrate-v2"'],
  [['--from', 'ftp://a:1', '--to', 'b:1'], '--from: "ftp://a:1" is not an http or https URL'],
  [
    ['--from', 'http://a:1/v2', '--to', 'b:1'],
    '--from: "http://a:1/v2" is not an http or https URL',
  ],
  [['--from', 'a:1', '--to', ''], '--to: "" is not an http or https URL'],
  [[...needed, '--prefix', '/a/../b'], '--prefix: "/a/../b" is not a valid key path'],
  [[...needed, '--cert', 'f'], '--cert and --key must be given together'],
  [[...needed, '--from-user', 'root'], '--from-user takes NAME:PASSWORD'],
]
test.each(refused)('%j is rejected', (argv, text) => {
  const read = (): unknown => parseMigrateOptions(argv)
  expect(read).toThrow(UsageExit)
  expect(read).toThrow(text)
  expect(read).toThrow(expect.objectContaining({ exitCode: 2 }))
})

test('--help exits with code 0', () => {
  expect(() => parseMigrateOptions(['--help'])).toThrow(expect.objectContaining({ exitCode: 0 }))
})

function shown(stream: Readonly<{ isTTY?: boolean; columns?: number }>): string[] {
  const texts: string[] = []
  let now = 0
  const write = (text: string): number => texts.push(text)
  const progress = new Progress({ ...stream, write }, 200, () => now)
  progress.advance(50)
  now += 6000
  progress.advance(50)
  progress.advance(100)
  progress.end()
  return texts
}

test('progress is a bar on a terminal, and lines otherwise', () => {
  expect(shown({})).toEqual(['100 of 200 keys, 50 %\n', '200 of 200 keys, 100 %\n'])
  expect(shown({ isTTY: true, columns: 40 })).toEqual([
    `\r[${'#'.repeat(8)}${'-'.repeat(7)}] 100 of 200 keys, 50 %`,
    `\r[${'#'.repeat(14)}] 200 of 200 keys, 100 %`,
    '\n',
  ])
  expect(shown({ isTTY: true, columns: 10 })[0]).toBe('\r[] 100 of 200 keys, 50 %')
})

test('no progress is shown for zero keys', () => {
  const texts: string[] = []
  new Progress({ write: (text) => texts.push(text) }, 0).end()
  expect(texts).toEqual([])
})
