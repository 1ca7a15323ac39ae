// Goal: a cluster of each earlier release can be upgraded one member at a time while clients write, and rolled back the same
// way, without losing data. Method: three members store every kind of data; up to three releases
// share a cluster. Each member is stopped and restarted with the other version on the same data directory, the leader last.
import { afterEach, expect, test } from 'vitest'
import { API_VERSION } from '../../../src/base/version.js'
import { RELEASES } from '../../../tools/check/releases.mjs'
import { sampled } from '../../support/sampled.js'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import type { MemberKind } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { LightWriter } from '../interop/support/scenarios/light-writer.js'
import { until } from '../interop/support/until.js'
import { CONTENT_FLAGS, StoredContent } from './support/stored-content.js'
import {
  apiVersionOf,
  downgradeTo,
  etcdctlOf,
  restartAs,
  untilClusterVersion,
} from './support/versions.js'

/** Writes between two restarts, so that each member has entries to catch up with. */
const WRITES_BETWEEN = 60
/** Long enough for a stall of a busy machine. */
const WRITE_TIMEOUT_MS = 15_000

/** `kinds` are those that the members get, in the order of the cluster. */
async function replaceAll(
  cluster: Cluster,
  writer: LightWriter,
  kinds: readonly MemberKind[],
): Promise<void> {
  const leader = await cluster.leader()
  for (const member of [...cluster.members.filter((one) => one !== leader), leader]) {
    const count = writer.acknowledgedCount
    await until('writes continue', () => writer.acknowledgedCount > count + WRITES_BETWEEN, 60_000)
    const staying = cluster.endpoints.filter((endpoint) => endpoint !== member.clientUrl)
    const isLeader = (await cluster.leader()) === member
    const kind = kinds[cluster.members.indexOf(member)] ?? 'ours'
    const id = await cluster.idOf(member)
    const steady = new LightWriter(staying, WRITE_TIMEOUT_MS)
    steady.start()
    try {
      expect(await member.stop()).toEqual({ code: null, signal: 'SIGTERM' })
      // The runbook's step for a release without member keys. The content has v2 authentication.
      if (kind !== 'ours') {
        const update = ['member', 'update', id, `--peer-urls=${member.options.peerUrl}`]
        const args = ['--user=root:rootpw', ...update]
        await until('the update', () => cluster.ctl(args, { program: etcdctlOf('ours') }))
      }
      await restartAs(cluster, member, kind)
    } finally {
      await steady.stop()
    }
    // Writes in flight at a leader may fail when it stops. Restarting a follower fails none.
    if (!isLeader) expect(steady.failedCount).toBe(0)
    expect((await cluster.hashes()).size).toBe(1)
  }
}

const versions = RELEASES.map(({ version }) => version)
const older = versions.slice(0, -1)
/** All but the last release, in threes. */
const groups = older.flatMap((_, at) => (at % 3 === 0 ? [older.slice(at, at + 3)] : []))

// A sample has only the last release.
for (const group of [...sampled(groups, 0), versions.slice(-1)]) {
  const kinds = [0, 1, 2].map((at) => `released-${group[at % group.length]}` as const)
  const needs = kinds.map((kind) => `etcd-${kind}` as const)

  describeWith(['daemon', 'etcdctl', ...needs], `a cluster of ${group.join(' and ')}`, () => {
    let cluster: Cluster | undefined
    let writer: LightWriter | undefined
    afterEach(async () => {
      await writer?.stop()
      await cluster?.destroy()
    })
    logsOnFailure(() => cluster)

    test('is upgraded and rolled back under load, and loses nothing', async () => {
      cluster = await Cluster.start({ name: 'upgrade', kinds, flags: CONTENT_FLAGS })
      const releasedApi = await apiVersionOf(cluster)
      const content = new StoredContent(cluster)
      await content.create({ withAuth: false })
      writer = new LightWriter(cluster.endpoints)
      writer.start()

      await replaceAll(cluster, writer, ['ours', 'ours', 'ours'])
      await untilClusterVersion(cluster, API_VERSION)
      await content.verify()
      await content.change()

      await downgradeTo(cluster, releasedApi)
      await replaceAll(cluster, writer, kinds)
      await writer.stop()
      await content.verify()
      for (const endpoint of cluster.endpoints) expect(await writer.lostAt(endpoint)).toEqual([])
    })
  })
}
