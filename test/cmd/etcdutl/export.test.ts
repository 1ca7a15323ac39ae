// Goal: an export leaves etcd no applied entry to replay and no downgrade that it cannot complete.
// Method: an in-process member. test/suites/interop/storage/after-export.test.ts continues with etcd.
import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { EtcdVersion } from '../../../src/cmd/etcdutl/backend/etcd-versions.js'
import {
  databasePath,
  openDatabase,
  snapPath,
  walPath,
} from '../../../src/cmd/etcdutl/backend/open-backend.js'
import { textRow } from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { exportDirectory } from '../../../src/cmd/etcdutl/datadir/export.js'
import { LoweredLog } from '../../../src/cmd/etcdutl/datadir/lower-version.js'
import { readMemberLog } from '../../../src/cmd/etcdutl/datadir/member-files.js'
import { hideDowngrade } from '../../../src/core/membership/membership-rows.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { CALL_TIMEOUT_MS, startMember, type TestMember } from '../../client/test-member.js'
import { run } from './offline.js'

const log = new MemoryLog()
let directory: string
let dataDir: string
let member: TestMember
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'export-'))
  dataDir = join(directory, 'ours')
  member = await startMember({ dataDir, enableV2: true })
  await untilAt('3.7')
})
afterEach(async () => {
  await member.stop()
  rmSync(directory, { recursive: true })
})

async function call(method: string, path: string, body?: object): Promise<string> {
  const init = {
    method,
    headers: { connection: 'close' },
    body: body ? JSON.stringify(body) : null,
  }
  return (await fetch(member.url + path, init)).text()
}
const untilAt = (version: string) =>
  expect
    .poll(() => call('GET', '/version'), { timeout: CALL_TIMEOUT_MS })
    .toContain(`"etcdcluster":"${version}`)
const logOf = (path: string) =>
  readMemberLog({ snapDir: snapPath(path), walDir: walPath(path), log })

async function exportFor(version: EtcdVersion): Promise<string> {
  const to = join(directory, version)
  await member.etcd().stop()
  await exportDirectory(
    { dataDir, walDir: walPath(dataDir), to, toWalDir: walPath(to), version },
    log,
  )
  return to
}

test('a snapshot with the members and the v2 store replaces the applied entries', async () => {
  const addLearner = async (name: string): Promise<string | undefined> => {
    const learner = { peerURLs: [`unix://${name}:0`], isLearner: true }
    return JSON.parse(await call('POST', '/v3/cluster/member/add', learner)).member?.ID
  }
  await call('POST', '/v3/cluster/member/remove', { ID: await addLearner('removed') })
  const kept = await addLearner('kept')
  expect(await addLearner('one-too-many')).toBeUndefined()
  const { node } = JSON.parse(await call('PUT', '/v2/keys/key?value=v2'))
  const to = await exportFor('3.4')
  const { entries, snapshot } = logOf(to)
  expect(entries).toEqual([])
  expect(snapshot?.metadata.index).toBe(logOf(dataDir).entries.at(-1)?.index)
  expect(snapshot?.metadata.confState.learners.map(String)).toEqual([kept])
  await member.stop()
  member = await startMember({ dataDir: to, enableV2: true })
  expect(JSON.parse(await call('GET', '/v2/keys/key')).node).toEqual(node)
  expect(JSON.parse(await call('GET', '/v2/members')).members).toHaveLength(2)
})

test('v2 keys prevent an export for 3.7 only until they are deleted', async () => {
  await call('PUT', '/v2/keys/key?value=v2')
  await expect(exportFor('3.7')).rejects.toThrow('detected custom content in v2store')
  await member.restart()
  await call('DELETE', '/v2/keys/key')
  expect(logOf(await exportFor('3.7')).entries).toEqual([])
})

test('a hashed password is exported for 3.4 in the backend, but never as an entry', async () => {
  await call('POST', '/v3/auth/user/add', { name: 'root', password: 'secret' })
  expect(logOf(await exportFor('3.4')).entries).toEqual([])
  const lower = (minor: number) => {
    const lowered = new LoweredLog({ major: 3, minor, patch: 0, preRelease: '' })
    return logOf(dataDir).entries.map((entry) => lowered.entry(entry))
  }
  expect(() => lower(4)).toThrow('etcd 3.4 would set an empty password')
  expect(() => lower(5)).not.toThrow()
})

