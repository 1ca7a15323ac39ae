// Goal: a data directory can move between each earlier release and the working tree, after a graceful shutdown and after
// kill -9, and a backup of the release can be restored. Method: a single member, so that no peer can supply what it lost. It has authentication enabled and stores every
// kind of data. Each version verifies what the other one wrote, and then compacts and rewrites the keys.
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { API_VERSION } from '../../../src/base/version.js'
import { RELEASES } from '../../../tools/check/releases.mjs'
import { sampled } from '../../support/sampled.js'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import { describeWith } from '../interop/support/requirements.js'
import { CONTENT_FLAGS, StoredContent } from './support/stored-content.js'
import {
  apiVersionOf,
  downgradeTo,
  etcdutl,
  restartAs,
  untilClusterVersion,
} from './support/versions.js'

const versions = RELEASES.map(({ version }) => version)

// CI builds only the last release.
for (const version of [...sampled(versions.slice(0, -1), 0), ...versions.slice(-1)]) {
  const released = `released-${version}` as const

  describeWith(['daemon', 'etcdctl', `etcd-${released}`], `a data directory of ${version}`, () => {
    let cluster: Cluster | undefined
    afterEach(() => cluster?.destroy())
    logsOnFailure(() => cluster)

    test('survives an upgrade, a rollback and a second upgrade', async () => {
      cluster = await Cluster.start({ name: 'data', kinds: [released], flags: CONTENT_FLAGS })
      const releasedApi = await apiVersionOf(cluster)
      const content = new StoredContent(cluster)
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
      member = await restartAs(cluster, member, 'ours')
      await content.verify()

      const savedHash = await etcdutl('ours', 'hashkv', backup)
      const restored = join(cluster.directory, 'restored')
      await etcdutl(
        'ours',
        'snapshot',
        'restore',
        backup,
        '--data-dir',
        restored,
        '--bump-revision=0',
      )
      expect(await etcdutl('ours', 'hashkv', restored)).toBe(savedHash)
    })
  })
}
