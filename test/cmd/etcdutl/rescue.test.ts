// Goal: `etcdutl rescue` names the newest surviving directory, says what each choice would lose,
// and creates a new cluster without changing the sources. Method: an in-process member whose
// directory was copied before its last writes; then constructed Raft logs that diverge.
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type ClusterId, logIndex, memberId, term } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { SimpleClient } from '../../../src/client/simple-client.js'
import { chooseBackend } from '../../../src/cmd/etcdutl/rescue/choose-backend.js'
import { MergedLog } from '../../../src/cmd/etcdutl/rescue/merged-log.js'
import { conflictingIndex } from '../../../src/cmd/etcdutl/rescue/one-history.js'
import {
  coverageOf,
  missingIn,
  newestFirst,
  type Survivor,
} from '../../../src/cmd/etcdutl/rescue/survivor.js'
import { UNKNOWN_HISTORY } from '../../../src/net/peer/context/history-id.js'
import type { Entry } from '../../../src/wire/raftpb.js'
import { startMember } from '../../client/test-member.js'
import { parseInShell } from '../etcdctl/pasted-command.js'
import { run, savedDatabase } from './offline.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
let directory = ''
const at = (name: string): string => join(directory, name)

/** Every file under a directory, with its content and timestamps. */
function pictureOf(path: string): readonly string[] {
  return readdirSync(path, { recursive: true, encoding: 'utf8' })
    .sort()
    .flatMap((name) => {
      const { mode, mtimeMs, size, uid } = statSync(join(path, name))
      if (statSync(join(path, name)).isDirectory()) return [name]
      const hash = createHash('sha1')
        .update(readFileSync(join(path, name)))
        .digest('hex')
      return [`${name} ${size} ${mode} ${uid} ${mtimeMs} ${hash}`]
    })
}

