// Goal: compressed and encrypted backups restore, reveal no data, and fail cleanly with a wrong key
// or a truncated file. Method: one member writes plain backups, and then encoded ones to the same
// directory.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { BackupDecoder } from '../../src/backup/backup-decoder.js'
import { BackupEncoder } from '../../src/backup/backup-encoder.js'
import { DirectoryTarget } from '../../src/backup/directory-target.js'
import { groupBackupFiles } from '../../src/backup/file-names.js'
import type { EtcdSettings } from '../../src/config/etcd-settings.js'
import { Etcd } from '../../src/server/etcd.js'
import { etcdutl } from './run-etcdutl.js'

const base = join(import.meta.dirname, '../../.tmp')
mkdirSync(base, { recursive: true })
const root = mkdtempSync(join(base, 'encoded-backups-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))
const [backupDir, dataDir, restored] = [
  join(root, 'backups'),
  join(root, 'm.etcd'),
  join(root, 'restored'),
]
const SECRET = 'a value that must stay secret'

async function newKey(name: string) {
  const identity = await generateIdentity()
  const file = join(root, name)
  writeFileSync(file, `# created: today\n${identity}\n`)
  return {
    identity,
    file,
    flag: `--identity-file=${file}`,
    recipient: await identityToRecipient(identity),
  }
}
const [oldKey, currentKey, wrongKey] = [
  await newKey('old'),
  await newKey('current'),
  await newKey('wrong'),
]

const start = (settings: EtcdSettings): Promise<Etcd> =>
  Etcd.start({
    dataDir,
    backupDir,
    backupInterval: '200ms',
    backupRetention: 1000,
    backupLogInterval: '20ms',
    enableV2: true,
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
    ...settings,
  })
const files = () => groupBackupFiles(readdirSync(backupDir))
const newestSnapshot = (): string => files().stores.at(-1)?.name ?? ''

/** The revision that a restore reaches, or its error. A failed restore must leave nothing. */
async function restore(path: string, ...flags: readonly string[]): Promise<number | string> {
  const { code, error } = await etcdutl(
    'snapshot',
    'restore',
    path,
    '--data-dir',
    restored,
    '--bump-revision=0',
    ...flags,
  )
  expect(existsSync(restored)).toBe(code === 0)
  if (code !== 0) return error
  const { out } = await etcdutl('snapshot', 'status', restored, '-w', 'json')
  rmSync(restored, { recursive: true })
  return (JSON.parse(out) as { readonly revision: number }).revision
}

/** Waits until a snapshot with this revision is complete. */
function snapshotOf(revision: number): Promise<void> {
  const check = (): void => {
    const { positions, stores } = files()
    const newest = positions.find(({ timeMs }) => timeMs === stores.at(-1)?.timeMs)
    expect(newest?.revision).toBe(revision)
  }
  return vi.waitFor(check, { timeout: 60_000 })
}

beforeAll(async () => {
  mkdirSync(backupDir)
  let etcd = await start({})
  await etcd.client().put('plain', 'x')
  await snapshotOf(2)
  await etcd.stop()
  etcd = await start({
    backupCompression: 'gzip',
    backupEncryptionRecipients: [oldKey.recipient, currentKey.recipient],
  })
  const body = new URLSearchParams({ value: SECRET })
  await fetch(new URL('/v2/keys/secret', etcd.clientUrl), { method: 'PUT', body })
  await etcd.client().put('secret', SECRET)
  await snapshotOf(3)
  await etcd.stop()
})

test('no file contains a value in plain text', () => {
  expect(newestSnapshot()).toMatch(/\.db\.gz\.age$/)
  expect(files().logs.at(-1)?.name).toMatch(/\.log\.gz\.age$/)
  const names = readdirSync(backupDir)
  expect(names.filter((name) => readFileSync(join(backupDir, name)).includes(SECRET))).toEqual([])
})

test('each recipient can restore the directory or a renamed file', async () => {
  expect(await restore(backupDir, oldKey.flag, wrongKey.flag)).toBe(3)
  const renamed = join(root, 'renamed')
  cpSync(join(backupDir, newestSnapshot()), renamed)
  expect(await restore(renamed, currentKey.flag)).toBe(3)
  expect((await etcdutl('snapshot', 'status', renamed)).error).toContain('compressed or encrypted')
  expect(await restore(join(backupDir, files().stores[0]?.name ?? ''))).toBeLessThan(3)
})

test('a missing, wrong or malformed key is an error that does not quote the key', async () => {
  expect(await restore(backupDir)).toContain('is encrypted: pass its age identity with --identity')
  expect(await restore(backupDir, wrongKey.flag, '--accept-data-loss')).toContain('for another key')
  expect(await restore(backupDir, `--identity-file=${oldKey.identity}`)).toBe(
    'Error: cannot read --identity-file: give a path, not a key\n',
  )
  writeFileSync(wrongKey.file, oldKey.identity.slice(0, -1))
  expect(await restore(backupDir, wrongKey.flag)).toBe(
    'Error: --identity-file contains an invalid key: check it for typos\n',
  )
  writeFileSync(wrongKey.file, oldKey.recipient)
  expect(await restore(backupDir, wrongKey.flag)).toContain('is not an age identity file')
})

test('a restore avoids a truncated snapshot, and verification reports it', async () => {
  const verify = (path: string) => etcdutl('snapshot', 'list', path, '--verify', oldKey.flag)
  expect(await verify(backupDir)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/ to revision 3 of .*\n {2}Verified: +restored revision 3\n$/),
  })
  const copy = join(root, 'truncated')
  cpSync(backupDir, copy, { recursive: true })
  const file = join(copy, newestSnapshot())
  truncateSync(file, statSync(file).size - 1)
  const problem = `${newestSnapshot()} is corrupt: it is truncated or invalid`
  expect(await restore(file, oldKey.flag)).toContain(problem)
  expect(await restore(copy, oldKey.flag)).toBe(3)
  expect(await verify(copy)).toMatchObject({ code: 1, error: expect.stringContaining(problem) })
})

