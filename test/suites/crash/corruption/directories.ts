/** Real data directories in the states that a member goes through. The member to damage is always called `m`. */
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, vi } from 'vitest'
import {
  armFailpoint,
  disarmFailpoint,
  enableFailpoints,
  type FailpointEffects,
} from '../../../../src/base/fault-injection/failpoints.js'
import type { Etcd } from '../../../../src/server/etcd.js'
import { base64, type Contents, call, contentsOf, type Endpoint, type Members } from './members.js'

export interface Directory {
  readonly contents: Contents
  /** The other members of the cluster. */
  readonly peers?: readonly string[]
  /** The state before each write that only the WAL has. */
  readonly beforeUnflushed?: readonly Contents[]
}

const SNAPSHOTS = { snapshotCount: 12, snapshotCatchupEntries: 2, maxWals: 1 }

const put = (member: Endpoint, key: string, value: string, lease = 0) =>
  call(member, 'kv/put', { key: base64(key), value: base64(value.padEnd(150, '.')), lease })

const remove = (member: Endpoint, key: string) =>
  call(member, 'kv/deleterange', { key: base64(key) })

const putV2 = async ({ clientUrl }: Endpoint, key: string) =>
  (await fetch(`${clientUrl}/v2/keys/${key}?value=${key}`, { method: 'PUT' })).text()

/** Live, compacted and deleted rows, a lease, a user and a v2 key. */
export async function writeFirst(member: Endpoint): Promise<void> {
  await call(member, 'lease/grant', { ID: 7, TTL: 100_000 })
  await call(member, 'auth/user/add', { name: 'ann', options: { no_password: true } })
  await putV2(member, 'first')
  await put(member, 'leased', 'leased', 7)
  for (const [at, key] of [...'abcdeafg'].entries()) await put(member, `key-${key}`, `first ${at}`)
  await remove(member, 'key-e')
  const { header } = await put(member, 'key-h', 'first')
  await call(member, 'kv/compaction', { revision: header.revision, physical: true })
}

/** Overwrites and deletions whose earlier values are still stored, so that a bad repair could bring them back. */
export async function writeSecond(member: Endpoint): Promise<void> {
  await put(member, 'key-b', 'second')
  await remove(member, 'key-c')
  await call(member, 'auth/role/add', { name: 'reader' })
  for (const [at, key] of [...'ijb'].entries()) await put(member, `key-${key}`, `second ${at}`)
  await putV2(member, 'second')
  await put(member, 'key-f', 'second')
  await remove(member, 'key-d')
}

/** The restart turns the LevelDB log into a table. */
async function filled(members: Members, settings = {}): Promise<Etcd> {
  await writeFirst(await members.start('m', settings))
  await members.stopAll()
  const member = await members.start('m', settings)
  await writeSecond(member)
  return member
}

/** Leaves the files as a kill would at the moment when `work` calls its argument. */
async function killedDuring(members: Members, work: (kill: () => void) => unknown): Promise<void> {
  const [live, image] = [members.dataDir('m'), members.dataDir('image')]
  await work(() => cpSync(live, image, { recursive: true }))
  await members.stopAll()
  rmSync(live, { recursive: true })
  renameSync(image, live)
}

/** Adds `m` to a cluster whose Raft log is already compacted. */
async function joined(members: Members, peers: readonly string[]): Promise<Etcd> {
  const settings = { ...SNAPSHOTS, initialCluster: members.cluster(peers) }
  const [peer] = (await Promise.all(peers.map((name) => members.start(name, settings)))) as [Etcd]
  await writeFirst(peer)
  await call(peer, 'cluster/member/add', { peerURLs: [members.peerUrl('m')] })
  const initialCluster = members.cluster([...peers, 'm'])
  const member = await members.start('m', { initialCluster, initialClusterState: 'existing' })
  expect(readdirSync(join(members.dataDir('m'), 'member/snap')).join()).toContain('.snap')
  await writeSecond(member)
  return member
}

export const DIRECTORIES: Record<string, (members: Members) => Promise<Directory>> = {
  'a fresh member': async (members) => ({ contents: await contentsOf(await filled(members)) }),

  'a member with a purged WAL': async (members) => {
    const member = await filled(members, SNAPSHOTS)
    const isPurged = () =>
      !readdirSync(join(members.dataDir('m'), 'member/wal')).some((name) => /^0{16}-/.test(name))
    // The purge follows a snapshot, which is saved in the background and may need further entries.
    await vi.waitUntil(
      async () => {
        if (!isPurged()) await remove(member, 'missing')
        return isPurged()
      },
      { timeout: 30_000, interval: 200 },
    )
    return { contents: await contentsOf(member) }
  },

  'a member killed before a backend flush': async (members) => {
    await filled(members, SNAPSHOTS)
    await members.stopAll()
    const member = await members.start('m', { backendBatchInterval: '1h' })
    const beforeUnflushed: Contents[] = []
    for (const key of 'akgl') {
      beforeUnflushed.push(await contentsOf(member))
      await (key === 'g' ? remove : put)(member, `key-${key}`, 'third')
    }
    const contents = await contentsOf(member)
    await killedDuring(members, (kill) => kill())
    return { contents, beforeUnflushed }
  },

  'a member killed during a merge': async (members) => {
    const member = await filled(members, SNAPSHOTS)
    const contents = await contentsOf(member)
    await killedDuring(members, async (kill) => {
      enableFailpoints({ print: kill } as unknown as FailpointEffects)
      armFailpoint('segmentAfterMerge', '1*print')
      await call(member, 'maintenance/defragment')
      disarmFailpoint('segmentAfterMerge')
    })
    return { contents }
  },

  'a single member that received a snapshot': async (members) => {
    const member = await joined(members, ['p'])
    const listed: { ID: string; name: string }[] = (await call(member, 'cluster/member/list'))
      .members
    await call(member, 'cluster/member/remove', { ID: listed.find(({ name }) => name === 'p')?.ID })
    return { contents: await vi.waitFor(() => contentsOf(member), 30_000) }
  },

  'one of three members that received a snapshot': async (members) => {
    const peers = ['p', 'q']
    return { contents: await contentsOf(await joined(members, peers)), peers }
  },
}
