// Goal: log lines have the shape of zap's, which tools parse and wait for. Method: lines written to files are read back.
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { callSite } from '../../../src/platform/log/call-site.js'
import { createLog, type LogOptions } from '../../../src/platform/log/log.js'
import { IS_WINDOWS } from '../../../src/platform/operating-system.js'

const directory = join(import.meta.dirname, '../../../.tmp/platform-log')
let count = 0

const remove = (): void => rmSync(directory, { recursive: true, force: true })
beforeAll(() => {
  remove()
  mkdirSync(directory, { recursive: true })
})
// A server log stays open until the process exits, so on Windows the next run removes it.
if (!IS_WINDOWS) afterAll(remove)

function lines(
  options: Partial<LogOptions>,
  write: (log: ReturnType<typeof createLog>) => void,
): string[] {
  const file = join(directory, `${++count}.log`)
  const log = createLog({ level: 'info', format: 'json', outputs: [file], ...options })
  write(log)
  log.flush()
  const text = readFileSync(file, 'utf8')
  return text === '' ? [] : text.trimEnd().split('\n')
}

describe('json', () => {
  test('has the call site that the build recorded, on one line only', () => {
    const written = lines({}, (log) => {
      log.info(callSite('member/member.ts:120') ?? 'first')
      log.info('second')
    })
    expect(written[0]).toMatch(/Z","caller":"member\/member\.ts:120","msg":"first"\}$/)
    expect(written[1]).toMatch(/Z","msg":"second"\}$/)
  })

  test('has the level, a timestamp in microseconds, the message and then the fields', () => {
    const [line] = lines({}, (log) => log.info('ready to serve client requests', { id: 'a', n: 1 }))
    expect(line).toMatch(
      /^\{"level":"info","ts":"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z","msg":"ready to serve client requests","id":"a","n":1\}$/,
    )
  })

  test('names each level as zap does', () => {
    const written = lines({ level: 'debug' }, (log) => {
      log.debug('m')
      log.info('m')
      log.warn('m')
      log.error('m')
      log.fatal('m')
      expect(log.isDebugEnabled).toBe(true)
    })
    const levels = written.map((line) => (JSON.parse(line) as { level: string }).level)
    expect(levels).toEqual(['debug', 'info', 'warn', 'error', 'fatal'])
  })

  test("includes an error's message and stack", () => {
    const [line] = lines({}, (log) => log.error('m', { error: new RangeError('too long') }))
    expect(JSON.parse(line ?? '').error).toMatch(/^RangeError: too long\n +at /)
  })

  test('can carry any field', () => {
    const [line] = lines({}, (log) =>
      log.info('m', { urls: ['http://a'], nothing: undefined, nested: { n: 1 }, quoted: 'a"b' }),
    )
    expect(JSON.parse(line ?? '')).toMatchObject({
      urls: ['http://a'],
      nested: { n: 1 },
      quoted: 'a"b',
    })
  })
})

test('lines below the level are not written', () => {
  const all = (log: ReturnType<typeof createLog>): void => {
    log.debug('d')
    log.info('i')
    log.warn('w')
    log.error('e')
    log.fatal('f')
  }
  expect(lines({ level: 'info' }, all)).toHaveLength(4)
  expect(lines({ level: 'warn' }, all)).toHaveLength(3)
  expect(lines({ level: 'error' }, all)).toHaveLength(2)
  for (const level of ['dpanic', 'panic', 'fatal'] as const)
    expect(lines({ level }, all)).toHaveLength(1)
})

test('the console format is one tab-separated line', () => {
  const written = lines({ format: 'console' }, (log) => {
    log.info('without fields')
    log.warn('with', { a: 1 })
  })
  expect(written[0]).toMatch(/^\d{4}-\d\d-\d\dT[\d:.]+Z\tinfo\twithout fields$/)
  expect(written[1]).toMatch(/\twarn\twith\t\{"a":1\}$/)
})

test('every output gets every line', () => {
  const [one, two] = [join(directory, 'one.log'), join(directory, 'two', 'two.log')]
  const log = createLog({ level: 'info', format: 'json', outputs: [one, two] })
  log.info('m')
  log.flush()
  expect(readFileSync(one, 'utf8')).toBe(readFileSync(two, 'utf8'))
  expect(readFileSync(one, 'utf8')).toContain('"msg":"m"')
})

test.skipIf(!existsSync('/dev/full'))(
  'a full disk under one output is reported on the other outputs',
  () => {
    const file = join(directory, 'beside-full.log')
    const log = createLog({ level: 'error', format: 'json', outputs: ['/dev/full', file] })
    for (const message of ['one', 'two', 'three']) log.error(message)
    log.flush()
    const written = readFileSync(file, 'utf8').trimEnd().split('\n')
    const messages = written.map((line) => (JSON.parse(line) as { msg: string }).msg)
    expect(messages.filter((message) => /^failed to write the log/.test(message))).toHaveLength(1)
    expect(messages).toEqual(expect.arrayContaining(['one', 'two', 'three']))
    expect(messages).toHaveLength(4)
  },
)

test('an output that cannot be opened is named, with the reason', () => {
  const open = (output: string) => () =>
    createLog({ level: 'info', format: 'json', outputs: [output] })
  expect(open(directory)).toThrow(
    `couldn't open sink ${JSON.stringify(directory)}: open ${directory}: is a directory`,
  )
  if (!IS_WINDOWS)
    expect(open('/dev/null/log')).toThrow(/couldn't open sink "\/dev\/null\/log": .*/)
})

test('an output may be a file URL, as in etcd', () => {
  const file = join(directory, 'by-url.log')
  createLog({ level: 'info', format: 'json', outputs: [`file://${file}`] }).info('m')
  expect(readFileSync(file, 'utf8')).toContain('"msg":"m"')
})

describe('levels per package', () => {
  const written = (levels: Record<string, 'debug' | 'info' | 'warn'>): string[] =>
    lines({ packageLevels: new Map(Object.entries(levels)) }, (log) => {
      log.debug(callSite('store/wal/wal.ts:1') ?? 'wal debug')
      log.info(callSite('member/member.ts:1') ?? 'member info')
      log.info(callSite('member/apply/entry-applier.ts:1') ?? 'added member')
      log.warn(callSite('member/member.ts:1') ?? 'member warning')
      log.info('of no known place')
    }).map((line) => (JSON.parse(line) as { msg: string }).msg)

  test('override the global level', () => {
    expect(written({ wal: 'debug', etcdserver: 'warn' })).toEqual([
      'wal debug',
      'added member',
      'member warning',
    ])
  })

  test('use * as the default', () => {
    expect(written({ '*': 'warn', 'etcdserver/membership': 'info' })).toEqual([
      'added member',
      'member warning',
    ])
  })
})
