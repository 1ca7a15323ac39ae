// Goal: in a cluster with the last release and etcd, the working tree sends snapshots to each of them and receives theirs,
// with equal HashKV. Method: the receiver is down while the others write, delete and compact more than their Raft log keeps.
import { afterEach, expect, test } from 'vitest'
import { SimpleClient } from '../../../src/client/index.js'
import { LAST_RELEASE } from '../../../tools/check/releases.mjs'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import type { MemberProcess } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'

const FLAGS = ['--snapshot-count=10', '--snapshot-catchup-entries=5']
/** etcd compacts its Raft log only every 100 entries. */
const WRITES = 130
/** Small, so that a snapshot has sealed segments. */
const environment = { ETCD_TEST_SEGMENT_BYTES: '65536' }

const released = `released-${LAST_RELEASE.version}` as const

const snapshotCount = (member: MemberProcess): number =>
  member.log(Number.MAX_SAFE_INTEGER).split('"applied snapshot"').length - 1

async function sendSnapshot(cluster: Cluster, from: MemberProcess, to: MemberProcess) {
  await cluster.moveLeader(from)
  await to.stop()
  const client = new SimpleClient({ endpoints: [from.clientUrl], timeoutMs: 60_000 })
  try {
    let revision = 0
    for (let at = 0; at < WRITES; at++) {
      if (at % 7 === 0) await client.delete(`key/${(at + 1) % 50}`)
      revision = await client.put(`key/${at % 50}`, to.name.repeat(at * 4))
    }
    await cluster.ctl(['compaction', String(revision - 40), '--physical'], { at: from })
  } finally {
    await client.close()
  }
  const count = snapshotCount(to)
  to.start()
  await cluster.healthy()
  expect((await cluster.hashes()).size, `${from.name} to ${to.name}`).toBe(1)
  await expect.poll(() => snapshotCount(to)).toBeGreaterThan(count)
}

describeWith(['daemon', 'etcdctl', 'etcd-3.7', `etcd-${released}`], 'a mixed cluster', () => {
  let cluster: Cluster | undefined
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  test('exchanges snapshots in every direction', async () => {
    cluster = await Cluster.start({
      name: 'mixed-snapshots',
      kinds: ['ours', released, 'etcd-3.7'],
      flags: FLAGS,
      adapt: async (planned) => ({ ...planned, environment }),
    })
    const ours = cluster.member('ours1')
    const others = cluster.members.filter((member) => member !== ours)
    for (const other of others) await sendSnapshot(cluster, ours, other)
    for (const other of others) await sendSnapshot(cluster, other, ours)
  })
})
