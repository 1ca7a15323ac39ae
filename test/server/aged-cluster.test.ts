// Goal: nothing truncates a revision, a key's version or a Raft index to 32 bits.
// Method: three members in this process start just below 2^32, and cross it while one is down.
// Events, reads and hashes are compared with the acknowledged writes, also after a restart and a
// restore.

import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { groupBackupFiles } from '../../src/backup/file-names.js'
import type { Etcd } from '../../src/server/etcd.js'
import { run } from '../cmd/etcdutl/offline.js'
import { call, Members } from '../suites/crash/corruption/members.js'
import { createAgedDirectory } from '../support/aged-data.mjs'
import { eventually } from '../support/until.js'

const BOUNDARY = 2 ** 32
const AGE = { revision: BOUNDARY - 20, index: BOUNDARY - 40 }
const WRITES = 60
const NAMES = ['a', 'b', 'c']

const clientOf = (member: Etcd) => member.client({ timeoutMs: 60_000 })

async function setup() {
  const root = mkdtempSync(join(tmpdir(), 'aged-'))
  const members = new Members(root)
  onTestFinished(() => members.stopAll().then(() => rmSync(root, { recursive: true })))
  const backupDir = join(root, 'backups')
  const initialCluster = members.cluster(NAMES)
  for (const name of NAMES) {
    const [directory, peerUrl] = [members.dataDir(name), members.peerUrl(name)]
    await createAgedDirectory({ directory, name, peerUrl, cluster: initialCluster.join() }, AGE)
  }
  const start = (name: string) =>
    members.start(name, {
      initialCluster,
      snapshotCount: 10,
      snapshotCatchupEntries: 10,
      electionTimeout: 2000,
      heartbeatInterval: 100,
      ...(name === 'a' && { backupDir, backupInterval: '1s', backupRetention: 1000 }),
    })
  return { members, backupDir, start }
}

/** Checks the key `aged`, which every revision has changed, on both sides of the boundary. */
async function expectHistory(member: Etcd, revisions: readonly number[]): Promise<void> {
  for (const revision of revisions) {
    const entry = await eventually(() => clientOf(member).get('aged', { revision }))
    expect(entry).toMatchObject({
      value: `${revision}`,
      modRevision: revision,
      version: revision - 1,
    })
  }
}

test('the revision and the Raft index cross 2^32', async () => {
  const { members, backupDir, start } = await setup()
  const [a, b] = await Promise.all([start('a'), start('b')])
  await (await start('c')).stop()
  await eventually(() => expect(groupBackupFiles(readdirSync(backupDir)).stores).not.toEqual([]))
  expect(Number((await call(a, 'maintenance/status')).raftIndex)).toBeLessThan(BOUNDARY)

  const revisions = Array.from({ length: WRITES }, (_, at) => AGE.revision + at + 1)
  const last = AGE.revision + WRITES
  const eventsOf = async (member: Etcd): Promise<readonly number[]> => {
    const seen: number[] = []
    for await (const change of clientOf(member).watch('aged', { fromRevision: AGE.revision + 1 })) {
      if (seen.push(change.revision) === WRITES) break
    }
    return seen
  }
  const liveEvents = eventsOf(b)
  for (const revision of revisions) {
    // The condition makes a retry safe.
    const unchanged = { key: 'aged', modRevision: revision - 1 }
    const put = { put: 'aged', value: `${revision}` }
    await eventually(() => clientOf(a).txn({ if: [unchanged], do: [put] }))
  }
  expect(await liveEvents).toEqual(revisions)

  const c = await start('c')
  expect(await eventsOf(c)).toEqual(revisions)
  const metrics = await (await fetch(`${c.clientUrl}/metrics`)).text()
  expect(metrics).toMatch(/^etcd_network_snapshot_receive_success\S* [1-9]/m)
  await expectHistory(c, [BOUNDARY - 1, BOUNDARY, BOUNDARY + 1])
  await call(a, 'kv/compaction', { revision: BOUNDARY, physical: true })
  // A linearizable read shows that a member has applied the compaction.
  for (const member of [b, c]) await expectHistory(member, [last])

  await members.stopAll()
  const hashes = new Set<number>()
  for (const member of await Promise.all(NAMES.map(start))) {
    await expectHistory(member, [BOUNDARY, last])
    await expect(clientOf(member).get('aged', { revision: BOUNDARY - 1 })).rejects.toThrow(
      'compacted',
    )
    const { header, raftIndex } = await call(member, 'maintenance/status')
    expect(header.revision).toBe(`${last}`)
    expect(Number(raftIndex)).toBeGreaterThan(BOUNDARY)
    hashes.add((await call(member, 'maintenance/hashkv')).hash)
  }
  expect(hashes.size).toBe(1)
  await members.stopAll()

  const identity = ['--name', 'd', '--initial-advertise-peer-urls', members.peerUrl('d')]
  const restored = await run(
    ...['snapshot', 'restore', backupDir, '--to-revision', `${BOUNDARY + 1}`, ...identity],
    ...['--data-dir', members.dataDir('d'), '--initial-cluster', ...members.cluster(['d'])],
    '--bump-revision=0',
  )
  expect(restored).toMatchObject({ code: 0 })
  const d = await members.start('d')
  await expectHistory(d, [BOUNDARY - 1, BOUNDARY + 1])
  expect(await clientOf(d).put('aged', 'new')).toBe(BOUNDARY + 2)
})