test('a listing without the key shows what the file names tell', async () => {
  const { code, out } = await etcdutl('snapshot', 'list', backupDir)
  expect(code).toBe(0)
  expect(out).toMatch(/Restorable: +revision \d .* to revision 2 of/)
  expect(out).toMatch(
    /Needs a key: revision \d .* to revision 3 of .*\nNot read: .*--identity-file/,
  )
  expect((await etcdutl('snapshot', 'list', backupDir, '--verify')).code).toBe(1)
})

test('--max-age fails the verification of old backups', async () => {
  const list = (...flags: readonly string[]) =>
    etcdutl('snapshot', 'list', backupDir, oldKey.flag, ...flags)
  expect((await list('--verify', '--max-age=24h')).error).toBe('')
  expect(await list('--verify', '--max-age=1ms')).toMatchObject({
    code: 1,
    error: expect.stringContaining('which is older than --max-age 1ms'),
  })
  expect((await list('--max-age=24h')).error).toBe('Error: --max-age requires --verify\n')
})

test('a snapshot under the name of another is neither restored nor verified', async () => {
  const copy = join(root, 'swapped')
  cpSync(backupDir, copy, { recursive: true })
  const file = join(copy, newestSnapshot())
  cpSync(join(copy, files().stores[0]?.name ?? ''), file)
  const problem = `${newestSnapshot()} is not the snapshot that its name says`
  expect(await restore(file)).toContain(problem)
  expect(await restore(copy, oldKey.flag)).toBe(3)
  const { error } = await etcdutl('snapshot', 'list', copy, '--verify', oldKey.flag)
  expect(error).toContain(problem)
})

test('a restore of one file prints the command that restores the newer writes', async () => {
  const file = join(backupDir, files().stores[0]?.name ?? '')
  const flags = ['--data-dir', restored, '--bump-revision', '100', '--mark-compacted', oldKey.flag]
  const { log } = await etcdutl('snapshot', 'restore', file, ...flags)
  rmSync(restored, { recursive: true })
  const [, command = ''] = /has up to \d+ newer writes .*"command": "etcdutl (.*)"/.exec(log) ?? []
  const again = await etcdutl(...command.split(' '))
  rmSync(restored, { recursive: true })
  expect(again.log).toContain('"new-latest-revision": 103')
  expect(again.log).not.toContain('left out')
})

