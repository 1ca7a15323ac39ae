// Goal: with authentication enabled, a learner can be promoted through our follower while etcd
// leads. Method: etcdctl as root.
import { afterAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

describeWith(['etcd-3.7', 'etcdctl', 'daemon'], 'an etcd leader with authentication', () => {
  let cluster: Cluster
  logsOnFailure(() => cluster)
  afterAll(() => cluster?.destroy())

  test('accepts a promotion that our follower forwards', async () => {
    cluster = await Cluster.start({ name: 'promotion', kinds: ['etcd-3.7', 'ours'] })
    const [leader, at] = cluster.members
    if (leader === undefined || at === undefined) throw new Error('no members')
    await cluster.moveLeader(leader)
    const learner = await cluster.add('ours', { isLearner: true })
    const id = await until('the learner has published its name', () => cluster.idOf(learner))
    await cluster.ctl(['user', 'add', 'root:secret'], { at })
    await cluster.ctl(['auth', 'enable'], { at })
    const promote = ['--user', 'root:secret', 'member', 'promote', id]
    expect(await until('promoted', () => cluster.ctl(promote, { at }))).toContain('promoted')
  })
})
