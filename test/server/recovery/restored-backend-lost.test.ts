// Goal: a restored member that loses its backend never runs without the keys of the backup, and its
// recovery advice loses no keys. Method: restore, run an in-process member, and remove files while
// it is stopped.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { connect, type SimpleClient } from '../../../src/client/index.js'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { Etcd, type EtcdOptions } from '../../../src/server/etcd.js'
import { readRepairs } from '../../../src/server/recovery/repair-history.js'
import { run, savedDatabase } from '../../cmd/etcdutl/offline.js'

const URLS = ['http://127.0.0.1:0']
let directory: string
const inMember = (...names: string[]): string => join(directory, 'data', 'member', ...names)

async function withMember(
  use: (client: SimpleClient) => Promise<unknown>,
  settings: EtcdOptions = {},
): Promise<unknown> {
  const dataDir = join(directory, 'data')
  const etcd = await Etcd.start({
    dataDir,
    listenClientUrls: URLS,
    listenPeerUrls: URLS,
    ...settings,
  })
  const client = connect({ endpoints: [etcd.clientUrl] })
  try {
    return await use(client)
  } finally {
    await client.close()
    await etcd.stop()
  }
}

const repairs = () => readRepairs({ disk: nodeDisk, dataDir: join(directory, 'data') })

const values = async (client: SimpleClient) =>
  (await Promise.all([client.get('a'), client.get('b')])).map((entry) => entry?.value)

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'restored-'))
  await run(
    'snapshot',
    'restore',
    await savedDatabase(directory),
    '--data-dir',
    join(directory, 'data'),
  )
  await withMember((client) => client.put('b', 'later'))
})
afterEach(() => rmSync(directory, { recursive: true }))

test('without the restored file, startup fails and asks for a backup', async () => {
  rmSync(inMember('leveldb'), { recursive: true })
  rmSync(inMember('imported.db'))
  await expect(withMember(values)).rejects.toThrow(/does not match with snapshot.*restore a backup/)
})

test('with the restored file it rebuilds its backend with every key', async () => {
  writeFileSync(inMember('leveldb', 'CURRENT'), 'garbage')
  expect(await withMember(values)).toEqual(['v', 'later'])
  expect(repairs()).toMatchObject([{ repair: 'rebuild', code: 'BACKEND_CORRUPT' }])
})

test('rebuilding a missing backend from the restored file is a self-repair', async () => {
  rmSync(inMember('leveldb'), { recursive: true })
  await expect(withMember(values, { autoRepair: false })).rejects.toMatchObject({
    code: 'BACKEND_MISSING',
    advice: { action: 'enable-repair' },
  })
  expect(await withMember(values)).toEqual(['v', 'later'])
  expect(repairs()).toMatchObject([{ repair: 'rebuild', code: 'BACKEND_MISSING' }])
})

test('a lost snapshot file of the restore is rebuilt, so new members get the backend', async () => {
  const [name = ''] = readdirSync(inMember('snap'))
  const original = readFileSync(inMember('snap', name))
  rmSync(inMember('snap', name))
  rmSync(inMember('snapshot.spare'))
  // Only that file had the v2 data of the restore.
  await expect(withMember(values)).rejects.toMatchObject({ advice: { action: 'disable-v2' } })
  await withMember(values, { enableV2: false })
  expect(await withMember(values)).toEqual(['v', 'later'])
  expect(readFileSync(inMember('snap', name))).toEqual(original)
})
