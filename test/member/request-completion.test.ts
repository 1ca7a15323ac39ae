// Goal: a proposal, read, compaction or renewal completes exactly once. Method: each component
// alone, with explicit times.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  leaseId,
  logIndex,
  memberId,
  type RequestId,
  requestId,
  revision,
  ZERO_INDEX,
} from '../../src/base/ids.js'
import { MemoryBudget } from '../../src/base/scheduling/memory-budget.js'
import { Lessor } from '../../src/core/lease/lessor.js'
import { Compactor, type CompactorOptions } from '../../src/member/backend/compactor.js'
import { LeaseKeeper, type LeaseKeeperOptions } from '../../src/member/lease/lease-keeper.js'
import {
  LinearizableReads,
  type LinearizableReadsOptions,
} from '../../src/member/linearizable-reads.js'
import type { KeepAliveResult } from '../../src/member/ports.js'
import { PendingProposals, type ProposalOutcome } from '../../src/member/raft/pending-proposals.js'
import { RequestIds } from '../../src/member/request-ids.js'
import { systemEntropy } from '../../src/platform/system.js'
import type { Entropy } from '../../src/ports/clock.js'
import { LeaseCheckpointRequest, LeaseRevokeRequest } from '../../src/wire/rpc.js'
import { settingsWith } from '../config/every-flag/from-flags.js'
import { ManualScheduler } from './loop-group.js'
import { optionsWith } from './options-with.js'

/** Returns these numbers in order, and no more. */
const drawn = (...numbers: readonly number[]): Entropy => {
  const rest = [...numbers]
  return { below: () => rest.shift() ?? Number.NaN }
}
const ids = new RequestIds(memberId(0xc9f751f0b0b4fa5an), drawn(0, 0))

describe('RequestIds', () => {
  test('have two bytes of the member id and a six-byte counter with a random start', () => {
    const made = new RequestIds(memberId(0xc9f751f0b0b4fa5an), drawn(0x123456, 0x789a00))
    expect(made.next()).toBe(0xfa5a_1234_5678_9a01n)
    expect(made.next()).toBe(0xfa5a_1234_5678_9a02n)
    for (let count = 0; count < 300; count++) made.next()
    expect(made.next()).toBe(0xfa5a_1234_5678_9b2fn)
    expect(Buffer.from(made.nextBytes()).toString('hex')).toBe('fa5a123456789b30')
  })

  test("keep the member's bytes when the counter overflows", () => {
    const made = new RequestIds(memberId(1n), drawn(0xff_ffff, 0xff_ffff))
    expect(made.next()).toBe(0x0001_0000_0000_0000n)
  })

  test('start at a different value after each restart, regardless of the clock', () => {
    const id = memberId(0xc9f751f0b0b4fa5an)
    const first = new Set(
      Array.from({ length: 100 }, () => new RequestIds(id, systemEntropy).next()),
    )
    expect(first.size).toBe(100)
  })
})

