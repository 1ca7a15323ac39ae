// Goal: a stopping member logs what it did with its leadership, in the words of etcd 3.5. Method:
// one test per case.
import { expect, test } from 'vitest'
import { type MemberId, memberId } from '../../../src/base/ids.js'
import {
  LeadershipTransfer,
  type LeadershipTransferOptions,
} from '../../../src/member/cluster/leadership-transfer.js'
import { Leadership, type LeadershipDone } from '../../../src/member/raft/leadership.js'
import { optionsWith } from '../options-with.js'

interface Given {
  readonly isLeader?: boolean
  readonly voters?: number
  readonly isConnected?: boolean
  readonly failure?: Parameters<LeadershipDone>[0]
}

test.each<[line: string, given: Given]>([
  ['skipped leadership transfer; local server is not leader', { isLeader: false }],
  ['skipped leadership transfer for single voting member cluster', { voters: 1 }],
  ['leadership transfer failed', { isConnected: false }],
  ['leadership transfer failed', { failure: 'TIMEOUT_LEADER_TRANSFER' }],
  ['leadership transfer finished', {}],
])('%s', (line, { isLeader = true, voters = 3, isConnected = true, failure }) => {
  const lines: string[] = []
  const write = (message: string) => void lines.push(message)
  const members = [1n, 2n, 3n].slice(0, voters).map((id) => ({ id: memberId(id) }))
  const options = optionsWith<LeadershipTransferOptions>({
    id: memberId(1n),
    node: { transferLeader: () => undefined },
    network: { activeSinceMs: () => (isConnected ? 1 : undefined) },
    leadership: {
      isLeader,
      leaderId: memberId(1n),
      waitFor: (_target: unknown, _deadlineMs: number, done: LeadershipDone) => done(failure),
    },
    clock: { monotonicMs: () => 0 },
    log: { info: write, warn: write },
    loop: { poke: () => undefined },
    priorities: { compare: () => 0 },
    current: { state: { membership: { member: () => members[1], votingMembers: () => members } } },
  })
  const transfer = new LeadershipTransfer(options)
  let ended = 0
  transfer.beforeStop(1000, () => ended++)
  expect([lines.at(-1), ended]).toEqual([line, 1])
})

// Members that stop together must not transfer leadership to each other. Method: a tick clock,
// voters that disconnect or stall, and a record of the calls to the Raft core.
test('the transfer moves on to the next voter if one disconnects or does not respond', () => {
  const [self, ending, stuck, next] = [1n, 2n, 3n, 4n].map(memberId)
  const members = [self, ending, stuck, next].map((id) => ({ id }))
  const connected = new Set([ending, stuck, next])
  const asked: unknown[] = []
  const leadership = new Leadership({ role: 'leader', lead: self as MemberId })
  let nowMs = 0
  const options = optionsWith<LeadershipTransferOptions>({
    id: self,
    leadership,
    node: { transferLeader: (target: MemberId) => void asked.push(target) },
    network: { activeSinceMs: (id: MemberId) => (connected.has(id) ? Number(id) : undefined) },
    clock: { monotonicMs: () => nowMs },
    log: { info: () => undefined, warn: () => undefined },
    loop: { poke: () => undefined },
    priorities: { compare: () => 0 },
    current: { state: { membership: { member: () => members[1], votingMembers: () => members } } },
  })
  const transfer = new LeadershipTransfer(options)
  const tickAt = (ms: number): void => {
    nowMs = ms
    leadership.expire(ms)
  }
  let ended = 0
  transfer.beforeStop(2000, () => ended++)
  tickAt(100)
  expect(asked).toEqual([ending])
  connected.delete(ending)
  tickAt(200)
  expect(asked).toEqual([ending, stuck])
  tickAt(1100)
  expect(asked).toEqual([ending, stuck])
  tickAt(1200)
  expect([asked, ended]).toEqual([[ending, stuck, next], 0])
  // Any new leader completes the stop.
  leadership.onSoftState({ role: 'follower', lead: stuck as MemberId }, nowMs)
  tickAt(1300)
  expect(ended).toBe(1)
})
