// Goal: our v2 store and membership produce the same snapshot bytes as etcd. Method: etcd 3.4
// serves v2 requests and takes snapshots; its WAL is replayed into our state machines.
import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { bootstrapEntries } from '../../../../src/core/membership/bootstrap.js'
import { Membership } from '../../../../src/core/membership/membership.js'
import { V2Store } from '../../../../src/core/v2store/store.js'
import { SnapshotFile, WalRecord } from '../../../../src/wire/disk-messages.js'
import { Entry, Snapshot } from '../../../../src/wire/raftpb.js'
import { firstDifference, makeReads, replay, savedText } from '../../../core/v2store/replay.js'
import { until } from '../../../support/until.js'
import { freePort } from '../support/ports.js'

const BINARY = '/usr/bin/etcd'
const hasBinary = existsSync(BINARY)
const root = join(import.meta.dirname, '../../../../.tmp')
const golden = join(import.meta.dirname, '../../../golden/v2store')

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

const POLLING = { withinMs: 30_000, intervalMs: 100 }

/** The entries of the only segment of a young WAL. */
function readEntries(directory: string): readonly Entry[] {
  const name = readdirSync(directory).find((file) => file.endsWith('.wal'))
  const file = readFileSync(join(directory, name ?? ''))
  const entries: Entry[] = []
  for (let at = 0; at + 8 <= file.length; ) {
    const padding = file.readUInt8(at + 7) & 0x7
    const size = file.readUIntLE(at, 6)
    if (size === 0) break
    const record = WalRecord.decode(new Uint8Array(file.subarray(at + 8, at + 8 + size)))
    if (record.type === 2) entries.push(Entry.decode(record.data ?? new Uint8Array(0)))
    at += 8 + size + padding
  }
  return entries
}

function readSnapshot(path: string): { readonly index: number; readonly json: string } {
  const file = SnapshotFile.decode(readFileSync(path))
  const snapshot = Snapshot.decode(file.data ?? new Uint8Array(0))
  return { index: snapshot.metadata.index, json: new TextDecoder().decode(snapshot.data) }
}

async function withEtcd(
  directory: string,
  work: (url: string, peerUrl: string) => Promise<void>,
): Promise<void> {
  const url = `http://127.0.0.1:${await freePort()}`
  const peerUrl = `http://127.0.0.1:${await freePort()}`
  const child: ChildProcess = spawn(
    BINARY,
    [
      ...['--name', 'n1', '--data-dir', directory, '--enable-v2=true', '--snapshot-count', '10'],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', `n1=${peerUrl}`],
    ],
    { stdio: 'ignore', env: { ...process.env, TZ: 'UTC' } },
  )
  const ended = new Promise((resolve) => child.once('exit', resolve))
  try {
    await until(async () => {
      const health = await fetch(`${url}/health`).catch(() => undefined)
      return health?.status === 200
    }, POLLING)
    await work(url, peerUrl)
  } finally {
    child.kill('SIGTERM')
    await ended
  }
}

type Step = readonly [method: string, path: string, form?: Readonly<Record<string, string>>]

/** A history that touches every kind of change, with values that JSON must escape. */
const STEPS: readonly Step[] = [
  ['PUT', '/foo', { value: 'a<b>&"c\\' }],
  ['PUT', '/foo', { value: 'two', ttl: '100' }],
  ['PUT', '/foo', { refresh: 'true', ttl: '200', prevExist: 'true' }],
  ['PUT', '/short', { value: 'x', ttl: '1' }],
  ['POST', '/q', { value: '\u2028\u0001\t\n\r\b\f\u007f é \u{1f600}' }],
  ['PUT', '/dir/sub', { dir: 'true' }],
  ['PUT', '/dir/_hidden', { value: 'h' }],
  ['PUT', '/dir', { prevExist: 'true', ttl: '300' }],
  ['PUT', '/dir', { value: 'refused' }],
  ['PUT', '/new', { value: 'n', prevExist: 'false' }],
  ['PUT', '/new', { value: 'n', prevExist: 'false' }],
  ['PUT', '/new', { value: 'm', prevValue: 'n' }],
  ['PUT', '/new', { value: 'm', prevValue: 'zz' }],
  ['DELETE', '/new?prevIndex=3'],
  ['DELETE', '/foo?prevValue=two'],
  ['DELETE', '/dir'],
  ['DELETE', '/dir?recursive=true'],
  ['PUT', '/new/below-a-file', { value: 'x' }],
  ['PUT', '/z', { value: '' }],
]
const TTLS = [100, 200, 1, 300]

