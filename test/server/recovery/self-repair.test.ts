// Goal: a member with corrupt or missing files repairs itself, and never makes things worse.
// Method: members in this process on real directories, whose files the tests corrupt.

import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { SnapshotExchange } from '../../../src/member/snapshot/snapshot-exchange.js'
import { START_LOCK_NAME } from '../../../src/server/datadir/data-directory.js'
import type { Etcd, EtcdOptions } from '../../../src/server/etcd.js'
import { BackendSnapshots } from '../../../src/store/backend/backend-snapshots.js'
import { BackendView } from '../../../src/store/backend/backend-view.js'
import { engineKey, WHOLE_RANGE } from '../../../src/store/backend/buckets.js'
import { run } from '../../cmd/etcdutl/offline.js'
import { call, contentsOf, Members } from '../../suites/crash/corruption/members.js'
import { eventually } from '../../support/until.js'
import { purgeWalOf } from './purge-wal.js'

vi.setConfig({ testTimeout: 120_000 })

const NAMES = ['a', 'b', 'c']
const RECURSIVE = { recursive: true, force: true }
/** Larger than a segment, so that its segment is sealed and a start does not read it. */
const VALUE = 'precious'.repeat(200)
const SETTINGS = { snapshotCount: 5, electionTimeout: 1000, heartbeatInterval: 50 }

let root: string
let members: Members

beforeEach(() => {
  vi.stubEnv('ETCD_TEST_SEGMENT_BYTES', '1000')
  root = mkdtempSync(join(tmpdir(), 'repair-'))
  members = new Members(root)
})
afterEach(async () => {
  await members.stopAll()
  rmSync(root, RECURSIVE)
  vi.unstubAllEnvs()
})

const pathOf = (name: string, ...names: string[]) => join(members.dataDir(name), 'member', ...names)
const hasLogged = (text: string) => eventually(() => expect(members.logged.join()).toContain(text))
const idOf = async (member: Etcd) => (await call(member, 'maintenance/status')).header.member_id
const put = (member: Etcd, key: string, value: string) =>
  eventually(() => member.client().put(key, value))

const start = (name: string, options: EtcdOptions = {}) =>
  members.start(name, { ...SETTINGS, initialCluster: members.cluster(NAMES), ...options })
const startAlone = (options: EtcdOptions = {}) => members.start('a', { ...SETTINGS, ...options })

async function fill(member: Etcd): Promise<void> {
  await put(member, 'key', VALUE)
  await fetch(`${member.clientUrl}/v2/keys/old?value=kept`, { method: 'PUT' })
  for (let count = 0; count < 12; count++) await put(member, 'count', `${count}`)
  // A snapshot is saved in the background, and its spare copy comes last.
  await eventually(() => expect(existsSync(pathOf('a', 'snapshot.spare'))).toBe(true))
}

async function startFilled(options: EtcdOptions = {}) {
  const all = await Promise.all(NAMES.map((name) => start(name, options)))
  const [a, b, c] = all as [Etcd, Etcd, Etcd]
  await fill(a)
  const contents = await eventually(() => contentsOf(a))
  for (const member of all) {
    await expectContents(member, contents)
    // Writes the backend.
    await call(member, 'maintenance/hash')
  }
  return { a, b, c, contents }
}

const expectContents = (member: Etcd, contents: unknown) =>
  eventually(async () => expect(await contentsOf(member)).toEqual(contents))

function flip(path: string): void {
  const bytes = readFileSync(path)
  bytes.write('P', bytes.indexOf(VALUE))
  writeFileSync(path, bytes)
}

const corruptRow = (name: string) => flip(pathOf(name, 'leveldb/segments/00000001.seg'))
const corruptWal = (name: string) => {
  const path = pathOf(name, 'wal', readdirSync(pathOf(name, 'wal'))[0] ?? '')
  flip(path)
}

const purgeWal = (name: string): Promise<void> => purgeWalOf(members.dataDir(name))

/** Reads all rows from their files. The member stops before it responds. */
async function findCorruption(member: Etcd): Promise<void> {
  await expect(call(member, 'maintenance/snapshot')).rejects.toThrow()
}

async function recentRepairs({ clientUrl }: Etcd): Promise<string[]> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text()
  return text.match(/(?<=^etcd_server_recent_repairs ).*/gm) ?? []
}

