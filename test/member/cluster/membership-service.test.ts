// Goal: the outcome of a membership change is logged in the words of etcd 3.5. Method: the service
// of a member without connected peers.
import { expect, test } from 'vitest'
import { clusterId, memberId } from '../../../src/base/ids.js'
import { Membership } from '../../../src/core/membership/membership.js'
import {
  MembershipService,
  type MembershipServiceOptions,
} from '../../../src/member/cluster/membership-service.js'
import type { LogFields } from '../../../src/ports/log.js'
import { optionsWith } from '../options-with.js'

function setup(names: readonly string[], leadership = { isLeader: true, leaderId: 10n }) {
  const lines: [string, LogFields | undefined][] = []
  const write = (message: string, fields?: LogFields) => void lines.push([message, fields])
  const members = names.map((name, at) => ({
    id: memberId(BigInt(at + 10)),
    peerUrls: [`http://${at}`],
    clientUrls: [],
    isLearner: false,
    name,
  }))
  const membership = new Membership({
    clusterId: clusterId(1n),
    stored: { members, removed: [], version: undefined },
  })
  const options = optionsWith<MembershipServiceOptions>({
    id: memberId(10n),
    settings: { strictReconfigCheck: true },
    leadership: leadership as never,
    log: { info: write, warn: write },
    clock: { monotonicMs: () => 60_000, wallMs: () => 0 },
    // Connected, but not for long enough.
    network: { activeSinceMs: () => 59_999 },
    admission: { proposeChange: (_change, done) => done({ kind: 'changed' }) },
    leaderCalls: { promote: (urls, id) => void lines.push([`${urls} promotes ${id}`, undefined]) },
    current: { state: { membership } },
  })
  const service = new MembershipService(options)
  return { lines, service }
}

const own = { 'local-member-id': 'a' }

test('logs the rejection of additions and removals in an unhealthy cluster', () => {
  const { lines, service } = setup(['a', 'b', 'c'])
  const added = { id: memberId(0xddn), peerUrls: ['http://d'], clientUrls: [], name: '' }
  service.add({ ...added, isLearner: false }, () => undefined)
  service.remove(memberId(11n), () => undefined)
  const breaks = 'reconfigure breaks active quorum'
  expect(lines).toEqual([
    [
      `rejecting member add request; local member has not been connected to majority peers, ${breaks}`,
      {
        ...own,
        'requested-member-add':
          '{ID:dd RaftAttributes:{PeerURLs:[http://d] IsLearner:false} Attributes:{Name: ClientURLs:[]}}',
        error: 'etcdserver: unhealthy cluster',
      },
    ],
    [
      `rejecting member remove request; local member has not been connected to all peers, ${breaks}`,
      { ...own, 'requested-member-remove': 'b', error: 'etcdserver: unhealthy cluster' },
    ],
  ])
})

test('logs a rejection for too few started members, and a completed change', () => {
  const { lines, service } = setup(['a', ''])
  service.remove(memberId(10n), () => undefined)
  service.update(memberId(11n), ['http://e'], () => undefined)
  expect(lines).toEqual([
    [
      'rejecting member remove request; not enough healthy members',
      {
        ...own,
        'requested-member-remove-id': 'a',
        error: 'etcdserver: re-configuration failed due to not enough started members',
      },
    ],
    [
      'applied a configuration change through raft',
      {
        ...own,
        'raft-conf-change': 'ConfChangeUpdateNode',
        'raft-conf-change-node-id': 'b',
      },
    ],
  ])
})

test('a follower forwards a promotion to the leader, and fails without one', () => {
  const leadership = { isLeader: false, leaderId: 11n }
  const { lines, service } = setup(['a', 'b'], leadership)
  service.promote(memberId(12n), () => undefined)
  expect(lines).toEqual([['http://1 promotes 12', undefined]])
  leadership.leaderId = 0n
  let outcome: unknown
  service.promote(memberId(12n), (given) => {
    outcome = given
  })
  expect(outcome).toEqual({ kind: 'failed', code: 'NO_LEADER' })
})