beforeAll(async () => {
  mkdirSync(TMP, { recursive: true })
  directory = mkdtempSync(join(TMP, 'rescue-'))
  const member = await startMember({ dataDir: at('new') })
  const write = async (pairs: Readonly<Record<string, string>>): Promise<void> => {
    const client = new SimpleClient({ endpoints: [member.url] })
    for (const [key, value] of Object.entries(pairs)) await client.put(key, value)
    await client.close()
  }
  await write({ a: '1', b: '1' })
  await member.restart(async () => cpSync(at('new'), at('old'), { recursive: true }))
  await write({ b: '2', c: '2' })
  await member.stop()
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

test('names the newest directory and what the older one lacks, and changes neither', async () => {
  const before = [pictureOf(at('new')), pictureOf(at('old'))]
  const { code, out } = await run('rescue', at('old'), at('new'), at('none'))
  expect(code).toBe(0)
  const shown = out.replaceAll(directory, '')
  expect(shown).toMatch(/^\/new: member m0, term \d+, entry \d+, revision 5 with 3 keys/)
  expect(shown).toContain('\n  loses nothing that the others have\n/old: member m0')
  expect(shown).toMatch(
    /\n {2}loses \d+ entries of \/new, \d+ of them surely committed: put b; put c\n/,
  )
  expect(shown).toContain('/none cannot be read: ')
  expect(shown).toContain('The newest is /new. These are 1 of 1 voters, a quorum')
  expect(shown).toMatch(/\nNo new cluster is needed. Restart with the old flags on: \/new\n$/)
  const { directories, newest } = JSON.parse(
    (await run('rescue', at('old'), at('new'), '-w', 'json')).out,
  )
  expect(newest).toBe(at('new'))
  expect(directories[1].lacks).toMatchObject([{ of: at('new'), writes: ['put b', 'put c'] }])
  expect((await run('rescue', at('old'), '-w', 'table')).out).toContain('REVISION')
  expect([pictureOf(at('new')), pictureOf(at('old'))]).toEqual(before)
  expect(readdirSync(directory).sort()).toEqual(['new', 'old'])
})

test('the new cluster has the whole Raft log of the newest directory', async () => {
  const before = pictureOf(at('new'))
  const made = at('made')
  const { code, err, out } = await run(
    ...['rescue', at('old'), at('new'), '--data-dir', made, '--name', 'n1'],
    ...['--initial-advertise-peer-urls', 'http://127.0.0.1:1', '--bump-revision', '1000'],
  )
  expect([code, err]).toEqual([0, ''])
  expect(out).not.toContain('Restart with the old flags')
  expect(out).toContain(
    `etcd --name n1 --data-dir ${made} --initial-advertise-peer-urls http://127.0.0.1:1`,
  )
  expect(pictureOf(at('new'))).toEqual(before)
  const member = await startMember({ dataDir: made, name: 'n1' })
  const client = new SimpleClient({ endpoints: [member.url] })
  const all = new Uint8Array(1)
  const { kvs, header } = await client.rpc.call(METHODS.range, { key: all, rangeEnd: all })
  const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
  expect(kvs.map(({ key, value }) => `${text(key)}=${text(value)}`)).toEqual(['a=1', 'b=2', 'c=2'])
  expect(header?.revision).toBe(1005)
  await client.close()
  await member.stop()
  // An existing directory is rejected, and no partial output is left.
  expect((await run('rescue', at('new'), '--data-dir', made)).err).toContain('not empty')
})

test('directories that were continued separately are not combined, also without a WAL', async () => {
  cpSync(at('old'), at('fork'), { recursive: true })
  const member = await startMember({ dataDir: at('fork') })
  const client = new SimpleClient({ endpoints: [member.url] })
  await client.put('b', 'of the fork')
  await client.close()
  await member.stop()
  const rejects = async (reason: string): Promise<void> => {
    const { code, err } = await run('rescue', at('new'), at('fork'), '--data-dir', at('mixed'))
    expect([code, existsSync(at('mixed'))]).toEqual([1, false])
    expect(err).toContain(`have different histories: ${reason}`)
  }
  await rejects('their Raft logs disagree at entry ')
  expect((await run('rescue', at('old'), at('fork'))).code).toBe(0)
  rmSync(at('fork/member/wal'), { recursive: true })
  await rejects('their backends disagree')
  writeFileSync(at('fork/member/history'), '1/0000000000000001\n'.repeat(2))
  await rejects('their history ids differ')
})

test("accepts an etcd directory, and rejects another cluster's or a missing one", async () => {
  const etcd = at('etcd')
  await run(
    'snapshot',
    'restore',
    await savedDatabase(directory),
    '--data-dir',
    etcd,
    '--bump-revision=0',
  )
  const { out } = await run('rescue', etcd, '--data-dir', at('from-etcd'), '--bump-revision=0')
  expect(out).toContain('member default, term 1, entry 1, revision 4 with 1 key\n')
  expect((await run('snapshot', 'status', at('from-etcd'))).out).toContain(', 4, 1, ')
  expect((await run('rescue', etcd, at('new'))).err).toContain('belong to different clusters')
  expect(await run('rescue', at('none'))).toMatchObject({ code: 1, out: '' })
  expect((await run('rescue')).err).toContain('requires at least one data directory')
})

/** A member whose log has entries of these terms, from index 1 on. */
function survivor(id: number, terms: readonly number[], commit: number): Survivor {
  const entries = terms.map(
    (one, at): Entry => ({
      type: 'EntryNormal',
      term: term(one),
      index: logIndex(at + 1),
      data: new Uint8Array(0),
    }),
  )
  const members = [1, 2, 3].map((number) => ({
    id: memberId(BigInt(number)),
    name: `m${number}`,
    isLearner: false,
    peerUrls: [],
    clientUrls: [],
  }))
  return {
    dataDir: `m${id}`,
    id: memberId(BigInt(id)),
    clusterId: 1n as ClusterId,
    historyId: UNKNOWN_HISTORY,
    members,
    entries,
    snapshot: undefined,
    applied: 0,
    commit,
    end: entries.at(-1) as Entry,
    backends: [],
    fragments: () => expect.unreachable(),
    beginsEmpty: true,
    isEndLost: false,
    corruptV3: new Set(),
    damage: [],
  }
}

test('a later term outranks a longer Raft log, and missing entries are counted as committed or not', () => {
  const [long, late] = [survivor(1, [1, 1, 2, 2, 2], 2), survivor(2, [1, 1, 3], 3)]
  expect(newestFirst([long, late])).toEqual([late, long])
  expect(missingIn(late, long)).toMatchObject({ count: 3, committed: 0 })
  expect(missingIn(long, late)).toMatchObject({ count: 1, committed: 1 })
  expect(missingIn(long, long)).toMatchObject({ count: 0, committed: 0, entries: [] })
  expect(coverageOf(late, [late])).toEqual({ here: 1, voters: 3, isQuorum: false })
  expect(coverageOf(late, [late, long])).toEqual({ here: 2, voters: 3, isQuorum: true })
})

test.each([
  ['uncommitted entries that a later leader replaced', [1, 2, 3], [1, 2, 2, 2], 2, undefined],
  ['a committed entry of another term', [1, 2, 3], [1, 2, 2], 3, 3],
  ['committed entries after the end of a later term', [1, 3], [1, 2, 2, 2], 4, 2],
])('Raft logs with %s', (_, newer, older, commit, index) => {
  expect(conflictingIndex(survivor(1, newer, 1), survivor(2, older, commit))).toBe(index)
})

test.each([
  [1, [1, 2, 3, 4, 5]],
  [0, [1, 2, 3, 4, 5]],
  [2, [1, 2]],
])('uncommitted entries of term 1 are kept unless a backup replaces them; its term: %d', (term, kept) => {
  const backup = { position: { index: 4, term } } as never
  const log = new MergedLog([survivor(1, [1, 1, 1, 1, 1], 2)], [backup])
  expect([log.entries.map(({ index }) => index), log.end]).toEqual([kept, kept.length])
})

test.each([
  [2, 'backup'],
  [4, 'own'],
])('a backup of etcd 3.4 at entry 4 has no term; with commit %d, the base is: %s', async (commit, base) => {
  const backend = (path: string, index: number) =>
    ({ kind: 'bbolt', path, position: { index, term: 0 }, lostRows: [], gaps: [] }) as never
  const survivors = [{ ...survivor(1, [1, 1, 1, 1, 1], commit), backends: [backend('own', 2)] }]
  const backups = [backend('backup', 4)]
  const { copy } = await chooseBackend(survivors, backups, new MergedLog(survivors, backups))
  expect(copy.path).toBe(base)
})

test('without a quorum, the suggested command creates the new cluster', async () => {
  const dataDir = at("m0's data")
  const peers = ['m0=http://127.0.0.1:1', 'm1=http://127.0.0.1:2', 'm2=http://127.0.0.1:3']
  await run(
    ...[
      'snapshot',
      'restore',
      await savedDatabase(mkdtempSync(at('saved-'))),
      '--data-dir',
      dataDir,
      '--name',
      'm0',
    ],
    ...['--initial-cluster', peers.join(), '--initial-advertise-peer-urls', 'http://127.0.0.1:1'],
    '--bump-revision=0',
  )
  // An explicit amount would replace the automatic one.
  expect((await run('rescue', dataDir)).out).not.toContain('--bump-revision')
  const { out } = await run('rescue', dataDir, '--bump-revision', '1000')
  expect(out).not.toContain('Restart')
  const [program, ...words] = parseInShell(out.trimEnd().split('\n').at(-1) ?? '').words
  expect(program).toBe('etcdutl')
  expect((await run(...words)).out).toContain('begins a new cluster')
  expect((await run('snapshot', 'status', `${dataDir}-rescued`)).out).toContain(', 1004, ')
})
