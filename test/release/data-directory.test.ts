// Goal: a data directory can move between each earlier release and the working tree, after a graceful shutdown and after
// kill -9, and a backup of the release can be restored. Method: a single member, so that no peer can supply what it lost. It has authentication enabled and stores every
// kind of data. Each version verifies what the other one wrote, and then compacts and rewrites the keys.
import { cpSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, expect, test } from 'vitest'
import { API_VERSION } from '../../src/base/version.js'
import { RELEASES } from '../../tools/check/releases.mjs'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import { MemberProcess } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { sampled } from '../support/sampled.js'
import { CONTENT_FLAGS, StoredContent } from './support/stored-content.js'
import {
  apiVersionOf,
  downgradeTo,
  etcdutl,
  isAtLeast,
  needsFormatOne,
  restartAs,
  untilClusterVersion,
} from './support/versions.js'

/** The engine keys of the persisted key index start with 0x0e, or 0x0f up to 0.4.0 (docs/internals/formats/backend.md). */
const INDEX_KEYS = { gte: Buffer.of(0x0e), lt: Buffer.of(0x10), limit: 1 }

/** The first release under test whose etcdutl stumbles over the marker of format 2. */
const MARKER_CHECKED_SINCE = '0.8.1'

/** Reads a copy, because opening LevelDB would change the directory under test. */
async function hasPersistedIndex(stopped: MemberProcess): Promise<boolean> {
  const copy = join(stopped.options.directory, 'leveldb-copy')
  cpSync(join(stopped.dataDir, 'member/leveldb'), copy, { recursive: true })
  const engine = new Level<Buffer, Buffer>(copy, { keyEncoding: 'buffer' })
  try {
    return (await engine.keys(INDEX_KEYS).all()).length > 0
  } finally {
    await engine.close()
  }
}

/** The programs of the release fail on a directory in data format 2, instead of finding no keys there. */
async function expectRejectedBy(version: string, stopped: MemberProcess): Promise<void> {
  const kind = `released-${version}` as const
  const server = new MemberProcess({ ...stopped.options, kind })
  server.start([])
  expect((await server.ended()).code).toBe(1)
  expect(server.log(2000)).toContain('formats up to 1')
  if (!isAtLeast(version, MARKER_CHECKED_SINCE)) return
  const to = join(stopped.options.directory, 'output')
  const exported = etcdutl(kind, 'export', stopped.dataDir, '--to', to)
  await expect(exported).rejects.toThrow('data-format-2-needs-version-0.10')
  await expect(etcdutl(kind, 'rescue', stopped.dataDir, '--data-dir', to)).rejects.toThrow()
  expect(existsSync(to)).toBe(false)
}

const versions = RELEASES.map(({ version }) => version)
/** The releases that CI builds: the last one of data format 1, and the two newest. */
const always = ['0.9.0', ...versions.slice(-2)]
const others = versions.filter((version) => !always.includes(version))

for (const version of [...sampled(others, 0), ...always]) {
  const released = `released-${version}` as const

  describeWith(['daemon', 'etcdctl', `etcd-${released}`], `a data directory of ${version}`, () => {
    let cluster: Cluster | undefined
    afterEach(() => cluster?.destroy())
    logsOnFailure(() => cluster)

    test('survives an upgrade, a rollback and a second upgrade', async () => {
      cluster = await Cluster.start({ name: 'data', kinds: [released], flags: CONTENT_FLAGS })
      const releasedApi = await apiVersionOf(cluster)
      const content = new StoredContent(cluster, version)
      await content.create({ withAuth: true })
      let member = cluster.member(`${released}1`)

      await member.kill()
      member = await restartAs(cluster, member, 'ours')
      await content.verify()
      await content.change()

      await untilClusterVersion(cluster, API_VERSION)
      await downgradeTo(cluster, releasedApi, content.rootFlags)
      await member.kill()
      member = await restartAs(cluster, member, released)
      await content.verify()
      await content.change()

      const backup = join(cluster.directory, 'backup.db')
      await cluster.ctl([...content.rootFlags, 'snapshot', 'save', backup])
      await member.stop()
      expect(await hasPersistedIndex(member)).toBe(needsFormatOne(released))
      member = await restartAs(cluster, member, 'ours')
      await content.verify()

      const savedHash = await etcdutl('ours', 'hashkv', backup)
      const restored = join(cluster.directory, 'restored')
      await etcdutl('ours', 'snapshot', 'restore', backup, '--data-dir', restored)
      expect(await etcdutl('ours', 'hashkv', restored)).toBe(savedHash)

      await member.stop()
      if (needsFormatOne(released)) await expectRejectedBy(version, member)
    })
  })
}