async function run(url: string): Promise<void> {
  for (const [method, path, form] of STEPS) {
    const body = form === undefined ? null : new URLSearchParams(form)
    await (await fetch(`${url}/v2/keys${path}`, { method, body })).text()
  }
  await until(async () => {
    const answer = await fetch(`${url}/v2/keys/short`)
    return answer.status === 404
  }, POLLING)
  for (let at = 0; at < 12; at++) {
    const body = new URLSearchParams({ value: String(at) })
    await (await fetch(`${url}/v2/keys/fill/${at % 5}`, { method: 'PUT', body })).text()
  }
}

/** Remaining TTLs depend on when an entry was applied, which the Raft log does not record. */
const withoutTtls = (text: string): string => text.replace(/,"ttl":-?\d+/g, '')

interface Recorded {
  readonly entries: readonly Entry[]
  /** Names of the snapshot files. */
  readonly names: readonly string[]
  /** The differences in remaining TTLs between etcd's snapshots and ours. */
  readonly differences: readonly string[]
}

/** Creates this directory, records a history in it, and compares its snapshots with ours. */
async function record(directory: string): Promise<Recorded> {
  mkdirSync(directory, { recursive: true })
  let peer = ''
  await withEtcd(directory, async (url, peerUrl) => {
    peer = peerUrl
    await run(url)
    await pause(500)
  })
  const entries = readEntries(join(directory, 'member/wal'))
  const initial = Membership.fromInitialCluster({
    urlsByName: new Map([['n1', [peer]]]),
    token: 'etcd-cluster',
  })
  if (initial.kind !== 'membership') throw new Error(initial.reason)
  expect(bootstrapEntries(initial.membership.members())).toEqual(entries.slice(0, 1))

  const names = readdirSync(join(directory, 'member/snap')).filter((name) => /\.snap$/.test(name))
  expect(names.length).toBeGreaterThan(1)
  const differences: string[] = []
  for (const name of names) {
    const snapshot = readSnapshot(join(directory, 'member/snap', name))
    const part = entries.filter((entry) => entry.index <= snapshot.index)
    const { store, membership } = replay(part, TTLS)
    makeReads(store, snapshot.json)
    const saved = savedText(store)
    expect(firstDifference(withoutTtls(saved), withoutTtls(snapshot.json))).toBeUndefined()
    const difference = firstDifference(saved, snapshot.json)
    if (difference !== undefined) differences.push(difference)
    expect(membership.memberByName('n1')?.peerUrls).toEqual([peer])
    const recovered = new V2Store()
    expect(recovered.recover(new TextEncoder().encode(snapshot.json)).kind).toBe('recovered')
    expect(firstDifference(savedText(recovered), snapshot.json)).toBeUndefined()
  }
  return { entries, names, differences }
}

if (!hasBinary) console.warn(`skipped: ${BINARY} is missing, so there is nothing to compare with`)

describe.skipIf(!hasBinary)('compared with a real etcd', () => {
  test('replaying its WAL gives the bytes of its snapshots', async () => {
    const directory = join(root, `v2store-snap-${process.pid}`)
    try {
      const { entries, names, differences } = await record(directory)
      if (process.env.UPDATE_GOLDEN === '1') {
        // The remaining TTLs match only if etcd applied all entries within one second. The golden file must have them.
        expect(differences, 'the recording was too slow; run it again').toEqual([])
        const last = readSnapshot(join(directory, 'member/snap', [...names].sort().at(-1) ?? ''))
        const part = entries.filter((entry) => entry.index <= last.index)
        const lines = part.map((entry) => Buffer.from(Entry.encode(entry)).toString('base64'))
        mkdirSync(golden, { recursive: true })
        writeFileSync(join(golden, 'etcd-3.4-entries.txt'), `${lines.join('\n')}\n`)
        writeFileSync(join(golden, 'etcd-3.4-snapshot.json'), last.json)
      }
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  })
})
