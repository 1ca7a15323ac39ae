// Goal: the offline commands work on our own data directories. Method: an in-process member.

import { chownSync, cpSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runV2 } from '../../../src/cmd/etcdctl/v2/run.js'
import { openDatabase } from '../../../src/cmd/etcdutl/backend/open-backend.js'
import { textRow, valueAt } from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { changeBackend } from '../../../src/cmd/etcdutl/backend/writable-backend.js'
import { readMemberLog } from '../../../src/cmd/etcdutl/datadir/member-files.js'
import { runUtl } from '../../../src/cmd/etcdutl/etcdutl-main.js'
import { type Bucket, engineKey } from '../../../src/store/backend/buckets.js'
import { promisedVoid } from '../../../src/store/backend/promised.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { startMember, type TestMember } from '../../client/test-member.js'
import { RecordedConsole } from '../etcdctl/recorded-console.js'

let directory: string
let dataDir: string
let member: TestMember
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'etcdutl-'))
  dataDir = join(directory, 'm0')
  member = await startMember({ dataDir })
})
afterAll(() => rmSync(directory, { recursive: true }))

async function run(...words: readonly string[]): Promise<readonly [code: number, said: string]> {
  let said = ''
  const write = (text: string): void => {
    said += text
  }
  return [await runUtl(words, { out: write, err: write }), said]
}

/** Writes to the backend of the stopped member. */
async function setRow(bucket: Bucket, key: string, value: string): Promise<void> {
  await changeBackend(dataDir, new MemoryLog(), async ({ engine }) => {
    const batch = engine.batch()
    const row = textRow(key, value)
    batch.put(engineKey(bucket, row.key), row.value)
    await promisedVoid((done) => batch.write({ sync: true }, done))
  })
}

test('backup copies the v2 keys of a running member, but rejects a v3 backup', async () => {
  const backup = ['backup', '--data-dir', dataDir, '--backup-dir']
  expect((await run(...backup, join(directory, 'v2'), '--with-v3=false'))[0]).toBe(0)
  expect(readdirSync(join(directory, 'v2/member'))).toEqual(['snap', 'wal'])
  expect(await run(...backup, join(directory, 'v3'))).toEqual([
    ...[1, expect.stringContaining('is in use')],
  ])
  await member.stop()
})

test('etcdctl backup warns that it omits v3 keys, unless --with-v3 is given', async () => {
  const backup = async (...words: readonly string[]) => {
    const console = new RecordedConsole('')
    const all = ['backup', '--data-dir', dataDir, '--backup-dir', ...words]
    const code = await runV2(all, {}, console)
    return [code, console.stderr.includes('stop the member and use --with-v3')]
  }
  expect(await backup(join(directory, 'old'))).toEqual([0, true])
  expect(await backup(join(directory, 'old-v2'), '--with-v3=false')).toEqual([0, false])
  expect(await backup(join(directory, 'old-v3'), '--with-v3')).toEqual([0, false])
})

test('a backup of a member that was killed before a flush commits its last write', async () => {
  const [live, killed, to] = [
    join(directory, 'live'),
    join(directory, 'killed'),
    join(directory, 'to'),
  ]
  const running = await startMember({ dataDir: live, backendBatchInterval: '1h' })
  await running.restart()
  await fetch(`${running.url}/v3/kv/put`, { method: 'POST', body: '{"key":"aw=="}' })
  cpSync(live, killed, { recursive: true })
  await running.stop()
  expect((await run('backup', '--data-dir', killed, '--backup-dir', to, '--with-v3'))[0]).toBe(0)
  const [snapDir, walDir] = [join(to, 'member/snap'), join(to, 'member/wal')]
  const { hardState, entries } = readMemberLog({ snapDir, walDir, log: new MemoryLog() })
  expect(hardState.commit).toBe(entries.at(-1)?.index)
})

test('migrate changes the storage version, and logs it', async () => {
  const migrate = (version: string) =>
    run('migrate', '--data-dir', dataDir, '--target-version', version)
  const versionOf = async (): Promise<string> => {
    const [, text] = await run('snapshot', 'status', dataDir, '-w', 'json')
    return JSON.parse(text).version
  }
  expect((await migrate('3.7'))[0]).toBe(0)
  expect(await versionOf()).toBe('3.7.0')
  const [code, said] = await migrate('3.5')
  expect([code, said.match(/"new-storage-version": "\d.\d/g)]).toEqual([
    ...[0, ['"new-storage-version": "3.6', '"new-storage-version": "3.5']],
  ])
  expect(await versionOf()).toBe('')
  expect((await migrate('3.5'))[1]).toContain('storage version up-to-date')
})

test.each([
  ['3.4', '3.4.0', undefined],
  ['3.5', '3.5.0', undefined],
  ['3.6', '3.6.0', '3.6.0'],
])('an export for etcd %s has no later cluster or storage version', async (version, cluster, storage) => {
  const to = join(directory, `for-${version}`)
  await setRow('cluster', 'clusterVersion', '3.7.0')
  expect((await run('export', dataDir, '--to', to, '--etcd-version', version))[0]).toBe(0)
  const store = await openDatabase(join(to, 'member/snap/db'))
  const text = async (bucket: string, key: string): Promise<string | undefined> => {
    const value = await valueAt(store, bucket, key)
    return value && new TextDecoder().decode(value)
  }
  expect(await text('cluster', 'clusterVersion')).toBe(cluster)
  expect(await text('meta', 'storageVersion')).toBe(storage)
  await store.close()
})

test.skipIf(process.getuid?.() !== 0)('running as root keeps the owner of the files', async () => {
  const store = join(dataDir, 'member/leveldb')
  const owner = 65534
  for (const path of ['.', ...readdirSync(store)]) chownSync(join(store, path), owner, owner)
  expect((await run('verify', '--data-dir', dataDir))[0]).toBe(0)
  for (const name of readdirSync(store)) expect(statSync(join(store, name)).uid).toBe(owner)
})