test.each([
  ['3.5', 'downgrade', ['3.6', '3.5']],
  ['3.4', 'downgrade34', ['3.6', '3.5', '3.4']],
] as const)('files record a downgrade to %s under the key %s', async (target, key, steps) => {
  for (const version of steps) {
    await call('POST', '/v3/maintenance/downgrade', { action: 'ENABLE', version })
    await untilAt(version)
  }
  const saved = join(directory, 'snapshot.db')
  const lines = (await call('POST', '/v3/maintenance/snapshot', {})).trim().split('\n')
  writeFileSync(
    saved,
    Buffer.concat(lines.map((line) => Buffer.from(JSON.parse(line).result.blob, 'base64'))),
  )
  const to = await exportFor(target)
  for (const path of [saved, databasePath(to)]) {
    const store = await openDatabase(path)
    const keys: string[] = []
    for await (const row of store.rows('cluster')) keys.push(Buffer.from(row.key).toString())
    await store.close()
    expect(keys, path).toEqual(['clusterVersion', key])
  }
  async function downgradeIn(dataDir: string): Promise<unknown> {
    await member.stop()
    member = await startMember({ dataDir })
    return JSON.parse(await call('POST', '/v3/maintenance/status', {})).downgradeInfo
  }
  const record = { enabled: true, targetVersion: `${target}.0` }
  expect(await downgradeIn(to)).toEqual(record)
  // An etcd member of the restored cluster would not find a hidden record.
  const restored = join(directory, 'restored')
  await run('snapshot', 'restore', saved, '--data-dir', restored)
  expect(await downgradeIn(restored)).toEqual(key === 'downgrade' ? record : {})
})

test.each([
  [['3.6', '3.5'], { enabled: true, targetVersion: '3.5.0' }],
  [['3.6', '3.5', '3.4'], {}],
])('after the downgrades %j, a restore of automatic backups has %j', async (steps, expected) => {
  for (const version of steps) {
    await call('POST', '/v3/maintenance/downgrade', { action: 'ENABLE', version })
    await untilAt(version)
  }
  const [backupDir, restored] = [join(directory, 'backups'), join(directory, 'restored')]
  await member.stop()
  member = await startMember({ dataDir, backupDir, backupInterval: '1s' })
  await expect
    .poll(() => readdirSync(backupDir).join('\n'), { timeout: CALL_TIMEOUT_MS })
    .toMatch(/^etcd.*\.db$/m)
  await member.stop()
  const { code, err } = await run('snapshot', 'restore', backupDir, '--data-dir', restored)
  expect(code, err).toBe(0)
  member = await startMember({ dataDir: restored })
  const status = JSON.parse(await call('POST', '/v3/maintenance/status', {}))
  expect(status.downgradeInfo).toEqual(expected)
})

test('a new downgrade to 3.4 replaces an obsolete hidden record', () => {
  const record = '{"target-version":"3.4.0","enabled":true}'
  const rows = [textRow('downgrade', record), textRow('downgrade34', 'obsolete')]
  expect(hideDowngrade(rows)).toEqual([textRow('downgrade34', record)])
})

test.each([
  ['kv/put', { key: 'aw==' }, true],
  ['cluster/member/add', { peerURLs: ['unix://second:0'] }, false],
])('only a sole voter commits its unflushed entries: %s', async (path, body, isCommitted) => {
  await member.stop()
  member = await startMember({ dataDir, backendBatchInterval: '1h' })
  const killed = join(directory, 'killed')
  cpSync(dataDir, killed, { recursive: true })
  await call('POST', `/v3/${path}`, body)
  cpSync(walPath(dataDir), walPath(killed), { recursive: true })
  dataDir = killed
  const { hardState, entries } = logOf(await exportFor('3.5'))
  expect(hardState.commit).toBe(
    isCommitted ? entries.at(-1)?.index : logOf(killed).hardState.commit,
  )
})

test('a sole voter commits its entries even if it has never flushed', async () => {
  await member.stop()
  const live = join(directory, 'new')
  member = await startMember({ dataDir: live, backendBatchInterval: '1h' })
  await call('POST', '/v3/kv/put', { key: 'aw==' })
  dataDir = join(directory, 'killed')
  cpSync(live, dataDir, { recursive: true })
  const { hardState, entries } = logOf(await exportFor('3.5'))
  expect(hardState.commit).toBe(entries.at(-1)?.index)
})