describe('Proposals', () => {
  const outcomes: string[] = []
  const add = (proposals: PendingProposals, name: string, deadlineMs: number) => {
    const id = ids.next()
    proposals.add({
      id,
      data: new Uint8Array(0),
      startedMs: 0,
      deadlineMs,
      done: (outcome: ProposalOutcome) =>
        outcomes.push(`${name} ${outcome.kind === 'failed' ? outcome.code : outcome.kind}`),
    })
    return id
  }

  test('are settled once, in any order', () => {
    outcomes.length = 0
    const proposals = new PendingProposals()
    const [a, b] = [add(proposals, 'a', 10), add(proposals, 'b', 10)]
    expect(proposals.count).toBe(2)
    expect(proposals.get(a)?.id).toBe(a)
    const applied = { kind: 'applied', response: {}, revision: revision(2) } as const
    proposals.settle(b, applied)
    proposals.settle(b, applied)
    proposals.settle(a, { kind: 'failed', code: 'NO_SPACE' })
    expect(outcomes).toEqual(['b applied', 'a NO_SPACE'])
    expect([proposals.count, proposals.get(a)]).toEqual([0, undefined])
  })

  test('fail at their deadline, oldest first, and all at the end', () => {
    outcomes.length = 0
    const proposals = new PendingProposals()
    for (const [name, deadline] of [
      ['a', 10],
      ['b', 20],
      ['c', 30],
    ] as const) {
      add(proposals, name, deadline)
    }
    proposals.expire(9, () => 'TIMEOUT')
    expect(outcomes).toEqual([])
    proposals.expire(20, () => 'TIMEOUT')
    expect(outcomes).toEqual(['a TIMEOUT', 'b TIMEOUT'])
    proposals.failAll('STOPPED')
    expect(outcomes.at(-1)).toBe('c STOPPED')
  })

  test('match a Map in content and order, even with many ids in one bucket', () => {
    // Ids that share their low bits, as ids from other members or other processes may.
    const id = fc.nat(600).map((at) => requestId(BigInt(at % 300) | (BigInt(at) << 40n)))
    const step = fc.tuple(fc.constantFrom('add', 'add', 'add', 'add', 'settle', 'expire'), id)
    fc.assert(
      fc.property(fc.array(step, { maxLength: 500, size: 'max' }), (steps) => {
        const proposals = new PendingProposals()
        const twin = new Map<RequestId, number>()
        const ended: RequestId[] = []
        const failed = { kind: 'failed', code: 'TIMEOUT' } as const
        let nowMs = 0
        for (const [what, id] of steps) {
          nowMs++
          const done = () => ended.push(id)
          const proposal = { id, data: new Uint8Array(0), startedMs: 0, deadlineMs: nowMs, done }
          const before = [...twin.keys()]
          ended.length = 0
          if (what === 'add' && !twin.has(id)) {
            proposals.add(proposal)
            twin.set(id, nowMs)
          } else if (what === 'expire') {
            const late = before.filter((other) => (twin.get(other) ?? 0) <= nowMs - 400)
            proposals.expire(nowMs - 400, () => 'TIMEOUT')
            expect(ended).toEqual(late)
            for (const other of late) twin.delete(other)
          } else {
            proposals.settle(id, failed)
            expect(ended).toEqual(twin.delete(id) ? [id] : [])
          }
          expect(proposals.count).toBe(twin.size)
          expect(proposals.get(id) !== undefined).toBe(twin.has(id))
        }
        ended.length = 0
        proposals.failAll('STOPPED')
        expect(ended).toEqual([...twin.keys()])
        expect(proposals.count).toBe(0)
      }),
      { numRuns: 40 },
    )
  })

  test('reject a duplicate id', () => {
    const proposals = new PendingProposals()
    const proposal = {
      id: ids.next(),
      data: new Uint8Array(0),
      startedMs: 0,
      deadlineMs: 0,
      done: () => undefined,
    }
    proposals.add(proposal)
    expect(() => proposals.add(proposal)).toThrow('request ids must be unique')
  })
})

