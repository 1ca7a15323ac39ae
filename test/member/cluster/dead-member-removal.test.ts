// Goal: a permanently dead member is removed once it has a replacement, and only then. Method: one
// member's tracking with a fake clock, connections, peer reports and log.
import { expect, test } from 'vitest'
import { clusterId, type MemberId, memberId } from '../../../src/base/ids.js'
import type { Silence, SilenceReport } from '../../../src/core/membership/dead-members.js'
import { Membership } from '../../../src/core/membership/membership.js'
import {
  connectedReport,
  DeadMembers,
  type DeadMembersOptions,
} from '../../../src/member/cluster/dead-member-removal.js'
import type { MembershipDone } from '../../../src/member/cluster/membership-service.js'
import { optionsWith } from '../options-with.js'

const DEAD_AFTER_MS = 60_000
const [A, B, C, D] = [1n, 2n, 3n, 4n].map(memberId) as [MemberId, MemberId, MemberId, MemberId]

const membersOf = (ids: readonly MemberId[], learners: readonly MemberId[] = []): Membership =>
  new Membership({
    clusterId: clusterId(1n),
    stored: {
      members: ids.map((id) => ({
        id,
        name: `m${id}`,
        peerUrls: [`http://${id}`],
        clientUrls: [],
        isLearner: learners.includes(id),
      })),
      removed: [],
      version: undefined,
    },
  })

/** Member A of a cluster, with a record of its requests, logs and actions. */
class World {
  nowMs = 1000
  /** The connected members, and when each connected. */
  readonly connected = new Map([B, C].map((id) => [id, 0]))
  /** The other members' reports, by URL. A member without an entry reports the same as A. */
  readonly answers = new Map<string, SilenceReport | 'silent' | 'unable'>()
  readonly asked: string[] = []
  readonly removals: { id: MemberId; isBack: () => boolean; done: MembershipDone }[] = []
  readonly lines: [string, unknown][] = []
  readonly leadership = { isLeader: true }
  readonly state = { membership: membersOf([A, B, C]) }
  readonly options = optionsWith<DeadMembersOptions>({
    id: A,
    leadership: this.leadership,
    clock: { monotonicMs: () => this.nowMs },
    network: { activeSinceMs: (id) => this.connected.get(id) },
    log: { warn: (message, fields) => this.lines.push([message, fields]) },
    leaderCalls: {
      silences: (members, done) => {
        const urls = members.flatMap(({ peerUrls }) => peerUrls)
        this.asked.push(urls.join())
        done(urls.map((url) => this.answers.get(url) ?? this.dead.report()))
      },
    },
    removeUnless: (isBack, id, done) => this.removals.push({ id, isBack, done }),
    current: { state: this.state },
    settings: { permanentLearners: [] },
  })
  readonly dead = new DeadMembers(this.options, DEAD_AFTER_MS)

  /** Advances the time in the member's own tick interval. */
  pass(seconds: number): void {
    for (let left = seconds * 10; left > 0; left--) {
      this.nowMs += 100
      this.dead.tick(this.nowMs)
    }
  }

  /** A voter joins, which the others see at once. */
  join(...ids: readonly MemberId[]): void {
    this.state.membership = membersOf(ids)
    for (const id of ids) if (id !== A && id !== C) this.connected.set(id, this.nowMs)
  }
}

const heard = (silentMs: number, wasHeard = true): Silence => ({
  silentMs,
  wasHeard,
  voterCount: 3,
})
const reportOf = (id: MemberId, silence: Silence, isJoinWaiting = false): SilenceReport => ({
  silences: new Map([[id, silence]]),
  isJoinWaiting,
})

