// Goal: a copy of a member never harms the running cluster, and a lost member is still replaced.
// Method: a member beside two of each program. Its clone runs with a module that makes the member's
// ports unreachable, as a host name does that resolves to the clone itself.
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { LAST_RELEASE } from '../../../../tools/check/releases.mjs'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import { type MemberKind, MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const WAIT_MS = 90_000
let cluster: Cluster

/** A process with the flags of `original`, whose connections to its own URLs lead to itself. */
async function cloneOf({ options }: MemberProcess, name: string) {
  const [client, peer] = [await freePort(), await freePort()]
  const ports = { [new URL(options.clientUrl).port]: client, [new URL(options.peerUrl).port]: peer }
  const preload = join(cluster.directory, `${name}.cjs`)
  writeFileSync(
    preload,
    `const net = require('node:net'), { connect } = net, ports = ${JSON.stringify(ports)}
    net.connect = (to, ...rest) => connect({ ...to, port: ports[to.port] ?? to.port }, ...rest)`,
  )
  const url = `http://127.0.0.1:${client}`
  const clone = new MemberProcess({
    ...options,
    directory: join(cluster.directory, name),
    listenPeerUrl: `http://127.0.0.1:${peer}`,
    constantFlags: ['--listen-client-urls', url],
    environment: { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` },
  })
  onTestFinished(() => clone.kill())
  return { clone, url }
}

async function expectFailure(member: MemberProcess, message: string): Promise<void> {
  await until('the start fails', async () => !member.isRunning, WAIT_MS)
  expect(member.log()).toContain(message)
}

describeWith(['daemon', 'etcd', 'etcdctl', 'etcd-3.5', 'etcd-3.6', 'etcd-3.7'], 'a copy', () => {
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  test.each<MemberKind>([
    ...sampled(['ours', 'etcd', 'etcd-3.7']),
    ...onlyLong<MemberKind>(`released-${LAST_RELEASE.version}`, 'etcd-3.5', 'etcd-3.6'),
  ])('leaves a cluster with %s alone', { timeout: 400_000 }, async (kind) => {
    cluster = await Cluster.start({ name: 'copied', kinds: ['ours', kind, kind] })
    const original = cluster.member('ours1')
    const joining = ['--join', cluster.members.map(({ options }) => options.peerUrl).join()]
    await cluster.ctl(['put', 'key', 'value'], { at: original })
    const members = await cluster.memberList()
    const id = await cluster.idOf(original)

    const [forced, empty] = [await cloneOf(original, 'forced'), await cloneOf(original, 'empty')]
    original.signal('SIGSTOP')
    cpSync(original.dataDir, forced.clone.dataDir, { recursive: true })
    original.signal('SIGCONT')
    forced.clone.start([...joining, '--force-new-cluster'])
    empty.clone.start(joining)
    await expectFailure(empty.clone, 'is alive, and only a lost member is replaced')
    await until('the clone serves', async () => (await fetch(`${forced.url}/health`)).ok, WAIT_MS)
    await cluster.healthy()
    expect(await cluster.memberList()).toEqual(members)

    await original.kill()
    // As without the flag, the advertised URL is not the one that the cluster dials.
    const unknownUrl = `http://127.0.0.1:${await freePort()}`
    original.start(['--force-new-cluster', '--initial-advertise-peer-urls', unknownUrl])
    await expectFailure(original, 'a quorum of its cluster is running')

    original.wipe()
    original.start(joining)
    await until(
      'the replacement has a new id',
      async () => (await cluster.idOf(original)) !== id,
      WAIT_MS,
    )
    await cluster.healthy()
  })
})
