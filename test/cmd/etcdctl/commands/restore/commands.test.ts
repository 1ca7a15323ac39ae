// Goal: `etcdctl history` finds a deletion, and `etcdctl restore` undoes it from the history, a time,
// a snapshot or encrypted backups in S3, with permissions only for the range. Method: members in this
// process. Their record of revision times is replaced, because they take a sample only every 10 s.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import S3rver from 's3rver'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type ClientOptions, EtcdClient } from '../../../../../src/client/client.js'
import { runEtcdctl } from '../../../../../src/cmd/etcdctl/program.js'
import type { EtcdSettings } from '../../../../../src/config/etcd-settings.js'
import { Etcd } from '../../../../../src/index.js'
import { sleep } from '../../../../../src/platform/timers.js'
import { RecordedConsole } from '../../recorded-console.js'

const APP = ['/app/', '--prefix']

function temporaryDirectory(): string {
  mkdirSync(resolve('.tmp'), { recursive: true })
  const directory = mkdtempSync(resolve('.tmp/restore-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

async function member(settings: EtcdSettings = {}) {
  const directory = temporaryDirectory()
  const etcd = await Etcd.start({
    dataDir: join(directory, 'data'),
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
    ...settings,
  })
  onTestFinished(() => etcd.stop())
  const marks: { ageMs: number; revision: number }[] = []
  const connect = (options: ClientOptions): EtcdClient => {
    const client = new EtcdClient(options)
    const call = client.call.bind(client)
    client.call = (method, ...rest) =>
      method.path.endsWith('/Revisions')
        ? Promise.resolve({ marks, linearizable: true } as never)
        : call(method, ...rest)
    return client
  }
  const run = async (words: readonly string[], console = new RecordedConsole()) => {
    const line = ['--endpoints', etcd.clientUrl, '--command-timeout', '30s', ...words]
    const code = await runEtcdctl(line, { console, environment: {}, connect })
    return { code, stdout: console.stdout, stderr: console.stderr }
  }
  const must = async (...words: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(words)
    expect(code, stderr).toBe(0)
    return stdout
  }
  const failure = async (...words: readonly string[]): Promise<string> => {
    const { code, stderr } = await run(words)
    expect(code).not.toBe(0)
    return stderr
  }
  const keys = async () => (await must('get', ...APP)).trim().split('\n').join(' ')
  const grant = async () => (await must('lease', 'grant', '600')).split(' ')[1] ?? ''
  return { directory, marks, run, must, failure, keys, grant }
}

test('a deletion is found and undone, without the later write or the election key', async () => {
  const { must, run, failure, keys, grant } = await member()
  const [alive, revoked] = [await grant(), await grant()]
  await must('put', '/app/\x1b[2J', 'escape')
  await must('put', '/app/config', 'old')
  await must('put', `/app/leader/${alive}`, 'x', '--lease', alive)
  await must('put', '/app/service', 'up', '--lease', alive)
  await must('put', '/app/stale', 'x', '--lease', revoked)
  await must('del', ...APP)
  await must('lease', 'revoke', revoked)
  await must('put', '/app/config', 'new')
  await must('put', '/app/newer', 'x')
  await must('put', '/other', 'x')
  expect(await must('history', ...APP, '--min-keys', '2')).toMatch(
    /^REVISION +TIME +PUTS +DELETIONS +KEY\n7 +<\S+ +0 +5 +\/app\/\\x1b\[2J\n\nLargest deletion: 5 keys at revision 7. To undo it, restore with --undo 7.\n$/,
  )
  const lines = (await must('history', '/app/config', '--rev', '4', '-w', 'json'))
    .trim()
    .split('\n')
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { revision: 7, puts: 0, deletions: 1, key: btoa('/app/config') },
    { revision: 8, puts: 1, deletions: 0 },
  ])

  const restore = ['restore', ...APP, '--rev', '6']
  expect(await must(...restore, '--dry-run')).toContain(
    '2 to recreate:\n      /app/\\x1b[2J\n      /app/service\n',
  )
  expect(await must(...restore)).toBe(`Restored from revision 6:
  2 recreated: /app/\\x1b[2J, /app/service
  1 kept, changed since then: /app/config
  1 kept, created since then: /app/newer
  1 skipped, lease expired: /app/stale
  1 skipped, lock or election: /app/leader/${alive}
`)
  expect(await must('lease', 'timetolive', alive, '--keys')).toContain('[/app/service]')

  const later = '/app/\x1b[2J escape /app/config new /app/newer x /app/service up'
  expect(await failure(...restore, '--exact')).toContain('--yes')
  const declined = await run([...restore, '--exact'], new RecordedConsole('\n', true))
  expect(declined.stderr).toContain('This overwrites 1 key and deletes 1 key. Continue?')
  expect([declined.code, await keys()]).toEqual([1, later])
  await run([...restore, '--exact'], new RecordedConsole('y\n', true))
  expect(await keys()).toBe('/app/\x1b[2J escape /app/config old /app/service up')

  expect(await failure('restore', ...APP, '--rev', '1', '--exact', '--yes')).toContain('no keys')
  expect(await keys()).toContain('/app/config old')
  expect(await failure('restore', '/app/', '--rev', '6')).toContain('add --prefix')
  expect(await failure('restore', '', '--rev', '6', '--exact', '--yes')).toContain('key is empty')
  expect(await failure('restore', ...APP, '--rev', '0')).toContain('at least 1')
  expect(await failure('restore', ...APP, '--rev', '99')).toContain('future revision')
})

test('an undo reverts only its revisions, and names the keys that it keeps', async () => {
  const { must, failure, keys, grant } = await member()
  for (const key of ['a', 'b', 'job', 'done']) await must('put', `/app/${key}`, 'old')
  await must('del', '/app/a', '/app/c')
  await must('del', '/app/job')
  await must('put', '/app/new', 'bad')
  await must('put', '/app/held', 'bad', '--lease', await grant())
  await must('del', '/app/done')
  await must('put', '/app/b', 'later')
  await must('put', '/app/job', 'again')
  await must('del', '/app/job')
  expect(
    await must('restore', '--undo', '8..9,6,7', '--dry-run'),
  ).toBe(`Preview of an undo of revisions 6..9:
  1 to recreate:
      /app/a
  1 to delete:
      /app/new
  2 kept, changed since then:
      /app/b
      /app/job
  1 skipped, has a lease:
      /app/held
`)
  expect(await must('restore', '/app/new', '--undo', '6..9')).toContain('1 deleted: /app/new')
  expect(await must('restore', '--undo', '6')).toContain('Undid revision 6:\n  1 recreated')
  expect(await keys()).toBe('/app/a old /app/b later /app/held bad')

  for (const text of ['', '0', '9..6', '6...9', '-1'])
    expect(await failure('restore', `--undo=${text}`)).toContain('is not a revision')
  expect(await failure('restore', '--undo', '6..99')).toContain('99 is a future revision')
  expect(await failure('restore', '/app/', '--undo', '6')).toContain('nothing to undo')
  expect(await failure('restore', '--undo', '6', '--exact')).toContain('mutually exclusive')
  await must('compact', '7')
  for (const revision of ['6', '7'])
    expect(await failure('restore', '--undo', revision)).toContain('compacted: add --from')
})

test('an undo of a list says how to revert a key that was written between its revisions', async () => {
  const { must, run, keys } = await member()
  await must('put', '/app/a', 'bad')
  await must('put', '/app/b', 'good')
  await must('del', '/app/b')
  expect((await run(['restore', '--undo', '2,4'])).stderr).toMatch(/: \/app\/b\. .* --undo 4\.\n/)
  await must('restore', '--undo', '4')
  expect(await keys()).toBe('/app/b good')
  expect((await run(['restore', '--undo', '2,4'])).stderr).not.toContain('/app/b')
})

test('after a compaction, backups show who deleted the keys, and undo it', async () => {
  const backupDir = temporaryDirectory()
  const backups = { backupInterval: '1s', backupRetention: 1000, backupLogInterval: '20ms' }
  const { directory, must, failure, run, grant } = await member({
    backupDir,
    ...backups,
    bcryptCost: 4,
  })
  const archived = (revision: number) =>
    vi.waitFor(
      async () => {
        const { stderr } = await run(['history', 'x', '--from', backupDir])
        expect(stderr).toContain(`end at revision ${revision}.`)
      },
      { timeout: 30_000, interval: 200 },
    )
  await must('put', '/app/a', 'old')
  await archived(2)
  const lease = await grant()
  for (const key of ['b', 'c']) await must('put', `/app/${key}`, 'old')
  await must('put', '/app/service', 'x', '--lease', lease)
  await must('lease', 'revoke', lease)
  for (const name of ['root', 'ann']) {
    await must('user', 'add', `${name}:secret`)
    await must('user', 'grant-role', name, 'root')
  }
  await must('auth', 'enable')
  await must('--user=ann:secret', 'del', ...APP)
  await must('--user=root:secret', 'auth', 'disable')
  const snapshot = join(directory, 'saved.db')
  await must('snapshot', 'save', snapshot)
  await must('put', '/app/b', 'again')
  await must('del', '/app/b')
  await must('compact', '9')
  await archived(9)

  const history = ['history', ...APP, '--rev', '6', '--from']
  expect(await must(...history, backupDir)).toMatch(
    /USER.*\n6 +2\S+ +\(lease\) +0 +1 .*\n7 +2\S+ +ann +0 +3 +\/app\/a\n8 +2\S+ +- +1 .*--undo 7/s,
  )
  expect(await must(...history, backupDir, '-w', 'json')).toContain('"user":"ann"')
  expect(await must(...history, snapshot)).toMatch(/\n7 +- +- +0 +3 /)
  expect(await must('history', ...APP, '--since', '1ms', '--from', backupDir)).toBe('')
  expect(await failure('restore', '--undo', '7', '--from', snapshot)).toContain('lack revision 8')
  expect(await must('restore', '--undo', '7', '--from', backupDir)).toBe(`Undid revision 7:
  2 recreated: /app/a, /app/c
  1 kept, changed since then:
      /app/b
`)
}, 60_000)

test('a time selects a revision only if the range did not change around it', async () => {
  const { must, run, failure, keys, marks } = await member()
  for (const key of ['/app/a', '/app/b', '/other', '/app/c']) await must('put', key, 'x')
  for (const key of ['/app/a', '/app/b', '/app/c']) await must('del', key)
  const mark = (minutes: number, revision: number) => ({ ageMs: minutes * 60_000, revision })
  marks.push(mark(50, 3), mark(30, 4), mark(10, 8))
  expect(await failure('restore', ...APP, '--time', '1h')).toContain('no revision is known')
  expect(await failure('restore', ...APP, '--time', '20m')).toContain('revision 4, 5, 6, 7 or 8')
  const { stderr } = await run(['history', ...APP, '--since', '1h'])
  const ageMs = Date.now() - Date.parse(/from before (\S+),/.exec(stderr)?.[1] ?? '')
  expect(Math.round(ageMs / 600_000)).toBe(5)
  const history = await must('history', ...APP, '--since', '20m')
  expect(history.match(/^\d+/gm)?.map(Number)).toEqual([5, 6, 7, 8])
  expect(history).toContain(
    'decline: 3 keys from revision 6 to 8. To undo it, restore with --undo 6..8',
  )
  expect(await must('restore', ...APP, '--time', '40m')).toContain('Restored from revision 3')
  expect(await keys()).toBe('/app/a x /app/b x')
})

test('an exact restore that fails has named the revision that undoes it', async () => {
  const { must, failure } = await member()
  for (const key of ['/app/a', '/app/b']) await must('put', key, 'x')
  await must('del', ...APP)
  await must('tenant', 'add', 'app', '--prefix', '/app/', '--max-keys', '1')
  expect(await failure('restore', ...APP, '--rev', '3', '--exact', '--yes')).toMatch(
    /before this run are at revision 4.*limit of 1 keys/s,
  )
})

test('permissions for the range are enough, and a key that cannot return is a failure', async () => {
  const { must, run, grant } = await member({ maxTxnOps: 2, maxRequestBytes: 1000, bcryptCost: 4 })
  const [own, shared] = [await grant(), await grant()]
  await must('put', '/other', 'x', '--lease', shared)
  await must('put', '/app/shared', 'x', '--lease', shared)
  await must('put', '/app/own', 'x', '--lease', own)
  await must('put', `/app/${'large'.repeat(120)}`, 'x')
  for (const key of ['/app/a', '/app/b', '/one']) await must('put', key, 'x')
  await must('del', ...APP)
  await must('del', '/one')
  await must('role', 'add', 'app')
  await must('role', 'grant-permission', 'app', 'readwrite', ...APP)
  await must('role', 'grant-permission', 'app', 'readwrite', '/one')
  for (const name of ['root', 'app']) {
    await must('user', 'add', `${name}:secret`)
    await must('user', 'grant-role', name, name)
  }
  await must('auth', 'enable')
  const user = '--user=app:secret'
  expect(await must(user, 'history', ...APP)).toContain('restore with --undo 9')
  expect(await must(user, 'restore', '/one', '--rev', '8')).toContain('1 recreated')
  const { code, stdout } = await run([user, 'restore', ...APP, '--rev', '8', '-w', 'json'])
  expect(JSON.parse(stdout)).toMatchObject({
    complete: false,
    recreated: { count: 3 },
    denied: { count: 1, keys: [btoa('/app/shared')] },
    tooLarge: { count: 1 },
  })
  expect(code).toBe(1)
  expect((await run([user, 'restore', '--undo', '9'])).stderr).toContain('add your range')
  expect((await run([user, 'restore', '/other', '--rev', '8'])).stderr).toContain('denied')
})

test('a compacted revision comes from a snapshot, or from encrypted backups in S3', async () => {
  const scratch = temporaryDirectory()
  const buckets = { directory: temporaryDirectory(), configureBuckets: [{ name: 'saved' }] }
  const s3 = new S3rver({ address: '127.0.0.1', port: 0, silent: true, ...buckets })
  const { port } = await s3.run()
  onTestFinished(() => s3.close().finally(vi.unstubAllEnvs))
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'S3RVER')
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'S3RVER')
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true')
  vi.stubEnv('TMPDIR', scratch)
  const location = `s3://saved/etcd?endpoint=http://127.0.0.1:${port}&region=us-east-1`
  const identity = await generateIdentity()
  const { directory, must, failure, keys } = await member({
    backupDir: location,
    backupInterval: '1s',
    backupRetention: 1000,
    backupLogInterval: '20ms',
    backupEncryptionRecipients: [await identityToRecipient(identity)],
  })
  const [keyFile, snapshot] = [join(directory, 'key'), join(directory, 'saved.db')]
  writeFileSync(keyFile, identity)
  const fromS3 = ['restore', ...APP, '--from', location, '--identity-file', keyFile]
  const eventually = (work: () => Promise<unknown>) =>
    vi.waitFor(work, { timeout: 30_000, interval: 200 })
  await must('put', '/app/a', '1')
  await eventually(() => must(...fromS3, '--rev', '2', '--dry-run'))
  await must('put', '/app/b', '1')
  await must('put', '/app/a', '2')
  await sleep(1100)
  const time = new Date().toISOString()
  await sleep(1100)
  await must('del', '/app/b')
  await must('snapshot', 'save', snapshot)
  await must('del', ...APP)
  await must('compact', '6')

  expect(await failure('restore', ...APP, '--rev', '4')).toContain('compacted: add --from')
  await must('restore', ...APP, '--from', snapshot)
  expect(await keys()).toBe('/app/a 2')
  await must('restore', ...APP, '--from', snapshot, '--rev', '3', '--exact', '--yes')
  expect(await keys()).toBe('/app/a 1 /app/b 1')
  expect(await failure('restore', ...APP, '--from', snapshot, '--rev', '6')).toContain('--rev 5')

  await must('del', ...APP)
  await eventually(() => must(...fromS3, '--time', time))
  expect(await keys()).toBe('/app/a 2 /app/b 1')
  expect(await failure(...fromS3)).toContain('needs --rev or --time')
  expect(await failure(...fromS3, '--rev', '99')).toMatch(/revision (\d+) instead, use --rev \1/)
  expect(await failure(...fromS3.slice(0, -2), '--rev', '4')).toContain('--identity-file')
  expect(await failure(...fromS3, '--time', '1ms')).toMatch(/the backups end at .* use --rev/)
  expect(readdirSync(scratch)).toEqual([])
}, 60_000)
