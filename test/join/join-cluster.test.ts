// Goal: a member without data is added to a running cluster exactly once, and never displaces a
// live member. Method: an in-memory cluster with etcd's rules that rejects requests, loses
// responses, and has half-completed changes.
import { expect, test } from 'vitest'
import { ATTEMPTS_MAX, joinRunningCluster, type MemberSlot } from '../../src/join/join-cluster.js'
import { JoinFailure, LEARNER_LIMIT } from '../../src/join/join-failure.js'
import type { Joiner } from '../../src/join/join-plan.js'
import { KeptLog, memberOf, TestCluster, UNSTARTED } from './test-cluster.js'

const JOINER = { name: 'm3', peerUrls: ['http://m3:2380'] }

interface Run {
  readonly entered: Promise<MemberSlot>
  readonly log: KeptLog
  readonly pausesMs: number[]
  readonly notes: (readonly string[])[]
}

/** `onPause` runs during each backoff. */
function enter(
  cluster: TestCluster,
  noted?: readonly string[],
  onPause?: () => void,
  joiner: Joiner = JOINER,
): Run {
  const log = new KeptLog()
  const pausesMs: number[] = []
  const notes: (readonly string[])[] = []
  const entered = joinRunningCluster({
    joiner,
    cluster,
    savedPeerUrls: noted,
    log,
    savePeerUrls: (urls) => notes.push(urls),
    sleep: async (ms) => {
      pausesMs.push(ms)
      onPause?.()
    },
  })
  return { entered, log, pausesMs, notes }
}

const refusalOf = async (cluster: TestCluster): Promise<string> => {
  const error: unknown = await enter(cluster).entered.catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(JoinFailure)
  expect(cluster.changes).toEqual([])
  return (error as JoinFailure).message
}

test('a new member records the peer URLs, and is then added once as a learner', async () => {
  const cluster = new TestCluster([memberOf(1), memberOf(2)])
  const { entered, notes } = enter(cluster)
  const place = await entered
  expect(place.remotes.map(({ name }) => name)).toEqual(['m1', 'm2'])
  expect(cluster.changes).toEqual(['add http://m3:2380'])
  expect(notes).toEqual([['http://m1:2380', 'http://m2:2380']])
})

test('a dead member with the same name is removed first, after a period of silence', async () => {
  const cluster = new TestCluster([memberOf(1), memberOf(2), memberOf(3)])
  const { entered, pausesMs } = enter(cluster)
  await entered
  expect(cluster.changes).toEqual(['remove 3', 'add http://m3:2380'])
  expect(pausesMs).toEqual([1000, 1000, 1000, 1000])
})

test('a member that is only restarting is not treated as dead', async () => {
  const cluster = new TestCluster([memberOf(1), memberOf(2), memberOf(3)])
  const looks: number[] = []
  cluster.isAlive = async () => looks.push(1) === 3
  expect(await refusalOf(cluster)).toContain('the member m3 (3) at http://m3:2380 is alive')
})

test("another member's name or peer URL is rejected with a hint", async () => {
  const other = new TestCluster([memberOf(1), memberOf(2, { peerUrls: ['http://m3:2380'] })])
  expect(await refusalOf(other)).toBe(
    'the peer URL http://m3:2380 belongs to the member m2 (2): give this one a URL of its own ' +
      '(--initial-advertise-peer-urls), or remove that one first (etcdctl member remove 2)',
  )
})

test('one of two voters cannot be replaced by the other alone', async () => {
  const cluster = new TestCluster([memberOf(1), memberOf(3)])
  cluster.hasQuorum = false
  expect(await refusalOf(cluster)).toContain('is one of two voters: without its vote')
  cluster.hasQuorum = true
  expect(await refusalOf(cluster)).toContain('the two still agree on a leader: it is alive')
})

test('without a leader, joining changes nothing and gives up after its retries', async () => {
  const cluster = new TestCluster([memberOf(1), memberOf(2)])
  cluster.hasQuorum = false
  const { entered, pausesMs, log } = enter(cluster)
  await expect(entered).rejects.toThrow(
    `gave up after ${ATTEMPTS_MAX} attempts: the cluster cannot`,
  )
  expect(cluster.changes).toEqual([])
  expect(pausesMs.slice(0, 6)).toEqual([1000, 2000, 4000, 8000, 15_000, 15_000])
  expect(log.lines).toHaveLength(pausesMs.length)
})