test('a dead member is removed once a replacement is a voter', () => {
  const world = new World()
  world.pass(10)
  world.connected.delete(C)
  world.pass(59)
  expect([world.asked, world.dead.deadCount]).toEqual([[], 0])
  world.pass(12)
  expect([world.asked, world.dead.deadCount]).toEqual([Array(3).fill('http://2'), 1])
  // Every check finds the same problem, which is logged once.
  expect(world.lines).toEqual([
    [
      'a dead member stays in the cluster',
      {
        'dead-member-id': '3',
        name: 'm3',
        'peer-urls': ['http://3'],
        reason: 'no other member has taken its place',
        advice: 'start a replacement with --join, or restart the dead member',
      },
    ],
  ])
  world.join(A, B, C, D)
  world.pass(12)
  expect(world.lines.at(-1)).toEqual([
    'removing a dead member: another one takes its place',
    expect.objectContaining({ name: 'm3', 'silent-for': expect.stringMatching(/^1m\d+/) }),
  ])
  const [removal, ...others] = world.removals
  expect([removal?.id, others]).toEqual([C, []])
  expect(removal?.isBack()).toBe(false)
  world.connected.set(C, world.nowMs)
  expect(removal?.isBack()).toBe(true)
  world.connected.delete(C)
  removal?.done({ kind: 'changed' })
  world.state.membership = membersOf([A, B, D])
  world.pass(20)
  expect([world.dead.removedCount, world.dead.deadCount, world.removals.length]).toEqual([1, 0, 1])
})

test('a rejected removal is logged and retried', () => {
  const world = new World()
  world.connected.delete(C)
  world.pass(1)
  world.join(A, B, C, D)
  world.answers.set('http://2', reportOf(C, heard(DEAD_AFTER_MS)))
  world.answers.set('http://4', 'unable')
  world.pass(6)
  world.removals[0]?.done({ kind: 'failed', code: 'UNHEALTHY_CLUSTER' })
  expect(world.lines.at(-1)).toEqual([
    'the dead member was not removed',
    expect.objectContaining({ name: 'm3', error: 'etcdserver: unhealthy cluster' }),
  ])
  world.pass(6)
  expect([world.removals.length, world.dead.removedCount]).toEqual([2, 0])
})

test('no member is removed while a connected member withholds its report', () => {
  const world = new World()
  world.connected.delete(C)
  world.pass(1)
  world.join(A, B, C, D)
  world.answers.set('http://4', 'silent')
  world.pass(2 * 60)
  expect(world.asked.length).toBeGreaterThan(5)
  expect([world.removals, world.lines]).toEqual([[], []])
  world.answers.set('http://4', reportOf(C, heard(500)))
  world.pass(10)
  expect(world.removals).toEqual([])
  world.answers.delete('http://4')
  world.pass(10)
  expect(world.removals.length).toBe(1)
})

test('only the leader requests reports, and only while a member is silent', () => {
  const world = new World()
  world.pass(2 * 60)
  world.leadership.isLeader = false
  world.connected.delete(C)
  world.pass(2 * 60)
  expect([world.asked, world.dead.deadCount]).toEqual([[], 1])
  world.leadership.isLeader = true
  world.pass(2)
  expect(world.asked).toEqual(['http://2'])
})

test('a member reports how long each peer has been silent, and whether a join is waiting', () => {
  const world = new World()
  world.connected.delete(C)
  world.pass(10)
  world.connected.delete(B)
  world.state.membership = membersOf([A, B, C, D])
  world.pass(5)
  const { silences, isJoinWaiting } = world.dead.report()
  expect(isJoinWaiting).toBe(false)
  const seen = [B, C, D].map((id) => silences.get(id))
  expect(seen.map((one) => one?.wasHeard)).toEqual([true, false, false])
  expect(seen.map((one) => Math.round((one?.silentMs ?? 0) / 2000))).toEqual([3, 7, 2])
  expect(seen.map((one) => one?.voterCount)).toEqual([3, 3, 4])
  expect(silences.size).toBe(3)
  world.dead.onJoinRejected()
  expect(world.dead.report().isJoinWaiting).toBe(true)
  world.pass(60)
  expect(world.dead.report().isJoinWaiting).toBe(false)
  // The target size is the smallest cluster size since then.
  world.state.membership = membersOf([A, C])
  expect([...world.dead.report().silences]).toEqual([
    [C, expect.objectContaining({ voterCount: 2, wasHeard: false })],
  ])
})

test('a member that tracks no silences reports its connected peers', () => {
  const world = new World()
  world.connected.delete(C)
  expect(connectedReport(world.options)).toEqual(reportOf(B, heard(0)))
})
