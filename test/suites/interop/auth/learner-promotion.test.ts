// Goal: with authentication enabled, a learner can be promoted through our follower while etcd
// leads, and the reverse. Method: etcdctl as root.
import { afterEach, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

describeWith(['etcd-3.7', 'etcdctl', 'daemon'], 'a leader with authentication', () => {
  let cluster: Cluster
  logsOnFailure(() => cluster)
  afterEach(() => cluster?.destroy())

  test.each([
    ['etcd-3.7', 'ours'],
    ['ours', 'etcd-3.7'],
  ] as const)('%s accepts a promotion that %s forwards', async (...kinds) => {
    cluster = await Cluster.start({ name: 'promotion', kinds })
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
