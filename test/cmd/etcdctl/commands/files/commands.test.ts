// Goal: `etcdctl apply` writes exactly the difference or nothing, and `etcdctl export` never passes
// off a part as the whole. Method: a member in this process, whose calls a test can intercept.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type ClientOptions, EtcdClient } from '../../../../../src/client/client.js'
import { runEtcdctl } from '../../../../../src/cmd/etcdctl/program.js'
import type { EtcdSettings } from '../../../../../src/config/etcd-settings.js'
import { Etcd } from '../../../../../src/index.js'
import type { TxnRequest } from '../../../../../src/wire/rpc.js'
import { RecordedConsole } from '../../recorded-console.js'

const PRUNE = ['--prefix', '/app/', '--prune']
const EXPORT = ['export', '/app/', '--prefix']
const manyKeys = (prefix: string, count: number): string =>
  Array.from({ length: count }, (_, at) => `${prefix}${1000 + at}: x\n`).join('')

type Hook = (method: string, request: Partial<TxnRequest>) => Promise<unknown>

async function member(settings: EtcdSettings = {}) {
  mkdirSync(resolve('.tmp'), { recursive: true })
  const directory = mkdtempSync(resolve('.tmp/files-'))
  const etcd = await Etcd.start({
    dataDir: join(directory, 'data'),
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
    ...settings,
  })
  onTestFinished(() => etcd.stop().then(() => rmSync(directory, { recursive: true })))
  async function run(words: readonly string[], input = '', beforeCall?: Hook) {
    const connect = (options: ClientOptions): EtcdClient => {
      const client = new EtcdClient(options)
      const call = client.call.bind(client)
      client.call = async (method, request, within) => {
        await beforeCall?.(method.path, request as Partial<TxnRequest>)
        return call(method, request, within)
      }
      return client
    }
    const console = new RecordedConsole(input)
    const line = ['--endpoints', etcd.clientUrl, '--command-timeout', '30s', ...words]
    const code = await runEtcdctl(line, { console, environment: {}, connect })
    return { code, stdout: console.stdout, stderr: console.stderr }
  }
  const must = async (...words: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(words)
    expect(code, stderr).toBe(0)
    return stdout
  }
  const apply = (file: string, flags: readonly string[] = [], beforeCall?: Hook) =>
    run(['apply', '-', ...flags], file, beforeCall)
  const revision = async () => JSON.parse(await must('get', 'x', '-w', 'json')).header.revision
  return { directory, run, must, apply, revision }
}

test('only the difference is written, in one revision, and a dry run reports it', async () => {
  const { directory, must, apply, revision } = await member()
  await apply('/app/gone: x\n/app/ini: "a\\nb\\n"\n/app/same: x\n/apple: x\n')
  const file = '/app/same: x\n/app/new: "\\e[2J"\n/app/ini: |\n  a\n  c\n'
  const difference =
    '- /app/gone: x\n  /app/ini: |\n    a\n-   b\n+   c\n+ /app/new: "\\u001b[2J"\n'
  const counts = '1 created, 1 changed, 1 deleted, 1 unchanged.\n'
  expect(await apply(file, [...PRUNE, '--dry-run'])).toEqual({
    code: 8,
    stdout: `${difference}Dry run: ${counts}`,
    stderr: '',
  })
  const path = join(directory, 'app.yaml')
  writeFileSync(path, `\ufeff${file.replaceAll('\n', '\r\n')}`, 'utf16le')
  expect(await must('apply', path, ...PRUNE)).toBe(`${difference}Applied at revision 3: ${counts}`)
  expect((await apply(file, [...PRUNE, '--dry-run'])).code).toBe(0)
  expect((await apply(file, PRUNE)).stdout).toMatch(/^No difference: .* 3 unchanged/)
  expect(await revision()).toBe(3)
  expect(await must('get', '/apple')).toBe('/apple\nx\n')
  expect(await must(...EXPORT, '--rev', '2')).toContain('/app/gone: x')
  expect(JSON.parse((await apply('/apple: ""', ['-w', 'json'])).stdout)).toMatchObject({
    revisions: [4],
    changes: [{ key: btoa('/apple'), before: 'eA==', after: '' }],
  })
})

test('keys with a lease are not exported, overwritten, pruned or made permanent', async () => {
  const { must, run, apply } = await member()
  const lease = (await must('lease', 'grant', '600')).split(' ')[1] ?? ''
  await must('put', '/app/config', 'x')
  for (const key of ['/app/a', '/app/b']) await must('put', key, 'up', '--lease', lease)
  const exported = await run(EXPORT)
  expect(exported.stdout).not.toContain('up')
  expect(exported.stderr).toBe('Exported 1 key at revision 4.\nOmitted 2 keys with a lease.\n')
  const json = await must('get', '/app/', '--prefix', '-w', 'json')
  const skipped = { code: 0, stderr: 'Skipped 2 keys with a lease: /app/a, /app/b\n' }
  expect(await apply('/app/a: down\n/app/config: x', PRUNE)).toMatchObject(skipped)
  expect(await must('get', '/app/', '--prefix', '-w', 'json')).toBe(json)
  await must('lease', 'revoke', lease)
  expect(await apply(json, PRUNE)).toMatchObject(skipped)
  expect(await must('get', '/app/', '--prefix')).toBe('/app/config\nx\n')
})

