// Goal: no v2 request crashes an etcd 3.6 or 3.7, whatever the cluster version says, and v2 writes
// work again without such a member. Method: real etcd members, which would panic.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import { MemberProcess, onPath } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const ACCEPTED = ['accepted', 'accepted']
const REJECTED = ['rejected', 'accepted']

let cluster: Cluster

/** The outcomes of a v2 write and a v2 quorum read. */
async function v2Outcomes({ clientUrl }: MemberProcess): Promise<readonly string[]> {
  const outcomes: string[] = []
  for (const [method, key] of [
    ['PUT', 'a'],
    ['GET', ''],
  ] as const) {
    const response = await fetch(`${clientUrl}/v2/keys/${key}?quorum=true`, { method })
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

describeWith(['daemon', 'etcdctl', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7'], 'v2 writes', () => {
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

  test.each(
    sampled([
      ['etcd-3.6', 'entries'],
      ['etcd-3.6', 'a snapshot'],
      ['etcd-3.7', 'entries'],
    ]),
  )('do not crash an %s that returns and is sent %s', async (kind, sent) => {
    cluster = await Cluster.start({ name: 'v2-returns', kinds: ['ours', 'ours', kind] })
    const [ours, other] = [cluster.member('ours1'), cluster.member('ours2')]
    const etcd = cluster.member(`${kind}3`)
    await etcd.stop()
    // After a restart, the members do not know what the stopped member runs.
    const catchUp = `--snapshot-catchup-entries=${sent === 'entries' ? 5000 : 1}`
    for (const member of [ours, other]) await member.stop()
    for (const member of [ours, other]) member.start([...cluster.joinFlags(), catchUp])
    const put = (key: string) => fetch(`${ours.clientUrl}/v2/keys/${key}`, { method: 'PUT' })
    await until('a write is accepted', async () => (await put('a?ttl=600').catch(() => {}))?.ok)
    for (let count = 0; count < 10; count++) await (await put('b')).text()
    for (const _start of ['catches up', 'replays its WAL']) {
      etcd.start()
      await cluster.healthy()
      await etcd.stop()
    }
    expect(etcd.log().includes('applied snapshot')).toBe(sent === 'a snapshot')
    expect((await fetch(`${ours.clientUrl}/v2/keys/a`)).status).toBe(200)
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