describe('a member of a cluster', () => {
  test('fetches a backend when a read finds a corrupt row, and keeps its id and clients', async () => {
    const onEnd = vi.fn()
    const { a, b, contents } = await startFilled({ onEnd })
    const [id, url, client] = [await idOf(a), a.clientUrl, a.client()]
    const changes = client.watch('later', { fromRevision: 1 })[Symbol.asyncIterator]()
    const next = changes.next()
    corruptRow('a')
    await findCorruption(a)
    await expectContents(a, contents)
    expect([await idOf(a), a.clientUrl, await recentRepairs(a)]).toEqual([id, url, ['1']])
    await put(b, 'later', 'written')
    expect((await next).value).toMatchObject({ key: 'later', value: 'written' })
    expect((await client.get('key'))?.value).toBe(VALUE)
    expect(onEnd).not.toHaveBeenCalled()
    await a.stop()
    expect(await run('verify', '--data-dir', members.dataDir('a'))).toMatchObject({ code: 0 })
  })

  test('fetches a missing backend, and a missing v2 store', async () => {
    const { a, contents } = await startFilled()
    await a.stop()
    rmSync(pathOf('a', 'leveldb'), RECURSIVE)
    await expect(start('a', { autoRepair: false })).rejects.toThrow('[BACKEND_MISSING]')
    const repaired = await start('a')
    await expectContents(repaired, contents)
    await repaired.stop()
    await purgeWal('a')
    for (const name of ['snap', 'snapshot.spare']) rmSync(pathOf('a', name), RECURSIVE)
    await expectContents(await start('a'), contents)
    await hasLogged('SNAPSHOT_MISSING')
  })

  test('asks another peer after a corrupt copy, and counts one repair', async () => {
    const { a, contents } = await startFilled()
    await a.stop()
    rmSync(pathOf('a', 'leveldb'), RECURSIVE)
    // The first peer that is asked has an undecodable lease with valid checksums.
    const { openSnapshot } = BackendSnapshots.prototype
    const sources: BackendSnapshots[] = []
    vi.spyOn(BackendSnapshots.prototype, 'openSnapshot').mockImplementation(function (
      this: BackendSnapshots,
      ...given
    ) {
      sources.push(this)
      openSnapshot.apply(this, given)
    })
    const { engineEntries } = BackendView.prototype
    vi.spyOn(BackendView.prototype, 'engineEntries').mockImplementation(async function* (
      this: BackendView,
      range,
    ) {
      yield* engineEntries.call(this, range)
      if (range === WHOLE_RANGE && sources.at(-1) === sources[0])
        yield [{ key: engineKey('lease', new Uint8Array(8)), value: Uint8Array.of(0x10, 0xc6) }]
      return undefined
    })
    const repaired = await start('a').finally(() => vi.restoreAllMocks())
    await expectContents(repaired, contents)
    await hasLogged('discarding a fetched backend')
    expect(await recentRepairs(repaired)).toEqual(['1'])
  })

  test('votes and acknowledges entries while it waits for a backend', async () => {
    const { a, b, c } = await startFilled()
    await Promise.all([a.stop(), b.stop(), c.stop()])
    rmSync(pathOf('a', 'leveldb'), RECURSIVE)
    const repairing = start('a')
    vi.spyOn(SnapshotExchange.prototype, 'onBackendRequest').mockReturnValue()
    await put(await start('b'), 'during', 'the repair')
    vi.restoreAllMocks()
    expect((await (await repairing).client().get('during'))?.value).toBe('the repair')
  })

  test('recovers with a second corrupt member from a third that lags behind both', async () => {
    const { a, b, c } = await startFilled()
    await c.stop()
    await fill(a)
    const contents = await eventually(() => contentsOf(a))
    await expectContents(b, contents)
    await Promise.all([a.stop(), b.stop()])
    for (const name of ['a', 'b']) rmSync(pathOf(name, 'leveldb'), RECURSIVE)
    for (const member of await Promise.all(NAMES.map((name) => start(name))))
      await expectContents(member, contents)
  })

  test('keeps its backend and waits while all members are corrupt', async () => {
    const { a, b, c, contents } = await startFilled()
    const paths = NAMES.map((name) => pathOf(name, 'leveldb/segments/00000001.seg'))
    const segments = () => paths.map((path) => readFileSync(path))
    const intact = segments()
    NAMES.forEach(corruptRow)
    const before = segments()
    await Promise.all([a, b, c].map(findCorruption))
    await hasLogged('waiting for a healthy member')
    await expect(a.client({ timeoutMs: 200 }).get('key')).rejects.toThrow()
    expect(segments()).toEqual(before)
    expect(NAMES.filter((name) => existsSync(pathOf(name, 'repairs')))).toEqual([])
    for (const [at, path] of paths.entries()) writeFileSync(path, intact[at] ?? '', { flag: 'r+' })
    for (const member of [a, b, c]) await expectContents(member, contents)
  })

  test('waits for a missing --wal-dir although the others could replace it', async () => {
    const { a, contents } = await startFilled()
    const id = await idOf(a)
    await a.stop()
    const [walDir, unmounted] = [join(root, 'wal'), join(root, 'unmounted')]
    renameSync(pathOf('a', 'wal'), unmounted)
    const waiting = start('a', { walDir, join: [members.peerUrl('b')] })
    await hasLogged('may not be mounted yet')
    renameSync(unmounted, walDir)
    const resumed = await waiting
    await expectContents(resumed, contents)
    expect([await idOf(resumed), await recentRepairs(resumed)]).toEqual([id, ['0']])
  })

  test('stops when the leader finds it rolled back, and catches up from the next leader', async () => {
    const { a, b, c, contents } = await startFilled()
    const copy = join(root, 'copy')
    await a.stop()
    cpSync(members.dataDir('a'), copy, RECURSIVE)
    const current = await start('a')
    await expectContents(current, contents)
    await current.stop()
    rmSync(members.dataDir('a'), RECURSIVE)
    renameSync(copy, members.dataDir('a'))
    await expect(start('a', { autoRepair: false })).rejects.toThrow(/tocommit.*\[WAL_BEHIND\]/)
    await Promise.all([b.stop(), c.stop()])
    const report = await run('rescue', members.dataDir('a'), members.dataDir('b'))
    expect(JSON.stringify(report)).toMatch(/was rolled back.*too few are intact/)
    const waiting = start('a')
    await hasLogged('waiting for a leader that has its lost entries')
    expect(existsSync(pathOf('a', 'rolled-back'))).toBe(true)
    await Promise.all([start('b'), start('c')])
    await expectContents(await waiting, contents)
    expect(existsSync(pathOf('a', 'rolled-back'))).toBe(false)
  })

  test('with a corrupt WAL replaces itself when it gets the advised --join', async () => {
    const { a, contents } = await startFilled()
    const id = await idOf(a)
    await a.stop()
    corruptWal('a')
    const error = await start('a').catch((thrown) => thrown)
    expect(error).toMatchObject({ code: 'WAL_CORRUPT', advice: { action: 'replace-member' } })
    const urls = /--join=([^\s']*sock)/.exec(error.message)?.[1]?.split(',')
    expect(urls?.toSorted()).toEqual([members.peerUrl('b'), members.peerUrl('c')])
    const replaced = await start('a', { join: urls, listenClientUrls: a.clientUrls })
    await expectContents(replaced, contents)
    expect(await idOf(replaced)).not.toBe(id)
    expect(await recentRepairs(replaced)).toEqual(['1'])
    expect(existsSync(`${pathOf('a')}-removed-1/wal`)).toBe(true)
  })

  test('with a corrupt WAL keeps its data until the others have a quorum', async () => {
    const { a, b, contents } = await startFilled()
    await Promise.all([a.stop(), b.stop()])
    corruptWal('a')
    const replacing = start('a', {
      join: ['b', 'c'].map((name) => members.peerUrl(name)),
      listenClientUrls: a.clientUrls,
    })
    await hasLogged('waiting for a quorum')
    expect(readdirSync(members.dataDir('a'))).toEqual(['member', START_LOCK_NAME])
    await start('b')
    await expectContents(await replacing, contents)
  })
})

describe('the only member', () => {
  test('rebuilds its backend from the WAL, until it needs a fourth repair in a day', async () => {
    const onEnd = vi.fn()
    const member = await startAlone({ onEnd })
    await fill(member)
    const contents = await contentsOf(member)
    for (let count = 1; count <= 4; count++) {
      await expectContents(member, contents)
      await call(member, 'maintenance/hash')
      corruptRow('a')
      await findCorruption(member)
    }
    await eventually(() => expect(onEnd).toHaveBeenCalledOnce())
    expect(onEnd.mock.calls[0]?.[1]).toMatch(/replace the disk.*\[TOO_MANY_REPAIRS\]$/)
    expect(existsSync(pathOf('a', 'data.broken/leveldb/segments/00000001.seg'))).toBe(true)
  })

  /** Leaves a stopped member whose backend only its snapshot and its WAL archive can restore. */
  async function backUpAndPurgeWal() {
    const backupDir = join(root, 'backups')
    const backups = { backupDir, backupCompression: 'gzip', backupLogInterval: '1s' } as const
    const early = await startAlone({ ...backups, backupInterval: '1s' })
    await put(early, 'key', VALUE)
    await eventually(() => expect(readdirSync(backupDir).join('\n')).toMatch(/^etcd.*db.gz$/m))
    await early.stop()
    const first = await startAlone(backups)
    await fill(first)
    const contents = await contentsOf(first)
    await first.stop()
    await purgeWal('a')
    return { backupDir, backups, contents }
  }

  test('restores its backend from backups that reach its WAL, and otherwise stops', async () => {
    const { backupDir, backups, contents } = await backUpAndPurgeWal()
    const archives = readdirSync(backupDir).filter((name) => name.includes('.log'))
    const hide = (from: string, to: string) => {
      for (const name of archives) renameSync(join(from, name), join(to, name))
    }
    hide(backupDir, root)
    rmSync(pathOf('a', 'leveldb/CURRENT'))
    const names = readdirSync(pathOf('a'))
    await expect(startAlone(backups)).rejects.toThrow(/no unencrypted backup.*etcdutl rescue/)
    expect(readdirSync(pathOf('a'))).toEqual(names)
    hide(root, backupDir)
    expect(await contentsOf(await startAlone(backups))).toEqual(contents)
  })

  test('uses a truncated S3 listing only if the listed backups reach its WAL', async () => {
    const { backupDir, contents } = await backUpAndPurgeWal()
    let listed = readdirSync(backupDir).filter((name) => !name.includes('.log'))
    const bucket = createServer((request, response) => {
      const name = new URL(request.url ?? '', 'http://s3').pathname.split('/')[2]
      const keys = listed.map((key) => `<Contents><Key>${key}</Key></Contents>`).join('')
      const page = `<ListBucketResult><IsTruncated>true</IsTruncated>${keys}</ListBucketResult>`
      if (request.method !== 'GET') response.writeHead(403).end()
      else response.end(name ? readFileSync(join(backupDir, name)) : page)
    })
    await once(bucket.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void bucket.close())
    vi.stubEnv('AWS_ACCESS_KEY_ID', 'test')
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test')
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true')
    const { port } = bucket.address() as AddressInfo
    const inS3 = { backupDir: `s3://saved?endpoint=http://127.0.0.1:${port}&region=auto` }
    rmSync(pathOf('a', 'leveldb/CURRENT'))
    await expect(startAlone(inS3)).rejects.toThrow('no unencrypted backup that the WAL continues')
    listed = readdirSync(backupDir)
    expect(await contentsOf(await startAlone(inS3))).toEqual(contents)
  })

  const remove = (...names: string[]) => {
    for (const name of names) rmSync(pathOf('a', name), RECURSIVE)
  }

  test.each<[string, () => void]>([
    ['a backend without its manifest', () => remove('leveldb/CURRENT', 'snap', 'archived')],
    ['the snapshot files', () => remove('leveldb', 'archived')],
    ['its WAL archive', () => remove('leveldb', 'snap')],
  ])('is not rebuilt from a WAL that ends before %s', async (_, damage) => {
    const member = await startAlone({
      backupDir: join(root, 'backups'),
      backupInterval: '1s',
      backupLogInterval: '1s',
    })
    await eventually(() => expect(existsSync(pathOf('a', 'archived'))).toBe(true))
    await fill(member)
    await member.stop()
    const wal = pathOf('a', 'wal', readdirSync(pathOf('a', 'wal'))[0] ?? '')
    truncateSync(wal, readFileSync(wal).indexOf(VALUE))
    damage()
    await expect(startAlone()).rejects.toThrow(/shows that entry \d+ was applied.*etcdutl rescue/)
  })

  test('stops if its WAL lacks the start of the history', async () => {
    const first = await startAlone()
    await fill(first)
    await first.stop()
    await purgeWal('a')
    const onEnd = vi.fn()
    const member = await startAlone({ onEnd })
    corruptRow('a')
    await findCorruption(member)
    await eventually(() => expect(onEnd).toHaveBeenCalledOnce())
    expect(onEnd.mock.calls[0]?.[1]).toMatch(/etcdutl rescue.*\[BACKEND_CORRUPT\]$/)
  })
})
