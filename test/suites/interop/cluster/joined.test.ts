// Goal: a cluster can move from etcd to our members and back without disruption. Method: members of
// the other kind join a single member as voter and as learner while its first entries are still in
// the Raft log; then the initial member is removed.
import { expect, test } from 'vitest'
import { API_VERSION } from '../../../../src/base/version.js'
import { sampled } from '../../../support/sampled.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'
import { writeAllKinds } from '../support/scenarios/write-all-kinds.js'

const NEEDS = ['etcd', 'etcd-3.7', 'etcdctl', 'daemon'] as const

/**
 * A cluster of only our members has a version too new for a 3.4 member; one etcd member keeps it at
 * 3.4.
 */
for (const [founders, second] of sampled([
  [['etcd'], 'ours'],
  [['ours', 'etcd'], 'etcd'],
  [['etcd-3.7'], 'ours'],
])) {
  describeWith(NEEDS, `a cluster bootstrapped by ${founders.join(' and ')}`, () => {
    test(`accepts ${second} members as voter and learner, and continues on them alone`, async () => {
      const cluster = await Cluster.start({ name: 'joined', kinds: founders })
      try {
        const [founder] = cluster.members
        if (founder === undefined) throw new Error('no founder')
        await cluster.moveLeader(founder)
        await writeAllKinds(cluster, 'founded')
        await cluster.add(second)
        await writeAllKinds(cluster, 'joined')
        const learner = await cluster.add(second, { isLearner: true })
        await cluster.promote(learner)
        await writeAllKinds(cluster, 'promoted')
        expect((await cluster.hashes()).size).toBe(1)
        await cluster.moveLeader(learner)
        await cluster.remove(founder)
        await writeAllKinds(cluster, 'heirs')
        expect((await cluster.hashes()).size).toBe(1)
      } catch (error) {
        throw new Error(`${String(error)}\n${cluster.logs()}`)
      } finally {
        await cluster.destroy()
      }
    })
  })
}

describeWith(NEEDS, 'a cluster of ours alone', () => {
  test('has a version that an etcd 3.4 member rejects at startup', async () => {
    const cluster = await Cluster.start({ name: 'refuses', kinds: ['ours'] })
    try {
      const joined = await cluster.add('etcd').catch((error: unknown) => String(error))
      expect(joined).toContain(`the running cluster version(${API_VERSION}.0) is higher than`)
    } finally {
      await cluster.destroy()
    }
  })
})
