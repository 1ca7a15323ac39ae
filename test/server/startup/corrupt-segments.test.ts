// Goal: a corrupt row is never served or sent; the member repairs itself or, without automatic repair, stops with one
// message that says where the row is and what to do. Method: a byte changes in a sealed segment of a stopped member,
// which a start does not read; each case then reaches the row in another way. Vitest fails on any uncaught exception.
import { cpSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { Etcd } from '../../../src/index.js'

const VALUE = 'precious'
const KEYS = 300
const URLS = ['http://127.0.0.1:0']
const base64 = (text: string): string => Buffer.from(text).toString('base64')
const [key, end] = [base64('a'), base64('z')]
const ignore = (): void => undefined
let root: string
let copyCount = 0

async function start(dataDir: string, autoRepair = false) {
  const errors: string[] = []
  const error = (message: string, fields?: Readonly<Record<string, unknown>>): void =>
    void errors.push(`${message}: ${fields?.error}`)
  let onEnd: (reason: string) => void = ignore
  const ended = new Promise<string>((resolve) => {
    onEnd = resolve
  })
  vi.stubEnv('ETCD_TEST_SEGMENT_BYTES', '4000')
  const etcd = await Etcd.start({
    dataDir,
    listenClientUrls: URLS,
    listenPeerUrls: URLS,
    maxTxnOps: KEYS,
    autoRepair,
    log: { isDebugEnabled: false, debug: ignore, info: ignore, warn: ignore, error },
    onEnd,
  }).finally(() => vi.unstubAllEnvs())
  const post = (path: string, body: object): Promise<string> =>
    fetch(`${etcd.clientUrl}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
      .then((response) => response.text())
      .catch(() => 'connection closed')
  return { etcd, errors, ended, post }
}

type Post = Awaited<ReturnType<typeof start>>['post']

// Revision 2 is key `a`, 3 and 4 are key `b`, and 5 has all other keys.
beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'corrupt-segments-'))
  const { etcd, post } = await start(join(root, 'intact'))
  await post('kv/put', { key, value: base64(VALUE) })
  for (const value of ['1', '2']) await etcd.client().put('b', value)
  const puts = Array.from({ length: KEYS }, (_, at) => ({ key: base64(`k${at}`), value: key }))
  await post('kv/txn', { success: puts.map((requestPut) => ({ requestPut })) })
  await etcd.stop()
})
afterAll(() => rmSync(root, { recursive: true }))

function flipAt(path: string, offsetIn: (bytes: Buffer) => number): void {
  const bytes = readFileSync(path)
  const at = offsetIn(bytes)
  bytes[at] = (bytes[at] as number) ^ 1
  writeFileSync(path, bytes)
}

const flipRow = (path: string): void => flipAt(path, (bytes) => bytes.indexOf(VALUE))

function corruptCopy(corrupt: (segment: string) => void) {
  const dataDir = join(root, `copy${copyCount++}`)
  const segment = join(dataDir, 'member/leveldb/segments/00000001.seg')
  cpSync(join(root, 'intact'), dataDir, { recursive: true })
  corrupt(segment)
  return { dataDir, segment }
}

const READS: Readonly<Record<string, (post: Post) => Promise<string>>> = {
  'a get': (post) => post('kv/range', { key }),
  'a serializable get': (post) => post('kv/range', { key, serializable: true }),
  'a list': (post) => post('kv/range', { key, range_end: end }),
  'a put with prev_kv': (post) => post('kv/put', { key, prev_kv: true }),
  'a comparison': (post) =>
    post('kv/txn', {
      compare: [{ key, target: 'VALUE', value: key }],
      success: [{ requestPut: { key } }],
    }),
  'a watch from history': (post) => post('watch', { create_request: { key, start_revision: 1 } }),
  'a watch with prev_kv': async (post) => {
    await post('kv/put', { key })
    return post('watch', { create_request: { key, start_revision: 6, prev_kv: true } })
  },
  'a snapshot': (post) => post('maintenance/snapshot', {}),
  'a hash': (post) => post('maintenance/hash', {}),
  'a merge': async (post) => {
    await post('kv/compaction', { revision: 5, physical: true })
    return post('maintenance/defragment', {})
  },
}

test.each(Object.entries(READS))('%s stops the member', async (_, read) => {
  const { dataDir, segment } = corruptCopy(flipRow)
  const { etcd, errors, ended, post } = await start(dataDir)
  const response = read(post)
  expect(await ended).toBe('failed')
  await etcd.stop()
  expect(await response).not.toMatch(/"(kvs|prev_kv|events|succeeded|hash)"/)
  expect(errors[0]).toContain(
    `the backend is corrupt: store: ${segment} at offset 16: the row of revision 2.0 has a wrong checksum (key a)`,
  )
  expect(errors[0]).toMatch(/etcdutl rescue .*\[BACKEND_CORRUPT\]$/)
  expect(errors.slice(1)).toEqual([])
})

test.each(Object.entries(READS))('%s makes the member repair itself', async (_, read) => {
  const { etcd, post } = await start(corruptCopy(flipRow).dataDir, true)
  onTestFinished(() => etcd.stop())
  await read(post)
  const repairs = async () => (await fetch(`${etcd.clientUrl}/metrics`)).text()
  await expect.poll(repairs, { timeout: 60_000 }).toContain('\netcd_server_recent_repairs 1\n')
  const history = await post('kv/range', { key: base64('k7'), revision: 5 })
  expect(JSON.parse(history).kvs).toHaveLength(1)
  expect(JSON.parse(await post('maintenance/hash', {}))).toHaveProperty('hash')
})

test.each<[string, (path: string) => void]>([
  ['the file is truncated', (path) => truncateSync(path, 100)],
  ['the file is missing', (path) => rmSync(path)],
])('the start fails if %s, and its advice recovers all keys', async (reason, corrupt) => {
  // The second start moves the segment list from LevelDB's log into a table.
  const { dataDir, segment } = corruptCopy(ignore)
  await (await start(dataDir)).etcd.stop()
  corrupt(segment)
  await expect(start(dataDir)).rejects.toThrow(
    new RegExp(`^store: ${segment} at offset \\d+: ${reason}.*is rebuilt from the WAL`),
  )
  rmSync(join(dataDir, 'member/leveldb'), { recursive: true })
  const { etcd } = await start(dataDir)
  onTestFinished(() => etcd.stop())
  expect((await etcd.client().get('a'))?.value).toBe(VALUE)
})

test('overwriting the key of a corrupt row and compacting saves all other keys', async () => {
  const { etcd, errors, post } = await start(corruptCopy(flipRow).dataDir)
  onTestFinished(() => etcd.stop())
  const listed = JSON.parse(await post('kv/range', { key, range_end: end, keys_only: true }))
  expect(listed.kvs[0]).toMatchObject({ key, mod_revision: '2' })
  await post('kv/put', { key, value: base64('new') })
  await post('kv/compaction', { revision: 6, physical: true })
  await post('maintenance/defragment', {})
  expect(JSON.parse(await post('kv/range', { key, range_end: end })).kvs).toHaveLength(KEYS + 2)
  expect(errors).toEqual([])
})
