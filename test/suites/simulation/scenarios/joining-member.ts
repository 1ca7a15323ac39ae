import type { MembershipOutcome } from '../../../../src/api/v3/served-member.js'
import type { MemberId } from '../../../../src/base/ids.js'
import {
  type ClusterCalls,
  joinRunningCluster,
  type RunningCluster,
} from '../../../../src/join/join-cluster.js'
import { JoinFailure, LEARNER_LIMIT } from '../../../../src/join/join-failure.js'
import { promoteWhenCaughtUp } from '../../../../src/join/promotion.js'
import type { Member } from '../../../../src/member/member.js'
import { KeptLog } from '../../../join/test-cluster.js'
import type { SimulatedNode } from '../node.js'
import type { Scenario } from './scenario.js'

/** The calls of a joining member, each sent to the current leader. */
function callsOf({ cluster }: Scenario, own: SimulatedNode): ClusterCalls {
  const change = (
    ask: (member: Member, done: (outcome: MembershipOutcome) => void) => void,
  ): Promise<void> =>
    new Promise((resolve, reject) => {
      const { leader } = cluster
      const member = leader?.member
      if (leader === undefined || member === undefined) {
        reject(new JoinFailure('wait', 'no leader'))
        return
      }
      leader.onDeath(() => reject(new JoinFailure('wait', 'the connection broke')))
      leader.run(leader.incarnation, () =>
        ask(member, (outcome) => {
          if (outcome.kind === 'changed') resolve()
          else if (outcome.code === 'TOO_MANY_LEARNERS')
            reject(new JoinFailure('wait', LEARNER_LIMIT))
          else reject(new JoinFailure('wait', outcome.code))
        }),
      )
    })
  const view = async (): Promise<RunningCluster> => {
    const member = cluster.leader?.member
    if (member === undefined) throw new JoinFailure('wait', 'no leader')
    const { membership, clusterId } = member
    return { clusterId, members: membership.members(), hasQuorum: true }
  }
  return {
    view,
    viewOfPeers: () => view().catch(() => undefined),
    isAlive: async ({ id }) => cluster.nodes.some((node) => node.isUp && node.memberId === id),
    incompatibility: async () => undefined,
    add: async (peerUrls, isLearner) => {
      let added: ReturnType<Member['members']['newMember']> | undefined
      await change((member, done) => {
        added = member.members.newMember(peerUrls, isLearner)
        member.members.add(added, done)
      })
      const { clusterId, members } = await view()
      if (added === undefined) throw new Error('the member was not added')
      const { id } = added
      own.memberId = id
      return { id, clusterId, remotes: members.filter((member) => member.id !== id) }
    },
    remove: ({ id }) => change((member, done) => member.members.remove(id, done)),
  }
}

const sleepIn =
  ({ world }: Scenario) =>
  (ms: number): Promise<void> =>
    new Promise((resolve) => world.queue.after(ms * 1000, resolve))

/** Adds a machine without data as a learner, and waits until its name is published; returns its id. */
export async function startLearner(scenario: Scenario, node: SimulatedNode): Promise<MemberId> {
  const sleep = sleepIn(scenario)
  const log = new KeptLog()
  const place = await scenario.settle(
    'a place',
    joinRunningCluster({
      joiner: { name: node.name, peerUrls: node.peerUrls },
      log,
      sleep,
      savedPeerUrls: undefined,
      cluster: callsOf(scenario, node),
      savePeerUrls: () => undefined,
    }),
  )
  node.boot({ kind: 'join', ...place })
  const isPublished = (): boolean => node.member?.membership.member(place.id)?.name === node.name
  await scenario.until('its name is published', isPublished)
  return place.id
}

/** The steps of `--join` on a machine without data, until its member votes; returns its new id. */
export async function joinAsVoter(scenario: Scenario, node: SimulatedNode): Promise<MemberId> {
  const id = await startLearner(scenario, node)
  const [log, sleep] = [new KeptLog(), sleepIn(scenario)]
  const { member } = node
  if (member === undefined) throw new Error('it runs')
  await scenario.settle(
    'its vote',
    promoteWhenCaughtUp({ member, log, sleep, isEnding: () => false }),
  )
  return id
}
