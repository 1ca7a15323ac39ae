// Goal: members that are restored separately share a cluster id if they have the same state, and
// only then. Method: restore snapshots of in-process members, and read the ids in the new WAL.
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { groupBackupFiles } from '../../../../src/backup/file-names.js'
import { SalvagedWal } from '../../../../src/cmd/etcdutl/rescue/salvage-wal.js'
import {
  computeClusterId,
  computeMemberId,
} from '../../../../src/core/membership/cluster-member.js'
import { etcdutl } from '../../../backup/run-etcdutl.js'
import { startMember } from '../../../client/test-member.js'
import { until } from '../../../support/until.js'
import { Operator } from '../../etcdctl/pasted-command.js'

const TMP = join(import.meta.dirname, '../../../../.tmp')
mkdirSync(TMP, { recursive: true })
const directory = mkdtempSync(join(TMP, 'restored-state-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))
const at = (...names: string[]): string => join(directory, ...names)

const urlOf = (name: number): string => `http://127.0.0.1:${name}`
const memberIdOf = (name: number) =>
  computeMemberId({ peerUrls: [urlOf(name)], token: 'etcd-cluster' })
const ETCD_CLUSTER_ID = computeClusterId([1, 2].map(memberIdOf))
const NO_BUMP = '--bump-revision=0'
const stores = () => groupBackupFiles(readdirSync(at('a-backups'))).stores

/** Two clusters that differ only in their values. */
beforeAll(async () => {
  for (const name of ['a', 'b']) {
    mkdirSync(at(`${name}-backups`))
    const backups = {
      backupDir: at(`${name}-backups`),
      backupInterval: '300ms',
      backupRetention: 1000,
    }
    const member = await startMember({ dataDir: at(name), ...backups })
    const save = (file: string) =>
      new Operator(['--endpoints', member.url]).ctl('snapshot', 'save', at(`${name}-${file}.db`))
    const v2 = (init?: RequestInit) =>
      fetch(`${member.url}/v2/keys/k`, init).then((one) => one.text())
    for (const value of ['first', name]) await member.etcd().client().put('k', value)
    await save('v3')
    await until(() => stores().length > 0)
    await v2({ method: 'PUT', body: new URLSearchParams({ value: name }) })
    await save('v2')
    await v2()
    await save('v2-read')
    await member.stop()
  }
})

let count = 0
async function clusterIdOf(name: number, file: string, ...flags: string[]): Promise<bigint> {
  const dataDir = at(`new-${++count}`)
  const { code, log } = await etcdutl(
    ...['snapshot', 'restore', at(file), '--data-dir', dataDir, `--name=${name}`, ...flags],
    ...[
      `--initial-advertise-peer-urls=${urlOf(name)}`,
      `--initial-cluster=1=${urlOf(1)},2=${urlOf(2)}`,
    ],
  )
  expect(code, log).toBe(0)
  const { metadata } = new SalvagedWal(join(dataDir, 'member/wal'), () => undefined)
  expect(metadata?.NodeID).toBe(memberIdOf(name))
  return metadata?.ClusterID ?? 0n
}

test("a restore that equals etcd's has etcd's cluster id", async () => {
  expect([
    await clusterIdOf(1, 'a-v3.db', NO_BUMP),
    await clusterIdOf(1, 'a-v3.db', '--bump-revision=9', '--mark-compacted'),
    await clusterIdOf(1, 'a-v2.db', NO_BUMP, '--v2-data=omit'),
  ]).toEqual(Array(3).fill(ETCD_CLUSTER_ID))
})

test('every other state has a cluster id of its own', async () => {
  const ids = [
    ETCD_CLUSTER_ID,
    await clusterIdOf(1, 'a-v3.db'),
    await clusterIdOf(1, 'b-v3.db'),
    await clusterIdOf(1, 'a-v3.db', '--to-revision=2'),
    await clusterIdOf(1, 'a-v3.db', '--to-revision=2', NO_BUMP),
    await clusterIdOf(1, 'a-v2.db'),
    await clusterIdOf(1, 'a-v2.db', NO_BUMP),
    await clusterIdOf(1, 'b-v2.db', NO_BUMP),
  ]
  expect(new Set(ids).size).toBe(ids.length)
})

test('members agree if they are restored on different days', async () => {
  const first = await clusterIdOf(1, 'a-v2.db')
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 86_400_000)
  expect(await clusterIdOf(2, 'a-v2.db').finally(() => clock.mockRestore())).toBe(first)
})

test('members agree if their snapshots differ only in local counters', async () => {
  expect(await clusterIdOf(2, 'a-v2-read.db')).toBe(await clusterIdOf(1, 'a-v2.db'))
})

test('members agree if one gets a copy of a file in a backup location', async () => {
  cpSync(at('a-backups', stores()[0]?.name ?? ''), at('copy.db'))
  const inLocation = await clusterIdOf(1, `a-backups/${stores()[0]?.name}`)
  expect(await clusterIdOf(2, 'copy.db')).toBe(inLocation)
})
