// Goal: `etcdutl rescue` replaces corrupt data from the WAL, another directory or a backup, and lists what it cannot
// vouch for. Method: damage to copies of a member whose WAL has only the second half of its history.
import { createHash } from 'node:crypto'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { openDatabase } from '../../../src/cmd/etcdutl/backend/open-backend.js'
import { Etcd } from '../../../src/server/etcd.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { run } from './offline.js'

const root = mkdtempSync(join(tmpdir(), 'rescue-corruption-'))
const at = (...names: string[]): string => join(root, ...names)
const URLS = ['http://127.0.0.1:0']
const SEALED = 'leveldb/segments/00000001.seg'
const OPEN = 'leveldb/segments/00000002.seg'
const WAL = 'wal/0000000000000000-0000000000000000.wal'
const KEYS = { 'old\n': '<old>', kept: '<kept2>', large: '<large>', a: '<a2>', c: '<c>', z: '<z>' }
const ignore = (): void => undefined
let count = 0
let intactHash = ''

type Post = (path: string, body: object) => Promise<unknown>

async function withMember(dataDir: string, use: (post: Post) => Promise<unknown>): Promise<void> {
  vi.stubEnv('ETCD_TEST_SEGMENT_BYTES', '2000')
  const log = { isDebugEnabled: false, debug: ignore, info: ignore, warn: ignore, error: ignore }
  const options = { dataDir, listenClientUrls: URLS, listenPeerUrls: URLS, log, onEnd: ignore }
  const etcd = await Etcd.start({ ...options, unsafeNoFsync: true }).finally(() =>
    vi.unstubAllEnvs(),
  )
  const post: Post = (path, body) =>
    fetch(`${etcd.clientUrl}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) }).then(
      (response) => response.text(),
    )
  await use(post).finally(() => etcd.stop())
}

const pair = (key: string, value: string) => ({ key: btoa(key), value: btoa(value) })
const swap = (key: string, from: string, to: string) => ({
  compare: [{ ...pair(key, from), target: 'VALUE' }],
  success: [{ requestPut: pair(key, to) }],
})
const hashOf = async (dataDir: string): Promise<string> => (await run('hashkv', dataDir)).out

/** Like a snapshot of etcd, the file has no record of its cluster. */
async function saveBackup(dataDir: string, path: string): Promise<void> {
  await run('export', dataDir, '--to', `${path}.export`)
  const bytes = readFileSync(`${path}.export/member/snap/db`)
  writeFileSync(path, Buffer.concat([bytes, createHash('sha256').update(bytes).digest()]))
}

beforeAll(async () => {
  await withMember(at('first'), async (post) => {
    await post('lease/grant', { ID: 5, TTL: 9000 })
    await post('kv/put', pair('old\n', '<old>'))
    await post('kv/put', pair('kept', '<kept1>'))
    await post('kv/put', { ...pair('kept', '<kept2>'), lease: 5 })
    await post('kv/put', pair('deleted', '<deleted>'))
  })
  await run('rescue', at('first'), '--data-dir', at('intact'), '--bump-revision=0')
  await withMember(at('intact'), async (post) => {
    await post('kv/put', pair('large', '<large>'.padEnd(2000)))
    await post('kv/put', pair('a', '<a1>'))
  })
  rmSync(at('intact/member/imported.db'))
  await saveBackup(at('intact'), at('backup.db'))
  cpSync(at('backup.db.export'), at('earlier'), { recursive: true })
  await withMember(at('intact'), async (post) => {
    await post('lease/grant', { ID: 6, TTL: 9000 })
    await post('kv/put', { ...pair('b', '<b>'), lease: 6 })
    await post('kv/txn', swap('a', '<a1>', '<a2>'))
    await post('kv/txn', swap('a', '<a1>', '<never>'))
    await post('kv/deleterange', { key: btoa('d'), range_end: btoa('e') })
    await post('lease/revoke', { ID: 6 })
    await post('kv/put', pair('c', '<c>'))
    await post('kv/put', pair('z', '<z>'))
  })
  intactHash = await hashOf(at('intact'))
}, 180_000)
afterAll(() => rmSync(root, { recursive: true }))

type Damage = (member: string) => void

const remove =
  (name: string): Damage =>
  (member) =>
    rmSync(join(member, name), { recursive: true })

/** Overwrites the bytes from one text to another. */
const overwrite =
  (name: string, from: string, to = from): Damage =>
  (member) => {
    const bytes = readFileSync(join(member, name))
    writeFileSync(join(member, name), bytes.fill(1, bytes.indexOf(from), bytes.indexOf(to) + 2))
  }

const removeLevelDb: Damage = (member) => {
  for (const name of readdirSync(join(member, 'leveldb')))
    if (name !== 'segments') remove(`leveldb/${name}`)(member)
}

function copyWith(...damages: Damage[]): string {
  const dataDir = at(`copy${count++}`)
  cpSync(at('intact'), dataDir, { recursive: true, filter: (path) => !path.endsWith('.tmp') })
  for (const damage of damages) damage(join(dataDir, 'member'))
  return dataDir
}

async function rescue(...sources: string[]) {
  const dataDir = at(`rescued${count++}`)
  const { code, err, out } = await run(
    'rescue',
    ...sources,
    '--data-dir',
    dataDir,
    '--bump-revision=0',
    '-w',
    'json',
  )
  expect([0, 7], err).toContain(code)
  const loss: { keys: { key: string; state: string }[]; other: { kind: string }[] } =
    JSON.parse(out).loss
  const keys: Record<string, string> = {}
  const { file, close } = await openDatabase(join(dataDir, 'member/snap/db'))
  for (const row of file.entries('key')) {
    const { key, value, version } = KeyValue.decode(row.value)
    if (version === 0) delete keys[Buffer.from(key).toString()]
    else keys[Buffer.from(key).toString()] = Buffer.from(value).toString().trim()
  }
  await close()
  const listed = loss.keys.map(({ key, state }) => `${state} ${atob(key)}`)
  return {
    code,
    dataDir,
    keys,
    listed,
    kinds: [...new Set(loss.other.map(({ kind }) => kind))].sort(),
  }
}

test.each<[string, () => string[]]>([
  ['a row of a sealed segment from the WAL', () => [copyWith(overwrite(SEALED, '<large>'))]],
  ['transactions and deletions from the WAL', () => [copyWith(overwrite(OPEN, '<a1>', '<c>'))]],
  ['the open segment from the WAL', () => [copyWith(remove(OPEN))]],
  ['an applied WAL entry from the backend', () => [copyWith(overwrite(WAL, '<c>'))]],
  [
    'the backend from a backup and the WAL',
    () => [copyWith(remove('leveldb')), at('backup.db'), '--skip-restore-check'],
  ],
  [
    'a segment from a backup that the WAL does not continue',
    () => [
      copyWith(remove(SEALED), overwrite(WAL, '<c>')),
      at('backup.db'),
      '--skip-restore-check',
    ],
  ],
  [
    'a row from another corrupt directory',
    () => [copyWith(overwrite(SEALED, '<old>')), copyWith(overwrite(SEALED, '<kept2>'))],
  ],
  [
    'WAL entries from another corrupt directory',
    () => [
      ...['<b>', '<c>'].map((text) => copyWith(remove('leveldb'), overwrite(WAL, text))),
      at('backup.db'),
      '--skip-restore-check',
    ],
  ],
])('recovers %s', async (_, sources) => {
  const rescued = await rescue(...sources())
  expect(rescued).toMatchObject({ code: 0, listed: [], kinds: [] })
  expect(await hashOf(rescued.dataDir)).toBe(intactHash)
})

test('a key with a lost value is listed, and does not get its previous value', async () => {
  const { code, keys, kinds, listed } = await rescue(copyWith(overwrite(SEALED, '<kept2>')))
  expect([code, listed, kinds]).toEqual([7, ['lost kept'], ['history']])
  expect(keys).toEqual({ ...KEYS, kept: undefined })
})

test('a lost old revision costs only the history up to its successor', async () => {
  const { dataDir, keys, kinds, listed } = await rescue(copyWith(overwrite(SEALED, '<kept1>')))
  expect([keys, listed, kinds]).toEqual([KEYS, [], ['history']])
  await withMember(dataDir, async (post) => {
    expect(await post('kv/range', { key: btoa('kept'), revision: 3 })).toContain('compacted')
    expect(await post('kv/range', { key: btoa('kept'), revision: 4 })).toContain(btoa('<kept2>'))
  })
})

test('a deleted key or an old value that comes back is listed', async () => {
  const { keys, kinds, listed } = await rescue(
    copyWith(remove('wal'), overwrite(OPEN, '<a2>', '<c>')),
  )
  expect(keys).toMatchObject({ a: '<a1>', deleted: '<deleted>', z: '<z>' })
  expect(listed).toEqual(
    expect.arrayContaining(['uncertain a', 'uncertain b', 'uncertain deleted']),
  )
  expect(kinds).toContain('unknown-keys')
})

test('a backend without a WAL has all keys, but may lack the latest writes', async () => {
  const { dataDir, kinds, listed } = await rescue(copyWith(remove('wal'), remove('snap')))
  expect([await hashOf(dataDir), listed, kinds]).toEqual([intactHash, [], ['latest-writes', 'v2']])
})

test('an earlier copy of the directory does not vouch for a missing WAL', async () => {
  expect((await rescue(copyWith(remove('wal')), at('earlier'))).kinds).toContain('latest-writes')
})

test('an incomplete WAL without a backend yields the keys that it wrote', async () => {
  const { keys, kinds, listed } = await rescue(copyWith(remove('leveldb')))
  expect(Object.keys(keys).sort()).toEqual(['a', 'c', 'large', 'z'])
  expect(listed).toEqual(['a', 'c', 'large', 'z'].map((key) => `uncertain ${key}`))
  expect(kinds).toContain('unknown-keys')
})

test('segments without LevelDB yield all keys, and their leases are recreated', async () => {
  const { dataDir, keys, kinds, listed } = await rescue(copyWith(removeLevelDb))
  expect([keys, listed]).toEqual([KEYS, ['uncertain a', 'uncertain kept', 'uncertain old\n']])
  expect(kinds).toContain('metadata')
  await withMember(dataDir, async (post) =>
    expect(await post('lease/timetolive', { ID: 5, keys: true })).toContain(btoa('kept')),
  )
})

test('a committed comparison with a lost value makes its writes uncertain', async () => {
  const dataDir = copyWith(overwrite(SEALED, '<old>'))
  const txn = { ...swap('old\n', '<old>', ''), success: [{ requestPut: pair('z', '<z2>') }] }
  await withMember(dataDir, (post) => post('kv/txn', txn).catch(ignore))
  expect((await rescue(dataDir)).listed).toEqual(['lost old\n', 'uncertain z'])
  expect(await rescue(dataDir, at('backup.db'), '--skip-restore-check')).toMatchObject({
    code: 0,
    keys: { z: '<z2>' },
  })
})

test('the report shows the damage, and escapes keys', async () => {
  const dataDir = copyWith(overwrite(SEALED, '<old>'))
  const { out } = await run('rescue', dataDir)
  expect(out).toContain(`${SEALED} at offset 16: the row of revision 2.0 is corrupt (key old\\n)`)
  expect(out).not.toContain('No new cluster is needed')
  expect((await run('rescue', dataDir, '--data-dir', at('shown'))).out).toContain(
    '\n  lost: old\\n\n',
  )
})

test('a backup that is corrupt, or has another history, is rejected', async () => {
  const errorWith = async (name: string) => (await run('rescue', at('intact'), at(name))).err
  writeFileSync(at('corrupt.db'), readFileSync(at('backup.db')).fill(1, 9000, 9010))
  expect(await errorWith('corrupt.db')).toContain('expected sha256')
  await saveBackup(at('first'), at('foreign.db'))
  expect(await errorWith('foreign.db')).toContain('belongs to another cluster')
  await withMember(at('backup.db.export'), (post) => post('kv/put', pair('b', '<forked>')))
  await saveBackup(at('backup.db.export'), at('forked.db'))
  expect(await errorWith('forked.db')).toContain('its history differs')
})
