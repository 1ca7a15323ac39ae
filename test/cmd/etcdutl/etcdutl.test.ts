// Goal: the offline commands work without etcd. Method: run them in this process on a generated
// database file, and read their output back. test/suites/interop/commands/etcdutl.test.ts compares with
// etcd's tool.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { pathPrefix } from '../../../src/base/path-prefix.js'
import {
  changedBuckets,
  revisionBytes,
  textRow,
} from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { runUtl } from '../../../src/cmd/etcdutl/etcdutl-main.js'
import { htmlReport } from '../../../src/cmd/etcdutl/inspect/html-report.js'
import { parseKubernetesKey } from '../../../src/cmd/etcdutl/inspect/kubernetes-key.js'
import type { StoreUse } from '../../../src/cmd/etcdutl/inspect/usage.js'
import { planDatabase } from '../../../src/store/bolt/database-writer.js'
import { readDatabase, run, savedDatabase } from './offline.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
let directory = ''
beforeEach(() => {
  mkdirSync(TMP, { recursive: true })
  directory = mkdtempSync(join(TMP, 'etcdutl-'))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

const database = (): Promise<string> => savedDatabase(directory)

test('snapshot status and hashkv report on a snapshot', async () => {
  const path = await database()
  const status = await run('snapshot', 'status', path, '-w', 'json')
  expect(JSON.parse(status.out)).toMatchObject({
    revision: 4,
    totalKey: 1,
    totalSize: 4 * 4096,
    version: '',
  })
  const hash = await run('hashkv', path, '--rev', '3', '-w', 'json')
  expect(JSON.parse(hash.out)).toMatchObject({ hashRevision: 3, compactRevision: -1 })
  expect(await run('hashkv', path, '--rev', '9')).toEqual({
    code: 1,
    out: '',
    err: 'Error: mvcc: required revision is a future revision\n',
  })
})

test('a restore writes the new membership, and honours --bump-revision', async () => {
  const path = await database()
  const dataDir = join(directory, 'restored')
  const bump = ['--bump-revision', '100', '--mark-compacted']
  expect(await run('snapshot', 'restore', path, '--data-dir', dataDir, ...bump)).toEqual({
    code: 0,
    out: '',
    err: '',
  })
  const file = readDatabase(join(dataDir, 'member/snap/db'))
  const keys = [...file.entries('key')].map(({ key }) => Buffer.from(key).readBigUInt64BE())
  expect(keys).toEqual([2n, 3n, 4n, 104n])
  const members = [...file.entries('members')].map(({ value }) =>
    JSON.parse(Buffer.from(value).toString()),
  )
  expect(members).toMatchObject([{ name: 'default', peerURLs: ['http://localhost:2380'] }])
  expect([...file.entries('members_removed')]).toEqual([])
  const meta = [...file.entries('meta')].map(({ key }) => Buffer.from(key).toString())
  expect(meta).toEqual(['consistent_index', 'scheduledCompactRev', 'term'])
})

test('a restore logs "added member", which scripts look for', async () => {
  const lines: string[] = []
  const terminal = { out: () => {}, err: (text: string) => void lines.push(text) }
  const words = ['snapshot', 'restore', await database(), '--data-dir', join(directory, 'restored')]
  await runUtl(words, terminal)
  expect(lines.join('')).toMatch(/\tadded member\t.*"http:\/\/localhost:2380"/)
})

test('a restore accepts a directory with only lost+found, and rejects a non-empty one', async () => {
  const dataDir = join(directory, 'volume')
  const words = ['snapshot', 'restore', await database(), '--data-dir', dataDir]
  mkdirSync(join(dataDir, 'lost+found'), { recursive: true })
  expect(await run(...words)).toEqual({ code: 0, out: '', err: '' })
  expect(readdirSync(dataDir)).toEqual(['lost+found', 'member'])
  expect((await run(...words)).err).toContain('not empty or could not be read')
})

test('a restore can target an earlier revision that the snapshot still has', async () => {
  const path = await database()
  const back = (revision: string) => {
    const dataDir = join(directory, `at-${revision}`)
    return run('snapshot', 'restore', path, '--data-dir', dataDir, '--to-revision', revision)
  }
  expect(await back('3')).toEqual({ code: 0, out: '', err: '' })
  const rows = [...readDatabase(join(directory, 'at-3/member/snap/db')).entries('key')]
  expect(rows.map(({ key }) => Buffer.from(key).readBigUInt64BE())).toEqual([
    2n,
    3n,
    expect.toSatisfy((bumped) => bumped > 10n ** 9n),
  ])
  expect(await back('9')).toMatchObject({
    code: 1,
    err: 'Error: revision 9 is a future revision: the newest is 4\n',
  })
})

test('a corrupt snapshot is rejected before anything is written', async () => {
  const path = await database()
  const bytes = readFileSync(path)
  bytes[5000] = 1
  writeFileSync(path, bytes)
  const dataDir = join(directory, 'restored')
  const { code, err } = await run('snapshot', 'restore', path, '--data-dir', dataDir)
  expect([code, err]).toEqual([1, expect.stringMatching(/^Error: expected sha256 \[.*\], got \[/)])
  expect(existsSync(dataDir)).toBe(false)
})

test('a truncated snapshot is reported as such, with a limited list of page errors', async () => {
  const value = new Uint8Array(200_000)
  const rows = () => [2, 3].map((revision) => ({ key: revisionBytes(revision), value }))
  const parts: Uint8Array[] = []
  for await (const part of (await planDatabase([{ name: 'key', rows }])).parts()) parts.push(part)
  const path = join(directory, 'cut.db')
  writeFileSync(path, Buffer.concat(parts).subarray(0, 300_000))
  const lines = (await run('snapshot', 'status', path)).err.trimEnd().split('\n')
  expect(lines[1]).toMatch(/^the file ends after 73 of \d+ pages$/)
  expect(lines).toHaveLength(22)
  expect(lines.at(-1)).toMatch(/^\.\.\. and \d+ more$/)
})

test('inspect reports space usage and differences', async () => {
  const path = await database()
  const { out } = await run('inspect', path, '-w', 'json', '--against', path)
  expect(JSON.parse(out)).toMatchObject({
    revision: 4,
    compactRevision: -1,
    keys: 1,
    deletedKeys: 0,
    revisions: 3,
    growth: [],
    prefixes: [{ prefix: '', keys: 1, revisions: 3 }],
    mostRevised: [{ key: 'a', revisions: 3 }],
    leases: { count: 0, keys: 0, top: [] },
  })
  const text = await run('inspect', path)
  expect(text.out).toContain('│ a   │')
  expect((await run('inspect', path, '-w', 'fields')).code).toBe(4)
  const page = join(dirname(path), 'report.html')
  expect(await run('inspect', path, '--html', page, '--against', path)).toMatchObject({ code: 0 })
  if (process.platform !== 'win32') expect(statSync(page).mode & 0o077).toBe(0)
  expect(readFileSync(page, 'utf8')).toMatch(/<p>Nothing changed.<\/p>[\s\S]*<td>a<\/td>/)
  expect((await run('inspect', path, '--html', page, '-w', 'json')).code).toBe(128)
  expect((await run('inspect', path, '--html', dirname(path))).err).toMatch(/is a directory/)
})

test('keys are escaped in the HTML report', () => {
  const key = { key: '<script>&"', revisions: 1, bytes: 1, currentBytes: 1 }
  const prefixes = [{ ...key, prefix: '</td><img>', keys: 1 }]
  const use: StoreUse = {
    revision: 1,
    compactRevision: -1,
    keys: 1,
    deletedKeys: 0,
    revisions: 1,
    tombstones: 0,
    bytes: 1,
    currentBytes: 1,
    prefixes,
    sizes: [],
    largest: [key],
    mostRevised: [],
    kubernetes: { resources: [], namespaces: [] },
    leases: { count: 0, keys: 0, top: [] },
  }
  const page = htmlReport(use, { name: "'<b>", top: 1, growth: undefined })
  expect(page).toContain('<td>&lt;script&gt;&amp;&quot;</td>')
  expect(page).toContain('<td>&lt;/td&gt;&lt;img&gt;</td>')
  expect(page).toContain('<title>&#39;&lt;b&gt;</title>')
})

test.each([
  ['/registry/pods/default/web', 'pods', 'default'],
  ['/registry/minions/node1', 'minions', undefined],
  ['/registry/services/specs/default/web', 'services/specs', 'default'],
  ['/registry/example.com/things/ns/one', 'example.com/things', 'ns'],
  [
    '/registry/apiregistration.k8s.io/apiservices/v1.',
    'apiregistration.k8s.io/apiservices',
    undefined,
  ],
])('%s is a %s in %s', (key, resource, namespace) => {
  expect(parseKubernetesKey(key)).toEqual({ resource, namespace })
})

test.each([
  '/registry/pods',
  '/other/pods/default/web',
  'a',
])('%s is not a Kubernetes key', (key) => {
  expect(parseKubernetesKey(key)).toBeUndefined()
})

test.each([
  ['/registry/pods/ns/name', 2, '/registry/pods/'],
  ['/registry/pods/ns/name', 3, '/registry/pods/ns/'],
  ['/registry/x', 2, '/registry/'],
  ['app/config/x', 1, 'app/'],
  ['plain', 2, ''],
  ['/plain', 2, '/'],
])('the prefix of %s at depth %i', (key, depth, prefix) => {
  expect(pathPrefix(key, depth)).toBe(prefix)
})

test('a failed restore leaves no files, and keeps an existing directory', async () => {
  const path = await database()
  const bytes = readFileSync(path)
  // Bucket key is inline: three 16-byte elements, then the first key. Its value now extends beyond
  // the page.
  const firstKey = bytes.indexOf(revisionBytes(2))
  expect(firstKey).toBeGreaterThan(0)
  bytes.writeUInt32LE(0xffff, firstKey - 3 * 16 + 12)
  writeFileSync(path, bytes)
  const dataDir = join(directory, 'restored')
  mkdirSync(dataDir)
  const skip = ['--data-dir', dataDir, '--skip-hash-check']
  const { code, err } = await run('snapshot', 'restore', path, ...skip)
  expect([code, err]).toEqual([1, expect.stringContaining('page 3 (leaf): ')])
  expect(readdirSync(dataDir)).toEqual([])
})

test('changes are merged into the rows in key order, and replace equal keys', async () => {
  const rows = ['b', 'd', 'f'].map((key) => textRow(key, 'old'))
  const store = { buckets: ['x'], rows: () => rows }
  const puts = ['g', 'a', 'd'].map((key) => textRow(key, 'new'))
  const changed = changedBuckets(
    store,
    new Map([
      ['x', { puts }],
      ['w', {}],
    ]),
  )
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString()
  const found: string[] = []
  for (const { name, rows: all } of changed) {
    for await (const rows of all()) {
      for (const { key, value } of [rows].flat()) found.push(`${name}/${text(key)}=${text(value)}`)
    }
  }
  expect(found).toEqual(['x/a=new', 'x/b=old', 'x/d=new', 'x/f=old', 'x/g=new'])
})