describe('Reads', () => {
  function setup(memoryBudget = new MemoryBudget()) {
    const asked: number[] = []
    const ended: string[] = []
    const world = { nowMs: 0, tasks: [] as (() => void)[] }
    let next = 0
    const options = optionsWith<LinearizableReadsOptions>({
      scheduler: { soon: (task) => world.tasks.push(task) },
      memoryBudget,
      settings: { electionTimeoutMs: 1000 },
      clock: { monotonicMs: () => world.nowMs },
      requestIds: { nextBytes: () => new Uint8Array([++next]) },
      node: { readIndex: (context) => asked.push(context[0] ?? 0) },
      leadership: { leaderId: memberId(1n) },
      log: { warn: () => undefined },
      exchange: { isReplacing: false },
      loop: { appliedIndex: ZERO_INDEX, noteInput: () => undefined, poke: () => undefined },
    })
    const reads = new LinearizableReads(options)
    const add = (name: string, deadlineMs = TIMEOUT_MS): void => {
      world.nowMs = deadlineMs - TIMEOUT_MS
      reads.linearize((code) => ended.push(`${name} ${code ?? 'ok'}`))
    }
    const submit = (nowMs = 0): void => {
      world.nowMs = nowMs
      reads.submit()
    }
    return { reads, asked, ended, add, submit, world }
  }
  /** 5 s plus two election timeouts. */
  const TIMEOUT_MS = 7000
  const context = (value: number): Uint8Array => new Uint8Array([value])

  test('share one ReadIndex request, and those that arrive meanwhile share the next', () => {
    const { reads, asked, ended, add, submit } = setup()
    add('a')
    add('b')
    submit()
    add('c')
    submit()
    expect([asked, reads.waitingCount]).toEqual([[1], 3])
    reads.onAnswer(context(1), logIndex(5))
    submit()
    expect(asked).toEqual([1, 2])
    reads.onApplied(logIndex(4))
    expect(ended).toEqual([])
    reads.onApplied(logIndex(5))
    expect(ended).toEqual(['a ok', 'b ok'])
  })

  test('yield to the event loop if they are slow, and keep their order', () => {
    const { reads, ended, submit, world } = setup()
    for (const name of 'abcde') {
      reads.linearize(() => {
        world.nowMs += 5
        ended.push(name)
      })
    }
    submit()
    reads.onAnswer(context(1), ZERO_INDEX)
    reads.onApplied(ZERO_INDEX)
    expect(ended.join('')).toBe('ab')
    world.tasks.shift()?.()
    expect(ended.join('')).toBe('abcd')
    reads.failAll('STOPPED')
    world.tasks.shift()?.()
    expect([ended.join(''), reads.waitingCount]).toEqual(['abcde', 0])
  })

  test('can wait and time out in large numbers', () => {
    const { reads, ended, add, submit } = setup()
    for (let count = 0; count < 150_000; count++) add('a')
    submit()
    reads.tick(1)
    expect(reads.waitingCount).toBe(150_000)
    reads.tick(TIMEOUT_MS)
    expect([reads.waitingCount, ended.at(-1)]).toEqual([0, 'a TIMEOUT'])
  })

  test('reserve from the memory budget, but a few small ones always fit', () => {
    const memory = new MemoryBudget(3_000_000)
    const { reads, ended, add } = setup(memory)
    for (const _ of [1, 2]) reads.linearize((code) => ended.push(`large ${code}`), 0, 1_500_000)
    expect(ended).toEqual(['large TOO_MANY_REQUESTS'])
    reads.failAll('STOPPED')
    expect(memory.bytesOf('reads')).toBe(0)
    memory.reserve('watches', memory.bytesMax)
    add('small')
    expect(reads.waitingCount).toBe(1)
  })

  test('confirm a quorum without waiting for entries to be applied', () => {
    const { reads, ended, add, submit } = setup()
    add('read')
    reads.confirmQuorum((code) => ended.push(`quorum ${code ?? 'ok'}`))
    submit()
    reads.onAnswer(context(1), logIndex(5))
    expect(ended).toEqual(['quorum ok'])
    reads.onApplied(logIndex(5))
    expect([ended, reads.waitingCount]).toEqual([['quorum ok', 'read ok'], 0])
  })

  test('send no ReadIndex request without readers, and ignore unexpected responses', () => {
    const { reads, asked, ended, add, submit } = setup()
    submit()
    reads.onAnswer(context(9), logIndex(1))
    add('a')
    submit()
    reads.onAnswer(context(9), logIndex(1))
    reads.onAnswer(new Uint8Array([1, 1]), logIndex(1))
    reads.onApplied(logIndex(100))
    expect([asked, ended]).toEqual([[1], []])
  })

  test('retry every 500 ms with a new context, and accept a late response', () => {
    const { reads, asked, ended, add, submit } = setup()
    add('a')
    submit()
    reads.tick(499)
    expect(asked).toEqual([1])
    reads.tick(500)
    reads.tick(999)
    reads.tick(1000)
    expect([asked, reads.slowCount]).toEqual([[1, 2, 3], 2])
    reads.onAnswer(context(2), logIndex(5))
    reads.onApplied(logIndex(5))
    expect(ended).toEqual(['a ok'])
  })

  test('fail at their deadline wherever they wait, with the reason', () => {
    const { reads, ended, add, submit } = setup()
    add('applying', 100)
    add('later', 900)
    submit()
    reads.onAnswer(context(1), logIndex(5))
    add('asking', 100)
    submit()
    add('queued', 100)
    reads.tick(100)
    expect(ended).toEqual(['queued TIMEOUT', 'asking TIMEOUT', 'applying TIMEOUT_WAIT_APPLIED'])
    expect([reads.failedCount, reads.waitingCount]).toEqual([3, 1])
    reads.onApplied(logIndex(5))
    expect(ended.at(-1)).toBe('later ok')
  })

  test('abandon a ReadIndex request when no read waits for it', () => {
    const { reads, asked, add, submit } = setup()
    add('a', 100)
    submit()
    reads.tick(100)
    add('b')
    submit(100)
    expect(asked).toEqual([1, 2])
  })

  test('in flight fail at a leader change, and queued ones wait for the next leader', () => {
    const { reads, asked, ended, add, submit } = setup()
    add('answered')
    submit()
    reads.onAnswer(context(1), logIndex(5))
    add('asking')
    submit()
    add('queued')
    reads.onLeaderChange()
    reads.onLeaderChange()
    expect(ended).toEqual(['asking LEADER_CHANGED'])
    submit()
    expect(asked).toEqual([1, 2, 3])
    reads.failAll('STOPPED')
    expect(ended.slice(1)).toEqual(['queued STOPPED', 'answered STOPPED'])
    expect(reads.waitingCount).toBe(0)
  })

  test('send no new request while too many confirmed rounds wait for apply', () => {
    const { reads, asked, add, submit } = setup()
    for (let round = 1; round <= 1024; round++) {
      add('a')
      submit()
      reads.onAnswer(context(round), logIndex(round))
    }
    add('one more')
    submit()
    expect(asked).toHaveLength(1024)
    reads.onApplied(logIndex(1))
    submit()
    expect(asked).toHaveLength(1025)
  })
})

