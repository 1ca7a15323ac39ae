import { leaseId, type MemberId } from '../../../src/base/ids.js'
import { SERVER_VERSION } from '../../../src/base/version.js'
import type { ClusterMember } from '../../../src/core/membership/cluster-member.js'
import {
  type BatchResult,
  type LeaseBatchOptions,
  serveLeaseBatch,
} from '../../../src/member/lease/lease-batch.js'
import type { Member } from '../../../src/member/member.js'
import type {
  FindDataLoss,
  KeepAliveResult,
  LeaderCalls,
  TimeToLiveResult,
} from '../../../src/member/ports.js'
import { findDataLossIn } from '../../../src/server/datadir/data-loss-marker.js'
import type { SimulatedNode } from './node.js'
import type { SimulatedNetwork } from './world/network.js'
import type { World } from './world/world.js'

/** The timeout of a call, microseconds. */
const CALL_TIMEOUT_US = 2_000_000

/** Asks the member at `urls` over the simulated links; undefined = no response. */
function callerOf(from: SimulatedNode, network: SimulatedNetwork, world: World) {
  return <Answer>(
    urls: readonly string[],
    ask: (member: Member, answer: (value: Answer) => void) => void,
    done: (value: Answer | undefined) => void,
  ): void => {
    let isDone = false
    const finish = (value: Answer | undefined): void => {
      if (isDone) return
      isDone = true
      done(value)
    }
    from.defer(CALL_TIMEOUT_US, () => finish(undefined))
    const to = network.hostAt(urls) as SimulatedNode | undefined
    if (to === undefined) return
    const { incarnation } = from
    world.queue.after(network.delayUs(), () => {
      if (!to.isUp || !network.isConnected(from.place, to.place)) return
      to.run(to.incarnation, () => {
        if (to.member === undefined) return
        ask(to.member, (value) => {
          world.queue.after(network.delayUs(), () => {
            if (network.isConnected(from.place, to.place))
              from.run(incarnation, () => finish(value))
          })
        })
      })
    })
  }
}

/** Reads the member list of a peer, which does not respond while it replays its Raft log. */
export function simulatedDataLossFinder(
  from: SimulatedNode,
  self: MemberId,
  network: SimulatedNetwork,
  world: World,
): FindDataLoss {
  const call = callerOf(from, network, world)
  const find: FindDataLoss = ([url, ...rest], done) => {
    if (url === undefined) {
      done({ kind: 'unknown', reason: 'no response' })
      return
    }
    const to = network.hostAt([url]) as SimulatedNode | undefined
    call<readonly ClusterMember[]>(
      [url],
      (member, answer) => {
        if (member.appliedIndex >= (to?.startCommit ?? 0)) answer(member.membership.members())
      },
      (members) => {
        if (members === undefined) find(rest, done)
        else done(findDataLossIn({ disk: from.disk, dataDir: '/data' }, self, members))
      },
    )
  }
  return find
}

/** The calls that members make to their leader outside Raft, over the same simulated links. */
export function simulatedLeaderCalls(
  from: SimulatedNode,
  network: SimulatedNetwork,
  world: World,
): LeaderCalls {
  const call = callerOf(from, network, world)
  const askEach = <Answer>(
    members: readonly { readonly peerUrls: readonly string[] }[],
    ask: (member: Member) => Answer,
    done: (answers: readonly (Answer | undefined)[]) => void,
  ): void => {
    let left = members.length
    const found = members.map((): Answer | undefined => undefined)
    if (left === 0) from.defer(0, () => done(found))
    members.forEach(({ peerUrls }, at) => {
      call<Answer>(
        peerUrls,
        (member, answer) => answer(ask(member)),
        (value) => {
          found[at] = value
          left--
          if (left === 0) done(found)
        },
      )
    })
  }
  const late = { kind: 'failed', code: 'TIMEOUT' } as const
  const leaseFailure = (code: string) =>
    code === 'LEASE_NOT_FOUND' ? ({ kind: 'failed', code } as const) : late
  const batchCall =
    <Result extends { readonly kind: 'renewed' | 'found' }>(
      serveOf: (member: Member) => LeaseBatchOptions<Result>['serve'],
    ) =>
    (
      urls: readonly string[],
      ids: readonly bigint[],
      done: (results: readonly (BatchResult<Result> | typeof late)[]) => void,
    ): void =>
      call<Parameters<typeof done>[0]>(
        urls,
        (member, answer) => {
          const options: LeaseBatchOptions<Result> = {
            serve: serveOf(member),
            later: (delayMs, work) =>
              (network.hostAt(urls) as SimulatedNode | undefined)?.defer(delayMs * 1000, work),
          }
          if (member.isLeader) serveLeaseBatch(options, ids.map(leaseId), answer)
          else answer(ids.map(() => late))
        },
        (value) => done(value ?? ids.map(() => late)),
      )
  return {
    keepAlive: (urls, id, done) =>
      call<Parameters<typeof done>[0]>(
        urls,
        (member, answer) => {
          if (!member.isLeader) answer(late)
          else
            member.renewLease(leaseId(id), (outcome) => {
              if (outcome.kind === 'renewed') answer(outcome)
              else answer(leaseFailure(outcome.code))
            })
        },
        (value) => done(value ?? late),
      ),
    keepAliveBatch: batchCall<Extract<KeepAliveResult, { kind: 'renewed' }>>(
      (member) => (id, done) => member.renewLease(id, done),
    ),
    timeToLiveBatch: batchCall<Extract<TimeToLiveResult, { kind: 'found' }>>(
      (member) => (id, done) => member.leaseTimeToLive(id, false, done),
    ),
    timeToLive: (urls, id, done) =>
      call<Parameters<typeof done>[0]>(
        urls,
        (member, answer) => {
          if (!member.isLeader) answer(late)
          else
            member.leaseTimeToLive(leaseId(id), false, (outcome) =>
              answer(outcome.kind === 'found' ? outcome : leaseFailure(outcome.code)),
            )
        },
        (value) => done(value ?? late),
      ),
    promote: (urls, id, done) =>
      call<Parameters<typeof done>[0]>(
        urls,
        (member, answer) => {
          if (!member.isLeader) answer(late)
          // Half of the learners are promoted as with authentication enabled, without a token.
          else if (id % 2n === 0n)
            member.members.denyPromotion(id, (outcome) =>
              answer(
                outcome.kind === 'failed' && outcome.code === 'PERMISSION_DENIED'
                  ? { kind: 'failed', code: outcome.code }
                  : late,
              ),
            )
          else
            member.members.promote(id, (outcome) =>
              answer(outcome.kind === 'changed' ? outcome : late),
            )
        },
        (value) => done(value ?? late),
      ),
    versions: (members, done) => askEach(members, () => SERVER_VERSION, done),
    silences: (members, done) =>
      askEach(
        members,
        (member) => member.silenceReport(),
        (answers) => done(answers.map((answer) => answer ?? 'silent')),
      ),
  }
}
