// Goal: a snapshot carries the v2 store, only to those who may read it, and every kind of restore
// brings it back. Method: in-process members, saved by `etcdctl`, and read again after a restore.
import { createHash } from 'node:crypto'
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { groupBackupFiles } from '../../../src/backup/file-names.js'
import { errors } from '../../../src/base/errors.js'
import { openDatabase } from '../../../src/cmd/etcdutl/backend/open-backend.js'
import {
  changedBuckets,
  counterBytes,
  textRow,
} from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { writeDatabase } from '../../../src/cmd/etcdutl/datadir/write-files.js'
import { Etcd, type EtcdOptions } from '../../../src/server/etcd.js'
import { BUCKETS } from '../../../src/store/backend/buckets.js'
import { originOfDatabase } from '../../../src/store/backend/snapshot-origin.js'
import { V2_BUCKET } from '../../../src/store/backend/v2-bucket.js'
import { fnv1a, HEADER_BYTES, META } from '../../../src/store/bolt/bolt-format.js'
import { etcdutl } from '../../backup/run-etcdutl.js'
import { until } from '../../support/until.js'
import { Operator } from '../etcdctl/pasted-command.js'
import { readDatabase } from './offline.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
mkdirSync(TMP, { recursive: true })
const directory = mkdtempSync(join(TMP, 'v2-data-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))
const at = (...names: string[]): string => join(directory, ...names)

/** More than one chunk of the encoding. */
const LARGE = 'é'.repeat(200_000)
const KEYS = { early: 'one', '_hidden/late': 'two', a: `a${LARGE}`, b: `b${LARGE}` }
const basic = (user: string): string => `Basic ${Buffer.from(user).toString('base64')}`

async function using<Result>(
  name: string,
  work: (etcd: Etcd) => Promise<Result>,
  options: EtcdOptions = {},
): Promise<Result> {
  const etcd = await Etcd.start({
    dataDir: at(name),
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
    initialAdvertisePeerUrls: ['http://localhost:2380'],
    bcryptCost: 4,
    ...options,
  })
  return work(etcd).finally(() => etcd.stop())
}

async function put(etcd: Etcd, path: string, body?: string | URLSearchParams): Promise<void> {
  const headers = { authorization: basic('root:pw') }
  const response = await fetch(`${etcd.clientUrl}/v2/${path}`, {
    method: 'PUT',
    headers,
    ...(body && { body }),
  })
  expect(response.ok, await response.text()).toBe(true)
}
const putKey = (etcd: Etcd, key: string, value: string) =>
  put(etcd, `keys/${key}`, new URLSearchParams({ value }))

const save = (etcd: Etcd, name: string, ...flags: string[]) =>
  new Operator(['--endpoints', etcd.clientUrl, ...flags]).ctl('snapshot', 'save', at(name))

/** The names of those keys that a member has with the right value. */
const keysIn = (name: string, options: EtcdOptions = {}): Promise<string[]> =>
  using(
    name,
    async (etcd) => {
      const found: string[] = []
      for (const [key, value] of Object.entries(KEYS)) {
        const headers = { authorization: basic('root:pw') }
        const response = await fetch(`${etcd.clientUrl}/v2/keys/${key}`, { headers })
        const { node } = (await response.json()) as { node?: { value: string } }
        if (node?.value === value) found.push(key)
      }
      return found
    },
    options,
  )
const ALL = Object.keys(KEYS)

async function restore(file: string, name: string, ...flags: string[]): Promise<string> {
  const { code, log } = await etcdutl('snapshot', 'restore', file, '--data-dir', at(name), ...flags)
  expect(code, log).toBe(0)
  return log
}

beforeAll(async () => {
  await using('source', async (etcd) => {
    await etcd.client().put('v3', 'value')
    await save(etcd, 'without.db')
    await putKey(etcd, 'early', KEYS.early)
  })
  cpSync(at('source'), at('early'), { recursive: true })
  await using('source', async (etcd) => {
    for (const [key, value] of Object.entries(KEYS).slice(1)) await putKey(etcd, key, value)
    await save(etcd, 'saved.db')
  })
})

test("a snapshot without v2 data has only etcd's buckets", () => {
  expect(readDatabase(at('without.db')).buckets()).toEqual(BUCKETS)
  expect([...readDatabase(at('saved.db')).entries(V2_BUCKET)].length).toBeGreaterThan(2)
})

test('a restore brings the v2 keys back, and leaves no copy in the backend', async () => {
  await restore(at('saved.db'), 'restored')
  expect(readDatabase(at('restored/member/snap/db')).buckets()).toEqual(BUCKETS)
  expect(await keysIn('restored')).toEqual(ALL)
})

test('v2 data of another index is not restored', async () => {
  const store = await openDatabase(at('saved.db'))
  const meta = { puts: [textRow('consistent_index', counterBytes(1000))] }
  await writeDatabase(at('stale.db'), changedBuckets(store, new Map([['meta', meta]])))
  await store.close()
  expect(await restore(at('stale.db'), 'stale', '--skip-hash-check')).toContain('outdated v2 data')
  expect(await keysIn('stale')).toEqual([])
})

test('v2 data in a file that an offline tool has changed needs --v2-data', async () => {
  // A transaction of bbolt that changes no row writes the other meta page, with the next id.
  const bytes = readFileSync(at('saved.db'))
  const meta = bytes.subarray(HEADER_BYTES, HEADER_BYTES + META.bytes)
  meta.writeBigUInt64LE(2n, 48)
  meta.writeBigUInt64LE(fnv1a(meta.subarray(0, META.checkedBytes)), META.checkedBytes)
  writeFileSync(at('changed.db'), bytes)
  expect(originOfDatabase(readDatabase(at('saved.db')))).toBeDefined()
  expect(originOfDatabase(readDatabase(at('changed.db')))).toBeUndefined()
  const words = [
    'snapshot',
    'restore',
    at('changed.db'),
    '--skip-hash-check',
    '--data-dir',
    at('x'),
  ]
  expect((await etcdutl(...words)).error).toMatch(/--v2-data=restore.*--v2-data=omit/)
  expect((await etcdutl(...words, '--v2-data=yes')).error).toContain('must be "restore" or "omit"')
  await restore(at('changed.db'), 'forced', '--skip-hash-check', '--v2-data=restore')
  await restore(at('changed.db'), 'omitted', '--skip-hash-check', '--v2-data=omit')
  expect([await keysIn('forced'), await keysIn('omitted')]).toEqual([ALL, []])
})

test('corrupt v2 data fails a restore that skips the hash check', async () => {
  const bytes = readFileSync(at('saved.db'))
  bytes.write('"Value":"eno"', bytes.indexOf('"Value":"one"'))
  writeFileSync(at('corrupt.db'), bytes)
  const flags = ['--data-dir', at('corrupt'), '--skip-hash-check']
  const { code, error } = await etcdutl('snapshot', 'restore', at('corrupt.db'), ...flags)
  expect([code, error]).toEqual([1, expect.stringContaining('bucket v2store is corrupt')])
})

test.each([
  ['1m', 'gzip'],
  ['0s', undefined],
] as const)('an automatic backup with a WAL archive of %s has them', async (interval, compression) => {
  const backupDir = at(`backups-${interval}`)
  const stores = () => groupBackupFiles(readdirSync(backupDir)).stores
  mkdirSync(backupDir)
  cpSync(at('source'), at(`source-${interval}`), { recursive: true })
  await using(`source-${interval}`, () => until(() => stores().length > 0), {
    backupDir,
    backupInterval: '300ms',
    backupLogInterval: interval,
    ...(compression && { backupCompression: compression }),
  })
  const name = stores()[0]?.name ?? ''
  cpSync(join(backupDir, name), at(name))
  if (compression === undefined) expect(originOfDatabase(readDatabase(at(name)))).toBeDefined()
  await restore(at(name), `from-${interval}`)
  expect(await keysIn(`from-${interval}`)).toEqual(ALL)
})

test('a backup without the bucket gets them from its position file', async () => {
  const name = groupBackupFiles(readdirSync(at('backups-1m'))).stores[0]?.name ?? ''
  cpSync(at('backups-1m'), at('older'), { recursive: true })
  writeFileSync(at('plain.db'), gunzipSync(readFileSync(at('older', name))))
  const store = await openDatabase(at('plain.db'))
  const path = at('older', name.replace(/\.gz$/, ''))
  await writeDatabase(path, changedBuckets({ ...store, buckets: BUCKETS }, new Map()))
  await store.close()
  await restore(path, 'from-position', '--skip-hash-check')
  expect(await keysIn('from-position')).toEqual(ALL)
})

test('a rescue takes the v2 keys from a snapshot that is newer than the directory', async () => {
  const { log, out } = await etcdutl(
    'rescue',
    at('early'),
    at('saved.db'),
    '--data-dir',
    at('rescued'),
  )
  expect(out, log).not.toContain('v2 keys')
  expect(await keysIn('rescued')).toEqual(ALL)
})

const readKeys = (name: string, ...keys: string[]) =>
  using(name, (etcd) => Promise.all(keys.map(async (key) => (await etcd.client().get(key))?.value)))

describe.each([
  ['bumped', [], 'belongs to another cluster', /its history differs/],
  [
    'unbumped',
    ['--bump-revision=0'],
    'its history differs',
    /records no history id.*add --skip-restore-check/,
  ],
])('a rescue after a %s restore', (name, flags, reason, withoutRecord) => {
  const file = (what: string): string => at(`${name}-${what}.db`)

  // The restored member has its old id, and its Raft log starts again.
  beforeAll(async () => {
    await using(`${name}-old`, async (etcd) => {
      await etcd.client().put('base', 'old')
      await save(etcd, `${name}-base.db`)
      for (let round = 0; round < 20; round++) await etcd.client().put('undone', 'old')
      await save(etcd, `${name}-undone.db`)
    })
    await restore(file('base'), name, ...flags)
    await using(name, async (etcd) => {
      await etcd.client().put('k', 'saved')
      await save(etcd, `${name}-later.db`)
      await etcd.client().put('k', 'last')
    })
    rmSync(at(name, 'member/leveldb'), { recursive: true })
  })

  test('rejects a backup from before it, even with --skip-restore-check', async () => {
    const { error } = await etcdutl('rescue', at(name), file('undone'), '--skip-restore-check')
    expect(error).toContain(reason)
  })

  test('rejects that backup also if it has no record', async () => {
    const store = await openDatabase(file('undone'))
    await writeDatabase(file('plain'), changedBuckets(store, new Map()))
    await store.close()
    appendFileSync(
      file('plain'),
      createHash('sha256')
        .update(readFileSync(file('plain')))
        .digest(),
    )
    const { error } = await etcdutl('rescue', at(name), file('plain'))
    expect(error).toMatch(withoutRecord)
  })

  test('accepts a later backup, if the directory has the history id', async () => {
    const copy = `${name}-copy`
    cpSync(at(name), at(copy), { recursive: true })
    rmSync(at(copy, 'member/imported.db'))
    const { error } = await etcdutl(
      'rescue',
      at(copy),
      file('later'),
      '--data-dir',
      at(`${copy}-new`),
    )
    expect(error || (await readKeys(`${copy}-new`, 'base', 'k'))).toEqual(['old', 'last'])
    rmSync(at(copy, 'member/history'))
    const sources = ['rescue', at(copy), file('later')]
    expect((await etcdutl(...sources)).error).toContain('no directory has a history id')
    expect((await etcdutl(...sources, '--skip-restore-check')).out).toContain(
      '--skip-restore-check',
    )
  })

  test('rejects a repetition with another bump if the original revision is unknown', async () => {
    const copy = `${name}-unknown`
    cpSync(at(name), at(copy), { recursive: true })
    for (const own of ['imported.db', 'history']) rmSync(at(copy, 'member', own))
    await restore(file('base'), `${copy}-again`)
    const { error } = await etcdutl('rescue', at(copy), at(`${copy}-again`))
    expect(error).toMatch(/different clusters/)
  })

  test('accepts the repetition of the restore that its error describes', async () => {
    rmSync(at(name, 'member/imported.db'))
    const { error } = await etcdutl('rescue', at(name), file('base'))
    const [bump = ''] = /--bump-revision[^,]*/.exec(error) ?? []
    await restore(file('base'), `${name}-again`, ...bump.split(' '))
    const sources = [at(name), at(`${name}-again`)]
    const rescued = await etcdutl('rescue', ...sources, '--data-dir', at(`${name}-new`))
    expect(rescued.error || (await readKeys(`${name}-new`, 'base', 'k'))).toEqual(['old', 'last'])
  })
})

test('a rescue accepts a later backup if the last writes of the WAL changed nothing', async () => {
  const writeAndSave = async (etcd: Etcd) => {
    await etcd.client().delete('missing')
    cpSync(at('unchanged'), at('unchanged-killed'), { recursive: true })
    await putKey(etcd, 'early', KEYS.early)
    await save(etcd, 'unchanged.db')
  }
  await using('unchanged', (etcd) => etcd.client().put('flushed', 'value'))
  await using('unchanged', writeAndSave, { backendBatchInterval: 3_600_000 })
  const sources = [at('unchanged-killed'), at('unchanged.db')]
  await etcdutl('rescue', ...sources, '--data-dir', at('unchanged-rescued'))
  expect(await keysIn('unchanged-rescued')).toEqual(['early'])
})

describe('a snapshot as member/snap/db', () => {
  test.each([false, true])('replaces an older v2 store; forced: %s', async (forceNewCluster) => {
    const name = `as-db-${forceNewCluster}`
    cpSync(at('early'), at(name), { recursive: true })
    rmSync(at(name, 'member/leveldb'), { recursive: true })
    cpSync(at('saved.db'), at(name, 'member/snap/db'))
    expect(await keysIn(name, { forceNewCluster })).toEqual(ALL)
    expect(await keysIn(name)).toEqual(ALL)
  })

  test('keeps the later v2 writes of the WAL', async () => {
    cpSync(at('source'), at('later'), { recursive: true })
    await using('later', (etcd) => putKey(etcd, 'early', 'changed'))
    rmSync(at('later/member/leveldb'), { recursive: true })
    cpSync(at('saved.db'), at('later/member/snap/db'))
    expect(await keysIn('later')).toEqual(ALL.slice(1))
  })

  test('is rescued with its v2 keys if there is no WAL', async () => {
    mkdirSync(at('bare/member/snap'), { recursive: true })
    cpSync(at('saved.db'), at('bare/member/snap/db'))
    await etcdutl('rescue', at('bare'), '--data-dir', at('bare-rescued'))
    expect(await keysIn('bare-rescued')).toEqual(ALL)
  })
})

test('with only v2 authentication, a snapshot and hidden keys need a v2 root user', async () => {
  cpSync(at('source'), at('protected'), { recursive: true })
  const expectProtected = async (etcd: Etcd): Promise<void> => {
    for (const user of ['', 'root:wrong', 'ann:pw', 'nobody:pw', '../users/ann:pw']) {
      const { code, stderr } = await save(etcd, 'denied.db', `--user=${user}`)
      expect([code, stderr], user).toEqual([
        5,
        expect.stringContaining(errors.V2_ROOT_NEEDED.message),
      ])
    }
    expect(await save(etcd, 'protected.db', '--user=root:pw')).toMatchObject({ code: 0 })
    const download = async (headers: Record<string, string>): Promise<string> => {
      const url = `${etcd.clientUrl}/v3/maintenance/snapshot`
      return (await fetch(url, { method: 'POST', body: '{}', headers })).text()
    }
    expect(await download({})).not.toContain('"blob"')
    expect(await download({ 'Etcd-Authorization': basic('root:pw') })).toContain('"blob"')
  }
  await using('protected', async (etcd) => {
    for (const user of ['root', 'ann'])
      await put(etcd, `auth/users/${user}`, JSON.stringify({ user, password: 'pw' }))
    await put(etcd, 'auth/enable')
    await expectProtected(etcd)
    await put(
      etcd,
      'auth/roles/reader',
      JSON.stringify({ role: 'reader', permissions: { kv: { read: ['/*'] } } }),
    )
    await put(etcd, 'auth/users/ann', JSON.stringify({ user: 'ann', grant: ['reader'] }))
    const list = async (user: string, query: string) => {
      const headers = { authorization: basic(user) }
      const response = await fetch(`${etcd.clientUrl}/v2/keys/?${query}`, { headers })
      return [response.status, (await response.text()).includes('_hidden')]
    }
    expect(await list('ann:pw', '')).toEqual([200, false])
    expect(await list('ann:pw', 'hidden=true')).toEqual([401, false])
    expect(await list('root:pw', 'hidden=true')).toEqual([200, true])
  })
  await restore(at('protected.db'), 'still-protected')
  expect(await keysIn('still-protected')).toEqual(ALL)
  await using(
    'still-protected',
    async (etcd) => {
      await expectProtected(etcd)
      const operator = new Operator(['--endpoints', etcd.clientUrl, '--user=root:pw'])
      await operator.ctl('user', 'add', 'root:v3')
      await operator.ctl('auth', 'enable')
      expect(await save(etcd, 'v3.db', '--user=root:v3')).toMatchObject({ code: 0 })
    },
    { enableV2: false },
  )
})