describe('Compactor', () => {
  test('aborts a stalled list early if the disk is nearly full', () => {
    const scheduler = new ManualScheduler()
    const revoked: string[] = []
    const store = {
      isCompacting: true,
      compactSome: () => 'waiting',
      revokeHolds: (which: string) => revoked.push(which) && 0,
    }
    const options = optionsWith<CompactorOptions>({
      scheduler,
      exchange: {},
      settings: {},
      clock: { monotonicMs: () => 0 },
      current: { state: { store } },
      space: { isLow: true },
    })
    new Compactor(options).poke()
    scheduler.runLater()
    expect(revoked).toEqual(['idle'])
  })

  test('frees rows in batches with pauses, and notifies waiters', () => {
    const scheduler = new ManualScheduler()
    const slices: number[] = []
    const figures: string[] = []
    let nowMs = 0
    const store = {
      finishedCompactRevision: revision(0),
      left: 0,
      get isCompacting(): boolean {
        return store.left > 0
      },
      get freedRowCount() {
        return slices.length * 7
      },
      compactSome: (rows: number) => {
        slices.push(rows)
        if (--store.left === 0) store.finishedCompactRevision = revision(9)
      },
      compactionHashes: () => [{ revision: 9, hash: 5 }],
    }
    const exchange = { isReplacing: false }
    const options = optionsWith<CompactorOptions>({
      scheduler,
      exchange,
      settings: { compactionBatchLimit: 100, compactionSleepMs: 10 },
      clock: { monotonicMs: () => ++nowMs },
      observer: {
        compactionPaused: (tookMs, rows) => figures.push(`${tookMs} ms, ${rows} rows`),
        compactionFinished: (tookMs) => figures.push(`done after ${tookMs} ms`),
      },
      events: { compacted: (at, _tookMs, _size, hash) => figures.push(`${at} has hash ${hash}`) },
      current: { state: { store } },
    })
    const compactor = new Compactor(options)
    compactor.poke()
    expect(scheduler.runLater()).toBe(false)
    store.left = 3
    const reported: string[] = []
    compactor.poke()
    compactor.poke()
    compactor.whenFinished(revision(9), () => reported.push('nine'))
    compactor.whenFinished(revision(10), () => reported.push('ten'))
    expect(scheduler.later_.map(({ delayMs }) => delayMs)).toEqual([10])
    scheduler.runLater()
    // No compaction runs in a backend that a received snapshot is about to replace.
    exchange.isReplacing = true
    scheduler.runLater()
    expect(slices).toEqual([100])
    exchange.isReplacing = false
    scheduler.runLater()
    expect(reported).toEqual([])
    scheduler.runLater()
    expect([slices, reported]).toEqual([[100, 100, 100], ['nine']])
    const slice = '1 ms, 7 rows'
    expect(figures).toEqual([slice, slice, slice, 'done after 5 ms', '9 has hash 5'])
    expect(scheduler.runLater()).toBe(false)
    compactor.whenFinished(revision(9), () => reported.push('at once'))
    expect(reported).toEqual(['nine', 'at once'])
    store.left = 1
    compactor.poke()
    compactor.stop()
    scheduler.runLater()
    expect([slices.length, reported.length]).toEqual([3, 2])
  })
})