test('a bad file or command line changes nothing', async () => {
  const { must, run, apply, revision } = await member({ maxRequestBytes: 50_000 })
  await apply('/app/a: x\n/app/b: x')
  const limited = await must('get', '/app/', '--prefix', '--limit', '1', '-w', 'json')
  const cases: readonly (readonly [string, string])[] = [
    ['/app/c: 1\n/app/a: 1\n/app/c: 1', 'Line 3 has the key /app/c, which is also in Line 1'],
    ['/app/c: 1\n/apple: 1', 'Line 2 has the key /apple, which is outside --prefix /app/'],
    ['/app/c: 1\n"": 1', 'Line 2 has no key'],
    ['{"/app/c": "1",\n"/app/": {"d": "1"}}', 'Line 2 has the key /app/, whose value is nested'],
    ['', 'The file is empty'],
    ['# Nothing\n', '--prune would delete 2 keys'],
    [await must('export', '/none/', '--prefix'), '--prune would delete 2 keys'],
    [limited, '--limit'],
  ]
  for (const [file, message] of cases) {
    const failure = { code: 3, stdout: '', stderr: expect.stringContaining(message) }
    expect(await apply(file, PRUNE)).toEqual(failure)
  }
  for (const flags of [['--prune'], ['--dest-prefix', 'a'], [...PRUNE, '--dest-prefix', '']])
    expect((await apply('/app/c: 1', flags)).code).toBe(128)
  expect((await run(['apply', 'missing.yaml'])).stderr).toContain('open missing.yaml: no such file')
  expect((await run([...EXPORT, '--format', 'xml'])).code).toBe(4)
  const oversized = await apply(`${manyKeys('/app/', 200)}/app/z: ${'z'.repeat(60_000)}`)
  expect(oversized.stderr).toMatch(/\/app\/z is too large .*\nNothing was written/)
  expect(await revision()).toBe(2)
})

test('a concurrent change stops the write, and the error tells how far it got', async () => {
  const { must, apply } = await member()
  const change =
    (key: string): Hook =>
    async (_method, { compare = [] }) =>
      compare.some((one) => Buffer.from(one.key).toString() === key) && must('put', key, 'theirs')
  const small = await apply('/a: x\n/b: x', [], change('/b'))
  expect(small).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/\/b\.\nNothing was written/),
  })
  expect(await must('get', '/', '--prefix')).toBe('/b\ntheirs\n')
  const file = manyKeys('/app/', 200)
  const large = await apply(file, [], change('/app/1199'))
  expect(large).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('100 of 200 changes were'),
  })
  expect((await apply(file)).stdout).toContain('99 created, 1 changed, 0 deleted, 100 unchanged')
})

test('no key is pruned before all puts have succeeded', async () => {
  const { must, apply } = await member()
  await apply(manyKeys('/app/old/', 200))
  const conflict: Hook = async (_method, { compare = [] }) =>
    compare.length > 0 && must('put', '/app/new/1000', 'theirs')
  expect((await apply(manyKeys('/app/new/', 200), PRUNE, conflict)).code).toBe(1)
  expect(await must('export', '/app/old/', '--prefix')).toContain('/app/old/1199')
})

test('an export is from one revision, and a failed one cannot be applied', async () => {
  const { must, run, apply, revision } = await member()
  await apply(manyKeys('/app/', 100))
  const whole = await must(...EXPORT)
  const afterFirstCall =
    (work: () => Promise<unknown>, calls = 0): Hook =>
    async () =>
      ++calls === 2 && work()
  const deletion = afterFirstCall(() => must('del', '/app/1099'))
  expect((await run(EXPORT, '', deletion)).stdout).toBe(whole)
  for (const format of ['yaml', 'json', 'csv']) {
    const compaction = afterFirstCall(async () => {
      await must('put', '/other', format)
      await must('compaction', String(await revision()))
    })
    const { code, stdout, stderr } = await run([...EXPORT, '--format', format], '', compaction)
    expect([code, stderr]).toEqual([1, expect.stringMatching(/incomplete: .*compacted/)])
    expect((await apply(stdout, PRUNE)).code).toBe(3)
  }
})

test('permissions for the keys of the file are enough', async () => {
  const { must, apply } = await member({ bcryptCost: 4 })
  await must('role', 'add', 'team')
  for (const prefix of ['/app/', '/web/'])
    await must('role', 'grant-permission', 'team', 'readwrite', prefix, '--prefix')
  for (const name of ['root', 'team']) {
    await must('user', 'add', `${name}:secret`)
    await must('user', 'grant-role', name, name)
  }
  await must('auth', 'enable')
  const user = ['--user', 'team:secret']
  const file = manyKeys('/app/', 300) + manyKeys('/web/', 100)
  expect((await apply(file, user)).stdout).toContain('400 created')
  expect((await apply(file, user)).stdout).toContain('400 unchanged')
  const moved = await apply(await must(...EXPORT, ...user), [
    ...PRUNE,
    '--dest-prefix=/web/',
    ...user,
  ])
  expect(moved.stdout).toContain('200 created, 0 changed, 0 deleted, 100 unchanged')
  expect(await apply(`${file}/x: y`, [...user, '--dry-run'])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('permission denied'),
  })
})
