// Goal: the offline commands work on an etcd data directory, without etcd. Method: a directory from
// `snapshot restore`, which is in etcd's format, and a WAL with each kind of entry.
// test/suites/interop/commands/etcdutl.test.ts compares with etcd's tool.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { logIndex, memberId, term } from '../../../src/base/ids.js'
import { databasePath, snapPath, walPath } from '../../../src/cmd/etcdutl/backend/open-backend.js'
import { readMemberLog } from '../../../src/cmd/etcdutl/datadir/member-files.js'
import { writeMemberLog } from '../../../src/cmd/etcdutl/datadir/write-files.js'
import { WalMetadata } from '../../../src/wire/disk-messages.js'
import { V2Request } from '../../../src/wire/v2-request.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { readDatabase, run, savedDatabase } from './offline.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
const log = new MemoryLog()
let directory = ''
let dataDir = ''
beforeEach(async () => {
  mkdirSync(TMP, { recursive: true })
  directory = mkdtempSync(join(TMP, 'etcd-directory-'))
  dataDir = join(directory, 'm1')
  await run(
    'snapshot',
    'restore',
    await savedDatabase(directory),
    '--data-dir',
    dataDir,
    '--bump-revision=0',
  )
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

const statusOf = async (path: string): Promise<Record<string, unknown>> =>
  JSON.parse((await run('snapshot', 'status', path, '-w', 'json')).out)

test('defrag keeps all data', async () => {
  const before = await statusOf(dataDir)
  expect(await run('defrag', '--data-dir', dataDir)).toEqual({ code: 0, out: '', err: '' })
  expect(await statusOf(databasePath(dataDir))).toEqual(before)
  expect(readdirSync(snapPath(dataDir)).sort()).toEqual([expect.stringMatching(/\.snap$/), 'db'])
})

test('migrate writes the storage version, and removes it for 3.5', async () => {
  const migrate = (target: string) =>
    run('migrate', '--data-dir', dataDir, '--target-version', target)
  expect(await migrate('3.7')).toEqual({ code: 0, out: '', err: '' })
  expect(await statusOf(dataDir)).toMatchObject({ version: '3.7.0', revision: 4 })
  expect(await migrate('3.99')).toEqual({
    code: 1,
    out: '',
    err: expect.stringMatching(/^Error: cannot create migration plan: version .* is not supported/),
  })
  expect(await migrate('3.5')).toEqual({ code: 0, out: '', err: '' })
  const keys = [...readDatabase(databasePath(dataDir)).entries('meta')].map(({ key }) => key)
  expect(keys.map((key) => Buffer.from(key).toString())).toEqual(['consistent_index', 'term'])
})

test('a file that etcd has locked fails after --timeout', async () => {
  // The exit code of flock when another process holds the lock.
  writeFileSync(join(directory, 'flock'), '#!/bin/sh\nexit 1\n', { mode: 0o755 })
  const { PATH } = process.env
  process.env.PATH = directory
  try {
    expect(await run('defrag', '--data-dir', dataDir, '--timeout', '1ms')).toEqual({
      code: 1,
      out: '',
      err: expect.stringContaining('timeout: a running etcd has locked it. Stop that etcd first'),
    })
  } finally {
    process.env.PATH = PATH
  }
})

test.each([
  ['simple', /^[0-9a-f]+, 4, 1, \d+ kB, \n$/],
  ['fields', /^"Hash" : \d+\n"Revision" : 4\n"Keys" : 1\n"Size" : \d+\n"Version" : \n$/],
  ['table', /│ TOTAL KEYS │ TOTAL SIZE │ VERSION │\n/],
])('snapshot status prints the format %s', async (form, expected) => {
  const { code, out } = await run('snapshot', 'status', dataDir, '-w', form)
  expect([code, out]).toEqual([0, expect.stringMatching(expected)])
})

test.each([
  ['protobuf', 'protobuf not supported as output format'],
  ['xml', 'unsupported output format'],
])('snapshot status rejects the format %s', async (form, reason) => {
  expect(await run('snapshot', 'status', dataDir, '-w', form)).toEqual({
    code: 4,
    out: '',
    err: `Error: ${reason}\n`,
  })
})

test('verify accepts an intact directory, and reports a corrupt WAL record', async () => {
  const verify = () => run('verify', '--data-dir', dataDir)
  expect((await verify()).out).toContain('is consistent: revision 4, ')
  const [name = ''] = readdirSync(walPath(dataDir))
  const path = join(walPath(dataDir), name)
  const bytes = readFileSync(path)
  bytes[bytes.indexOf('peerURLs')] = 0
  writeFileSync(path, bytes)
  expect(await verify()).toMatchObject({ code: 1, err: expect.stringContaining(name) })
})

test('a backup has a placeholder member, which --force-new-cluster replaces', async () => {
  const to = join(directory, 'backup')
  const words = ['backup', '--data-dir', dataDir, '--backup-dir', to]
  expect(await run(...words)).toEqual({ code: 0, out: '', err: '' })
  const members = [...readDatabase(databasePath(to)).entries('members')]
  expect(members.map(({ value }) => JSON.parse(Buffer.from(value).toString()).name)).toEqual([
    'etcdctl-v2-backup',
  ])
  const { entries } = readMemberLog({ snapDir: snapPath(to), walDir: walPath(to), log })
  expect(entries.filter(({ type }) => type !== 'EntryNormal')).toEqual([])
  expect(await run(...words)).toMatchObject({ code: 1, err: expect.stringContaining('not empty') })
})

test.each([
  ['/0/version', 0, 'No custom content found in both v2store and WAL records.\n'],
  ['/1/mine', 1, 'Error: detected custom v2 content in WAL records\n'],
])('check v2store classifies a write to %s', async (path, code, said) => {
  const request = V2Request.create({ Method: 'PUT', Path: path, Val: '3.5.0' })
  const entry = { term: term(1), index: logIndex(1), data: V2Request.encode(request) }
  const other = join(directory, 'other')
  mkdirSync(snapPath(other), { recursive: true })
  await writeMemberLog(
    { snapDir: snapPath(other), walDir: walPath(other), log },
    {
      metadata: WalMetadata.encode({ NodeID: memberId(1n), ClusterID: 1n as never }),
      entries: [{ type: 'EntryNormal', ...entry }],
      hardState: { term: term(1), vote: memberId(1n), commit: logIndex(1) },
      snapshot: undefined,
    },
  )
  const { out, err, ...ended } = await run('check', 'v2store', '--data-dir', other)
  expect([ended.code, `${out}${err}`]).toEqual([code, said])
})

test("export rejects a directory that is already in etcd's format", async () => {
  const { code, err } = await run('export', dataDir, '--to', join(directory, 'to'))
  expect([code, err]).toEqual([1, expect.stringContaining('needs no export')])
})