test('a join waits while another member is joining, and logs the reason', async () => {
  const cluster = new TestCluster([memberOf(1), memberOf(2, { isLearner: true })])
  const { entered, log } = enter(cluster, undefined, () => {
    cluster.members = [memberOf(1), memberOf(2)]
  })
  await entered
  expect(log.lines[0]).toContain('the cluster: --max-learners is reached (learners: m2).')
  expect(cluster.changes).toEqual(['add http://m3:2380'])
})

const STANDBY = memberOf(9, { isLearner: true })

test.each([
  false,
  true,
])('a permanent learner does not block a replacement; responses are lost: %s', async (isLost) => {
  const cluster = new TestCluster([memberOf(1), memberOf(2), memberOf(3), STANDBY])
  cluster.losesAnswers = isLost
  await enter(cluster).entered
  expect(cluster.changes).toEqual(['remove 3', 'add voter http://m3:2380'])
})

test.each([
  ['it would enlarge the quorum', [memberOf(4), STANDBY], false],
  ['the learner has not started', [memberOf(9, UNSTARTED)], false],
  ['it is a permanent learner', [STANDBY], true],
])('a member does not join as a voter if %s', async (_why, others, isPermanentLearner) => {
  const cluster = new TestCluster([memberOf(1), memberOf(2), ...others])
  const { entered } = enter(cluster, undefined, undefined, { ...JOINER, isPermanentLearner })
  await expect(entered).rejects.toThrow(/\(learners: m?9\).*raise --max-learners on all members/)
  expect(cluster.changes).toEqual([])
})

test('if its invite admits no voter, a member waits and names the learner', async () => {
  const cluster = new TestCluster([memberOf(1), memberOf(2), STANDBY])
  const denied = new JoinFailure('refuse', 'the members in --join do not accept the invite')
  cluster.failures.set('add', [new JoinFailure('wait', LEARNER_LIMIT), denied])
  const { entered, log } = enter(cluster)
  await entered
  expect(log.lines[0]).toContain('(learners: m9)')
})

test('if the MemberAdd response is lost, the added member is adopted', async () => {
  const cluster = new TestCluster([memberOf(1), memberOf(2)])
  cluster.losesAnswers = true
  const { id, remotes } = await enter(cluster).entered
  expect(cluster.members.map((member) => member.id)).toEqual([1n, 2n, id])
  expect(remotes.map(({ name }) => name)).toEqual(['m1', 'm2'])
  expect(cluster.changes).toEqual(['add http://m3:2380'])
})

test('after a kill, an unstarted member is adopted with a join marker, and replaced without one', async () => {
  const unused = memberOf(9, { ...UNSTARTED, peerUrls: ['http://m3:2380'] })
  const noted = new TestCluster([memberOf(1), memberOf(2), unused])
  expect((await enter(noted, ['http://m1:2380']).entered).id).toBe(9n)
  expect(noted.changes).toEqual([])
  // Its process may have run, and lost its disk before it published its name.
  const unknown = new TestCluster([memberOf(1), memberOf(2), unused])
  expect((await enter(unknown).entered).id).not.toBe(9n)
  expect(unknown.changes).toEqual(['remove 9', 'add http://m3:2380'])
})

test('an unstarted member is not adopted if a process responds at its URL', async () => {
  const used = memberOf(9, { ...UNSTARTED, peerUrls: ['http://m3:2380'] })
  const cluster = new TestCluster([memberOf(1), memberOf(2), used])
  cluster.alive.add(used.id)
  await expect(enter(cluster, ['http://m1:2380']).entered).rejects.toThrow('is alive')
  expect(cluster.changes).toEqual([])
})

test('an error that needs an operator fails the start at once', async () => {
  const cluster = new TestCluster([memberOf(1), memberOf(2)])
  cluster.failures.set('add', [new JoinFailure('refuse', 'needs the role root')])
  const { entered, pausesMs } = enter(cluster)
  await expect(entered).rejects.toThrow('needs the role root')
  expect(pausesMs).toEqual([])
})

test('an unexpected exception is not retried', async () => {
  const cluster = new TestCluster([memberOf(1)])
  cluster.failures.set('view', [new TypeError('a mistake')])
  await expect(enter(cluster).entered).rejects.toThrow(TypeError)
})