test('a signal removes the decrypted data of a restore', async () => {
  // The restore blocks while it reads the snapshot from this pipe.
  const copy = join(root, 'interrupted')
  cpSync(backupDir, copy, { recursive: true })
  rmSync(join(copy, newestSnapshot()))
  execFileSync('mkfifo', [join(copy, newestSnapshot())])
  const words = ['snapshot', 'restore', copy, '--data-dir', restored, oldKey.flag]
  const child = spawn(process.execPath, [join(base, '../bin/etcdutl'), ...words])
  onTestFinished(() => void child.kill('SIGKILL'))
  const pipe = await open(join(copy, newestSnapshot()), 'w')
  expect(existsSync(restored)).toBe(true)
  child.kill('SIGINT')
  expect(await once(child, 'exit')).toEqual([null, 'SIGINT'])
  await pipe.close()
  expect(existsSync(restored)).toBe(false)
})

test('newer files outside the timeline fail a restore unless the loss is accepted', async () => {
  const { stores, positions, logs } = files()
  const plain = [stores[0], positions[0]].map((file) => file?.name ?? '')
  const copyOf = (name: string, names: readonly string[]): string => {
    for (const one of names) cpSync(join(backupDir, one), join(root, name, one))
    return join(root, name)
  }
  const loose = copyOf('loose', [...plain, newestSnapshot()])
  expect(await restore(loose, oldKey.flag)).toContain('has revision 3 but no WAL position')
  expect(await restore(loose, oldKey.flag, '--accept-data-loss')).toBeLessThan(3)
  const stray = copyOf('stray', plain)
  const log = logs.at(-1)?.name ?? ''
  cpSync(join(backupDir, log), join(stray, log.replace(/^etcd-\w+/, 'etcd-ab1')))
  expect(await restore(stray, oldKey.flag)).toContain('has newer entries, but no snapshot')
  const alone = copyOf('alone', [newestSnapshot()])
  expect((await etcdutl('snapshot', 'list', alone, '--verify', oldKey.flag)).out).toMatch(
    /no WAL archive\)\n {2}Verified: +restored revision 3\n$/,
  )
  expect((await etcdutl('snapshot', 'list', copyOf('none', [log]), '--verify')).code).toBe(1)
})

test('rescue reads an encrypted backup', async () => {
  const words = ['rescue', dataDir, join(backupDir, newestSnapshot())]
  expect((await etcdutl(...words)).error).toContain('--identity-file')
  const rescued = await etcdutl(...words, oldKey.flag, '--data-dir', join(root, 'rescued'))
  expect(rescued).toMatchObject({ code: 0, error: '' })
})

test('a new member does not start with an invalid recipient or an unknown URL scheme', async () => {
  const withKey = (key: string) =>
    start({
      dataDir: `${dataDir}-new`,
      backupDir: `${backupDir}-new`,
      backupEncryptionRecipients: [oldKey.recipient, key],
    })
  await expect(withKey('age1typo')).rejects.toThrow('recipient 2 is not a valid age public key')
  await expect(withKey(oldKey.identity)).rejects.toThrow('never give a member the secret key')
  await expect(start({ backupDir: 'gs://bucket' })).rejects.toThrow('must be a directory or s3://')
})

test.each([
  [true, []],
  [false, [oldKey.recipient]],
])('a file of several blocks survives, and a failed source leaves none (gzip %s)', async (isCompressed, recipients) => {
  const target = new DirectoryTarget(mkdtempSync(join(root, 'blocks-')), 'ab1')
  const [encoder, decoder] = [
    new BackupEncoder({ isCompressed, recipients }),
    new BackupDecoder([oldKey.file]),
  ]
  const { signal } = new AbortController()
  const chunks = [1, 2, 3].map((fill) => Buffer.alloc(700_001, fill))
  const queue = [...chunks]
  const { name } = await encoder.write(target, 'whole', async () => queue.shift(), signal)
  expect((await decoder.read(target.read(name), name)).equals(Buffer.concat(chunks))).toBe(true)
  const failing = async () => chunks.shift() ?? Promise.reject(new Error('the backend failed'))
  await expect(encoder.write(target, 'failed', failing, signal)).rejects.toThrow('backend failed')
  expect(await target.list()).toEqual([name])
  await Promise.all([encoder.close(), decoder.close()])
})
