// Goal: a rejected start with --force-new-cluster leaves the WAL unchanged. Method: an in-process
// member with a learner, whose files are replaced while it is stopped.
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ZERO_INDEX, ZERO_TERM } from '../../../src/base/ids.js'
import { connect, type SimpleClient } from '../../../src/client/index.js'
import type { EtcdSettings } from '../../../src/config/etcd-settings.js'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { Etcd } from '../../../src/server/etcd.js'
import { readWal } from '../../../src/store/wal/replay.js'

const URLS = ['http://127.0.0.1:0']
const FORCED = { forceNewCluster: true }
let directory: string
const inMember = (name: string): string => join(directory, 'data', 'member', name)

async function withMember<Result>(
  settings: EtcdSettings,
  use: (client: SimpleClient, url: string) => Promise<Result>,
): Promise<Result> {
  const place = { dataDir: join(directory, 'data'), listenClientUrls: URLS, listenPeerUrls: URLS }
  const etcd = await Etcd.start({ ...place, enableV2: true, ...settings })
  const client = connect({ endpoints: [etcd.clientUrl] })
  try {
    return await use(client, etcd.clientUrl)
  } finally {
    await client.close()
    await etcd.stop()
  }
}

const ask = async (url: string, method: string, body?: string): Promise<string> =>
  (await fetch(url, { method, ...(body && { body }), headers: { connection: 'close' } })).text()

const memberCount = async (_: SimpleClient, url: string): Promise<number> =>
  JSON.parse(await ask(`${url}/v3/cluster/member/list`, 'POST', '{}')).members.length

function loggedState() {
  const from = { index: ZERO_INDEX, term: ZERO_TERM }
  const { hardState, lastIndex } = readWal({ disk: nodeDisk, directory: inMember('wal'), from })
  return { hardState, lastIndex }
}

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'forced-'))
  const learner = JSON.stringify({ peerURLs: ['http://127.0.0.1:1'], isLearner: true })
  await withMember({}, (_, url) => ask(`${url}/v3/cluster/member/add`, 'POST', learner))
})
afterEach(() => rmSync(directory, { recursive: true }))

test('a backend ahead of the WAL is rejected, and the WAL is unchanged', async () => {
  cpSync(inMember('wal'), join(directory, 'older'), { recursive: true })
  await withMember({}, (client) => client.put('a', 'b'))
  rmSync(inMember('wal'), { recursive: true })
  cpSync(join(directory, 'older'), inMember('wal'), { recursive: true })
  const before = loggedState()
  const refusal = await withMember(FORCED, memberCount).catch(String)
  expect(loggedState()).toEqual(before)
  expect(refusal).toContain(`the log ends at entry ${before.lastIndex}, but the store has`)
})

test('v2 keys that the deprecation stage disallows are rejected, and the WAL is unchanged', async () => {
  await withMember({}, (_, url) => ask(`${url}/v2/keys/a?value=b`, 'PUT'))
  const before = loggedState()
  const hiding = { ...FORCED, enableV2: false, v2Deprecation: 'write-only' } as const
  await expect(withMember(hiding, memberCount)).rejects.toThrow('detected disallowed v2 WAL')
  expect(loggedState()).toEqual(before)
  await withMember({}, (_, url) => ask(`${url}/v2/keys/a`, 'DELETE'))
  expect(await withMember(hiding, memberCount)).toBe(1)
})

test('an accepted start removes the other members permanently', async () => {
  expect(await withMember({}, memberCount)).toBe(2)
  expect(await withMember(FORCED, memberCount)).toBe(1)
  expect(await withMember({}, memberCount)).toBe(1)
})
