// Goal: automatic backups restore a member's state at any revision or time. Method: random writes
// to a real member, with restores compared against its history; then corrupt and missing files.
import { createHash } from 'node:crypto'
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { groupBackupFiles } from '../../src/backup/file-names.js'
import {
  decodeLogFile,
  encodeArchivedEntry,
  encodeLogHeader,
} from '../../src/backup/wal-archive-format.js'
import { METHODS } from '../../src/client/methods.js'
import { openDatabase, openLevelDbBackend } from '../../src/cmd/etcdutl/backend/open-backend.js'
import { counterOf, type StoredRows } from '../../src/cmd/etcdutl/backend/stored-rows.js'
import { runUtl } from '../../src/cmd/etcdutl/etcdutl-main.js'
import { Etcd } from '../../src/server/etcd.js'
import { MemoryLog } from '../api/v2/memory-log.js'
import { Prng } from '../suites/simulation/world/prng.js'

const base = join(import.meta.dirname, '../../.tmp')
mkdirSync(base, { recursive: true })
const directory = mkdtempSync(join(base, 'point-in-time-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))
const backupDir = join(directory, 'backups')
const dataDir = join(directory, 'm.etcd')
const anyPort = { listenClientUrls: ['http://127.0.0.1:0'], listenPeerUrls: ['http://127.0.0.1:0'] }
const filesIn = (path: string) => groupBackupFiles(readdirSync(path))

type Row = readonly [key: string, value: string]
let history: readonly Row[] = []
/** Between the two halves of the writes. */
const middle = { revision: 0, time: '' }

async function rowsOf(store: StoredRows, bucket: string, revisionMax = Infinity): Promise<Row[]> {
  const rows: Row[] = []
  for await (const { key, value } of store.rows(bucket)) {
    if (bucket === 'key' && counterOf(key) > revisionMax) break
    rows.push([Buffer.from(key).toString('hex'), Buffer.from(value).toString('hex')])
  }
  await store.close()
  return rows
}

async function restore(from: string, to: string, ...words: readonly string[]) {
  let err = ''
  const terminal = {
    out: () => undefined,
    err: (text: string) => {
      err += text
    },
  }
  const target = join(directory, to)
  // With a trailing slash, as shell completion adds.
  const all = [
    'snapshot',
    'restore',
    from,
    '--data-dir',
    `${target}/`,
    '--bump-revision=0',
    ...words,
  ]
  const code = await runUtl(all, terminal)
  return { code, err: err.replace(/^\d{4}-.*\n/gm, ''), db: join(target, 'member/snap/db'), target }
}

beforeAll(async () => {
  const start = () =>
    Etcd.start({
      ...anyPort,
      name: 'm',
      dataDir,
      enableV2: true,
      snapshotCount: 50,
      backupDir,
      backupInterval: '1s',
      backupRetention: 100,
      backupLogInterval: '20ms',
    })
  let etcd = await start()
  await vi.waitFor(() => expect(filesIn(backupDir).stores).not.toEqual([]), { timeout: 20_000 })
  const random = new Prng(7)
  const write = async (count: number) => {
    const store = etcd.client()
    for (let at = 0; at < count; at += 1) {
      const key = `k${random.below(20)}`
      if (random.below(5) === 0) await store.delete(key)
      else await store.put(key, `v${at}`)
    }
    return store.put('end', 'x')
  }
  middle.revision = await write(150)
  const keys = new URL('/v2/keys/old', etcd.clientUrl)
  await fetch(keys, { method: 'PUT', body: new URLSearchParams({ value: 'first' }) })
  await etcd.client().lease(500)
  await etcd.client().rpc.call(METHODS.userAdd, { name: 'early', options: { noPassword: true } })
  await new Promise((resolve) => setTimeout(resolve, 20))
  middle.time = new Date().toISOString()
  await new Promise((resolve) => setTimeout(resolve, 20))
  // The WAL archive continues across a restart.
  await etcd.stop()
  etcd = await start()
  await etcd.client().rpc.call(METHODS.userAdd, { name: 'late', options: { noPassword: true } })
  await write(150)
  await fetch(new URL('/v2/keys/old', etcd.clientUrl), {
    method: 'PUT',
    body: new URLSearchParams({ value: 'second' }),
  })
  await etcd.stop()
  history = await rowsOf(await openLevelDbBackend(dataDir, new MemoryLog()), 'key')
}, 60_000)

test('a restore at a revision has exactly the history up to it', async () => {
  const newest = counterOf(Buffer.from(history.at(-1)?.[0] ?? '', 'hex'))
  for (const revision of [3, middle.revision, middle.revision + 77, newest]) {
    const { code, err, db } = await restore(
      ...([backupDir, `at-${revision}`, '--to-revision', `${revision}`] as const),
    )
    expect([code, err]).toEqual([0, ''])
    const expected = history.filter(([key]) => counterOf(Buffer.from(key, 'hex')) <= revision)
    expect(await rowsOf(await openDatabase(db), 'key')).toEqual(expected)
  }
  const late = await restore(backupDir, 'late', '--to-revision', `${newest + 1}`)
  expect(late.err).toContain(
    `revision ${newest + 1} is not in them: the backups end at revision ${newest} of`,
  )
})

test('a restore to a time has the v2 and v3 keys, users and leases of that time', async () => {
  const { code, err, target } = await restore(backupDir, 'time', '--to-time', middle.time)
  expect([code, err]).toEqual([0, ''])
  const etcd = await Etcd.start({
    ...anyPort,
    name: 'default',
    dataDir: target,
    enableV2: true,
  })
  try {
    const { rpc } = etcd.client()
    expect((await etcd.client().get('end'))?.modRevision).toBe(middle.revision)
    expect((await rpc.call(METHODS.userList, {})).users).toEqual(['early'])
    expect((await rpc.call(METHODS.leaseLeases, {})).leases).toHaveLength(1)
    const old = await fetch(new URL('/v2/keys/old', etcd.clientUrl))
    expect(await old.json()).toMatchObject({ node: { value: 'first' } })
  } finally {
    await etcd.stop()
  }
})

test('a restore to a time that is ambiguous after a clock step is rejected', async () => {
  const copy = join(directory, 'twice')
  cpSync(backupDir, copy, { recursive: true })
  const wanted = Date.parse(middle.time)
  const { positions: places, logs } = filesIn(copy)
  const place = places.findLast(({ timeMs }) => timeMs <= wanted)
  const ahead = logs.find(({ first }) => first > (place?.index ?? 0))?.name ?? ''
  const content = readFileSync(join(copy, ahead)).subarray(0, -32)
  const { cluster, entries } = decodeLogFile(content, { name: ahead, cluster: undefined })
  const frames = entries.map(({ entry }) =>
    encodeArchivedEntry({ entry, timeMs: wanted + 3_600_000 }),
  )
  const changed = Buffer.concat([encodeLogHeader(cluster), ...frames])
  const sum = createHash('sha256').update(changed).digest()
  writeFileSync(join(copy, ahead), Buffer.concat([changed, sum]))
  const { err } = await restore(copy, 'time-twice', '--to-time', middle.time)
  expect(err).toMatch(
    /clock was adjusted .* may be revision \d+, or a later one up to revision \d+: /,
  )
})

test('a missing or corrupt WAL archive file is reported with the last restorable revision', async () => {
  const copy = join(directory, 'copy')
  mkdirSync(copy)
  const { stores, positions: places, logs } = filesIn(backupDir)
  const [place] = places
  const behind = logs.filter(({ first }) => first > (place?.index ?? 0))
  const kept = [stores[0], place, ...logs].flatMap((file) =>
    file === undefined ? [] : [file.name],
  )
  for (const name of kept) copyFileSync(join(backupDir, name), join(copy, name))
  const damaged = behind[5]?.name ?? ''
  const bytes = readFileSync(join(copy, damaged))
  bytes[30] = (bytes[30] ?? 0) ^ 1
  writeFileSync(join(copy, damaged), bytes)
  const first = await restore(copy, 'damaged')
  expect(first.err).toMatch(
    new RegExp(`^Error: ${damaged} is corrupt: .*: the backups end at revision \\d+ of `),
  )
  rmSync(join(copy, damaged))
  const second = await restore(copy, 'gap')
  const { first: from, last } = behind[5] ?? { first: 0, last: 0 }
  expect(second.err).toContain(`entries ${from} to ${last} are missing before ${behind[6]?.name}`)
  const reached = /end at revision (\d+)/.exec(second.err)?.[1] ?? ''
  expect(await restore(copy, 'reached', '--to-revision', reached)).toMatchObject({
    code: 0,
    err: '',
  })
  expect(readdirSync(join(directory, 'reached'))).toEqual(['member'])
})
