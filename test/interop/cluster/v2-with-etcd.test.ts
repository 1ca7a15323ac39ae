// Goal: no v2 request reaches an etcd 3.6 or 3.7, whatever the cluster version says, and v2 requests
// work again without such a member. Method: real etcd members, which would panic.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import { MemberProcess, onPath } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const ACCEPTED = ['accepted', 'accepted']
const REJECTED = ['rejected', 'rejected']

let cluster: Cluster

/** The outcomes of a v2 write and a v2 quorum read. */
async function v2Outcomes({ clientUrl }: MemberProcess): Promise<readonly string[]> {
  const outcomes: string[] = []
  for (const method of ['PUT', 'GET']) {
    const response = await fetch(`${clientUrl}/v2/keys/a?quorum=true`, { method })
    const text = await response.text()
    if (response.ok) outcomes.push('accepted')
    else outcomes.push(text.includes('members of etcd 3.6 or later') ? 'rejected' : text)
  }
  return outcomes
}

/** Waits until a member reads the streams of all others, which tell it their programs. */
const untilConnected = (member: MemberProcess, others: readonly string[]) =>
  until(`${member.name} is connected`, async () => {
    const lines = member.log().split('\n')
    const streams = lines.filter((line) => /established TCP.*stream-reader-type/.test(line))
    return others.every((id) => streams.some((line) => line.includes(`"remote-peer-id":"${id}"`)))
  })

/** Replaces etcd with this server, on the same data. */
async function migrate(etcd: MemberProcess): Promise<MemberProcess> {
  await etcd.stop()
  const ours = new MemberProcess({ ...etcd.options, kind: 'ours' })
  cluster.members[cluster.members.indexOf(etcd)] = ours
  ours.start(cluster.joinFlags())
  await cluster.healthy()
  return ours
}

async function restoreWithEtcd(version: string): Promise<void> {
  const file = join(cluster.directory, 'snapshot.db')
  await cluster.ctl(['snapshot', 'save', file], { at: await cluster.leader() })
  for (const member of cluster.members) {
    await member.kill()
    member.wipe()
    const words = [
      ...['snapshot', 'restore', file, '--name', member.name, '--data-dir', member.dataDir],
      ...['--initial-cluster', cluster.initialCluster()],
      ...['--initial-advertise-peer-urls', member.options.peerUrl],
    ]
    execFileSync(onPath(`etcdutl-${version}`), words, { stdio: 'pipe' })
  }
  for (const member of cluster.members) member.start()
  await cluster.healthy()
}

describeWith(['daemon', 'etcdctl', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7'], 'v2 requests', () => {
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  test.each([
    '3.7' as const,
    ...onlyLong('3.6' as const),
  ])('are rejected while a restored etcd %s is migrated', async (version) => {
    const kind = `etcd-${version}` as const
    cluster = await Cluster.start({ name: 'v2-restored', kinds: [kind, kind, kind] })
    await restoreWithEtcd(version)
    // A leader that runs this server would set the cluster version.
    const [follower, leader] = [cluster.member(`${kind}1`), cluster.member(`${kind}2`)]
    await cluster.moveLeader(leader)
    const ours = await migrate(follower)
    await untilConnected(ours, [await cluster.idOf(leader)])
    expect(await v2Outcomes(ours)).toEqual(REJECTED)
    await cluster.healthy()
  })

  test('are rejected for a stopped etcd 3.6 at cluster version 3.5, but not for a stopped 3.5', async () => {
    cluster = await Cluster.start({ name: 'v2-older', kinds: ['ours', 'etcd-3.5', 'etcd-3.6'] })
    const ours = cluster.member('ours1')
    const [older, later] = [cluster.member('etcd-3.52'), cluster.member('etcd-3.63')]
    await untilConnected(ours, [await cluster.idOf(older), await cluster.idOf(later)])
    await cluster.moveLeader(ours)
    expect(await v2Outcomes(ours)).toEqual(REJECTED)
    await later.stop()
    expect(await v2Outcomes(ours)).toEqual(REJECTED)

    await migrate(later)
    await expect.poll(() => v2Outcomes(ours)).toEqual(ACCEPTED)
    await older.stop()
    expect(await v2Outcomes(ours)).toEqual(ACCEPTED)
  })
})