describe('LeaseKeeper', () => {
  const id = leaseId(7n)
  function setup(lessorOptions: { checkpoints?: boolean } = {}) {
    const lessor = new Lessor({ minimumTtl: 2, ...lessorOptions })
    const proposed: string[] = []
    const answers: string[] = []
    const forwarded: ((answer: KeepAliveResult) => void)[] = []
    const clock = { nowMs: 0 }
    const options = optionsWith<LeaseKeeperOptions>({
      clock: { monotonicMs: () => clock.nowMs },
      settings: { tickMs: 100, electionTimeoutMs: 1000 },
      leadership: { isLeader: true },
      loop: { appliedIndex: ZERO_INDEX },
      node: { committed: ZERO_INDEX },
      admission: {
        proposeAsLeader: (operation, encoded) => {
          const shown =
            operation === 'leaseRevoke'
              ? LeaseRevokeRequest.decode(encoded).ID
              : LeaseCheckpointRequest.decode(encoded).checkpoints.map(
                  (one) => `${one.ID}:${one.remaining_TTL}`,
                )
          proposed.push(`${operation} ${shown}`)
        },
      },
      reads: { linearize: (done) => done(undefined), confirmQuorum: (done) => done(undefined) },
      forwarder: { keepAlive: (_id, done) => forwarded.push(done), tick: () => undefined },
      current: {
        state: { lessor, auth: { isEnabled: false }, membership: { votingMemberIds: () => [] } },
      },
    })
    const keeper = new LeaseKeeper(options)
    const renew = (): void =>
      keeper.renew(id, (outcome) =>
        answers.push(outcome.kind === 'renewed' ? `${outcome.ttlSeconds} s` : outcome.code),
      )
    return { lessor, keeper, proposed, answers, forwarded, clock, renew }
  }

  test('revokes expired leases at most every 500 ms, and only on the leader', () => {
    const { lessor, keeper, proposed, clock } = setup()
    lessor.grant(id, 2, 0)
    clock.nowMs = 10_000
    keeper.tick()
    expect(proposed).toEqual([])
    lessor.promote(0, 10_000)
    clock.nowMs = 11_900
    keeper.tick()
    clock.nowMs = 12_100
    keeper.tick()
    expect(proposed).toEqual([])
    clock.nowMs = 12_400
    keeper.tick()
    expect([proposed, keeper.expiredCount]).toEqual([['leaseRevoke 7'], 1])
  })

  test('renews locally on the leader, and otherwise forwards to it', () => {
    const { lessor, answers, forwarded, renew } = setup()
    lessor.grant(id, 60, 0)
    renew()
    expect(forwarded).toHaveLength(1)
    forwarded[0]?.({ kind: 'renewed', ttlSeconds: 60 })
    lessor.promote(0, 0)
    renew()
    lessor.revoke(id)
    renew()
    expect(answers).toEqual(['60 s', '60 s', 'LEASE_NOT_FOUND'])
  })

  test('checkpoints the remaining TTL, and clears the checkpoint on renewal', () => {
    const checkpoints = settingsWith('--experimental-enable-lease-checkpoint').leaseCheckpoints
    const { lessor, keeper, proposed, answers, clock, renew } = setup({ checkpoints })
    lessor.promote(0, 0)
    lessor.grant(id, 1000, 0)
    clock.nowMs = 300_000
    keeper.tick()
    expect(proposed).toEqual(['leaseCheckpoint 7:700'])
    lessor.checkpoint(id, 700, clock.nowMs)
    renew()
    expect(proposed.at(-1)).toBe('leaseCheckpoint 7:0')
    expect(answers, 'not before it is applied').toEqual([])
  })

  test('times out a renewal that waits for a revocation, like a proposal', () => {
    const { lessor, keeper, answers, clock, renew } = setup()
    lessor.promote(0, 0)
    lessor.grant(id, 2, 0)
    clock.nowMs = 2_500
    for (let at = 0; at < 1_001; at++) renew()
    expect(answers).toEqual(['TOO_MANY_REQUESTS'])
    clock.nowMs = 9_400
    keeper.tick()
    expect(answers).toHaveLength(1)
    clock.nowMs = 9_500
    keeper.tick()
    expect(answers).toHaveLength(1_001)
    expect(new Set(answers.slice(1))).toEqual(new Set(['TIMEOUT']))
  })

  test('holds the renewal of an expired lease until its revocation or a demotion', () => {
    for (const end of ['revoked', 'demoted'] as const) {
      const { lessor, keeper, answers, forwarded, clock, renew } = setup()
      lessor.promote(0, 0)
      lessor.grant(id, 2, 0)
      clock.nowMs = 2_500
      keeper.tick()
      renew()
      renew()
      expect(answers).toEqual([])
      if (end === 'revoked') {
        lessor.revoke(id)
        keeper.onRevoked(id)
        keeper.onRevoked(id)
      } else keeper.onDemoted()
      expect(answers).toEqual(end === 'revoked' ? ['LEASE_NOT_FOUND', 'LEASE_NOT_FOUND'] : [])
      expect(forwarded).toHaveLength(end === 'revoked' ? 0 : 2)
    }
  })
})
