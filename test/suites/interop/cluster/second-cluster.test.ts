// Goal: members that lost their data do not bootstrap next to the old cluster, and two clusters never mix their logs.
// Method: real processes whose data directories are wiped or restored.
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { LISTEN_MS } from '../../../../src/join/bootstrap-agreement.js'
import { Cluster } from '../support/cluster.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { type MemberProcess, ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { pause, until } from '../support/until.js'

const MISMATCH = 'cluster history mismatch'
const JOIN_MS = 90_000

describeWith(['daemon', 'etcdctl'], 'a second cluster at the same addresses', () => {
  let cluster: Cluster
  afterEach(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  const valueAt = (at: MemberProcess): Promise<string> =>
    until('a read', () => cluster.ctl(['get', 'k', '--print-value-only'], { at }), JOIN_MS)
  const killAll = () => Promise.all(cluster.members.map((member) => member.kill()))

  /** One initial member and one that was added, both down, with k=old. The first is wiped. */
  async function grownAndWiped(): Promise<readonly [MemberProcess, MemberProcess]> {
    cluster = await Cluster.start({ name: 'second-cluster', kinds: ['ours'] })
    const first = cluster.member('ours1')
    const added = await cluster.add('ours')
    await cluster.ctl(['put', 'k', 'old'])
    await killAll()
    first.wipe()
    return [first, added]
  }

  test('is not bootstrapped while a member that --join does not name has data', async () => {
    const [first, added] = await grownAndWiped()
    const { peerUrl } = first.options
    const seen = [first.log().length, added.log().length] as const
    added.start()
    await until('it dials', () => added.log().slice(seen[1]).includes('started stream reader'))
    first.start(['--initial-cluster', `${first.name}=${peerUrl}`, '--join', peerUrl])
    const log = () => first.log().slice(seen[0])
    await until('it decides', () => /has data of cluster|bootstrapping a cluster/.test(log()))
    await pause(LISTEN_MS + 1000)
    expect(log()).not.toContain('bootstrapping a cluster')
    expect(log()).toContain(`the member at ${added.options.peerUrl} has data of cluster`)
  })

  test('takes no entries from the first one after a static bootstrap', async () => {
    const [first, added] = await grownAndWiped()
    first.start()
    expect(await valueAt(first)).toBe('')
    await cluster.ctl(['put', 'k', 'new'], { at: first })
    added.start()
    const isDecided = () => first.log().includes(MISMATCH) && added.log().includes(MISMATCH)
    await until('both report the mismatch', isDecided)
    expect(await valueAt(first)).toBe('new')
  })

  test('that is restored from a backup takes no entries from a member that was not', async () => {
    cluster = await Cluster.start({ name: 'second-cluster', kinds: ['ours', 'ours', 'ours'] })
    const [stale, ...restored] = cluster.members as [MemberProcess, ...MemberProcess[]]
    const backup = join(cluster.directory, 'backup.db')
    await cluster.ctl(['put', 'k', 'saved'])
    expect(await valueAt(stale)).toBe('saved')
    await cluster.ctl(['snapshot', 'save', backup], { at: stale })
    await cluster.ctl(['put', 'k', 'after the backup'], { at: stale })
    await killAll()
    const token = cluster.joinFlags().at(-1) ?? ''
    for (const member of restored) {
      member.wipe()
      const args = [
        ...['snapshot', 'restore', backup, '--name', member.name, '--data-dir', member.dataDir],
        ...['--initial-cluster', cluster.initialCluster(), '--initial-cluster-token', token],
        ...['--initial-advertise-peer-urls', member.options.peerUrl],
        // An automatic bump would change the cluster id.
        '--bump-revision=0',
      ]
      await mustEtcdctl({ endpoints: [stale.clientUrl], args, program: join(ROOT, 'bin/etcdctl') })
    }
    for (const member of cluster.members) member.start()
    await until('the stale member is rejected', () => stale.log().includes(MISMATCH))
    for (const member of restored) expect(await valueAt(member)).toBe('saved')
  })
})
