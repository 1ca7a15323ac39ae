// Goal: nothing is acknowledged or applied before it is durable where it must be, and in order. Method: real cores in
// memory, a disk that completes writes when the test says so, and the story of what the loop did.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  armFailpoint,
  disarmFailpoint,
  enableFailpoints,
} from '../../../src/base/fault-injection/failpoints.js'
import { logIndex, term } from '../../../src/base/ids.js'
import { createMessage } from '../../../src/core/raft/message.js'
import { LoopGroup, LoopMember } from '../loop-group.js'

function leaderOfOne(): LoopMember {
  const member = new LoopMember(1, [1])
  member.campaign()
  member.settle()
  member.story.length = 0
  return member
}

describe('one member', () => {
  test('applies what it proposed only once that is durable', () => {
    const member = leaderOfOne()
    member.propose('a')
    expect(member.story).toEqual([])
    member.scheduler.runSoon()
    expect(member.story).toEqual(['write a'])
    expect(member.applied).not.toContain('a')
    member.completeWrite()
    member.settle()
    expect(member.story.slice(0, 4)).toEqual(['write a', 'durable a', 'apply a', 'applied 3'])
  })

  test('reports to the core once that an entry is durable', () => {
    const member = leaderOfOne()
    const told: number[] = []
    const step = member.node.step.bind(member.node)
    member.node.step = (message) => {
      if (message.type === 'MsgStorageAppendResp') told.push(message.index)
      return step(message)
    }
    for (const text of ['a', 'b', 'c']) {
      member.propose(text)
      member.scheduler.runSoon()
    }
    member.settle()
    expect(member.applied.slice(-3)).toEqual(['a', 'b', 'c'])
    expect(told).toEqual([3, 4, 5])
  })

  test('applies nothing while the backend is overloaded, and resumes afterwards', () => {
    const member = leaderOfOne()
    member.isStoreFull = true
    member.propose('a')
    member.settle()
    expect(member.story).toEqual(['write a', 'durable a'])
    member.propose('b')
    member.settle()
    member.isStoreFull = false
    expect(member.applied).not.toContain('a')
    member.resume?.()
    member.settle()
    expect(member.applied.slice(-2)).toEqual(['a', 'b'])
  })

  test('batches all proposals that arrive during a write into the next one', () => {
    const member = leaderOfOne()
    member.propose('a')
    member.scheduler.runSoon()
    member.propose('b')
    member.propose('c', 'd')
    member.settle()
    expect(member.story.filter((line) => /^write \w/.test(line))).toEqual([
      'write a',
      'write b+c+d',
    ])
    expect(member.applied.slice(-4)).toEqual(['a', 'b', 'c', 'd'])
  })

  test('syncs entries, and writes nothing for a commit index alone', () => {
    const member = leaderOfOne()
    member.propose('a')
    member.scheduler.runSoon()
    expect(member.writing.map(({ write }) => write.mustSync)).toEqual([true])
    member.completeWrite()
    member.settle()
    expect(member.story.filter((line) => line.startsWith('write'))).toEqual(['write a'])
    expect(member.storage.initialState().hardState.commit).toBe(3)
  })

  test('writes a deferred commit when asked, once', () => {
    const member = leaderOfOne()
    member.propose('a')
    member.settle()
    member.loop.writeDeferred()
    expect(member.writing).toHaveLength(1)
    expect(member.writing[0]?.write).toMatchObject({
      hardState: { commit: 3 },
      entries: [],
      mustSync: false,
    })
    member.completeWrite()
    member.loop.writeDeferred()
    expect(member.writing).toHaveLength(0)
  })

  test('includes a deferred commit index in the next write', () => {
    const member = leaderOfOne()
    member.propose('a')
    member.settle()
    member.propose('b')
    member.scheduler.runSoon()
    expect(member.writing[0]?.write.hardState).toMatchObject({ commit: 3 })
  })

  test('becomes leader only after its term and vote are synced', () => {
    const member = new LoopMember(1, [1])
    member.campaign()
    member.scheduler.runSoon()
    // The pre-vote round changes no persistent state, and writes nothing.
    expect(member.writing[0]?.write).toMatchObject({ hardState: { vote: 1n }, mustSync: true })
    expect(member.story).not.toContain('is leader')
    member.settle()
    expect(member.story).toContain('is leader')
  })

  test('does nothing after a stop, even when a write completes', () => {
    const member = leaderOfOne()
    member.propose('a')
    member.scheduler.runSoon()
    member.loop.stop()
    member.completeWrite()
    member.propose('b')
    member.settle()
    expect(member.applied).not.toContain('a')
    expect(member.story.filter((line) => line.startsWith('apply'))).toEqual([])
  })

  test('serves reads at its commit index', () => {
    const member = leaderOfOne()
    member.node.readIndex(new Uint8Array([1]))
    member.loop.poke()
    member.settle()
    expect(member.reads).toEqual([{ context: new Uint8Array([1]), index: 2 }])
  })

  test('yields to the event loop during a long apply, and then continues', () => {
    const member = leaderOfOne()
    member.clockStepMs = 5
    const texts = Array.from({ length: 10 }, (_, at) => `e${at}`)
    member.propose(...texts)
    member.scheduler.runSoon()
    member.completeWrite()
    const first = member.applied.length
    expect(member.applied.slice(-2)).toEqual(['e0', 'e1'])
    member.scheduler.runSoon()
    expect(member.applied.length).toBeGreaterThan(first)
    member.settle()
    expect(member.applied.slice(-10)).toEqual(texts)
    expect(member.loop.appliedIndex).toBe(12)
  })
})

describe('three members', () => {
  function started(): LoopGroup {
    const group = new LoopGroup([1, 2, 3])
    group.members[0]?.campaign()
    group.settle()
    for (const member of group.members) {
      member.story.length = 0
      member.outbox.length = 0
    }
    return group
  }
  const byId = (group: LoopGroup, id: number): LoopMember => {
    const member = group.members[id - 1]
    if (member === undefined) throw new Error('no such member')
    return member
  }

  test('a leader sends entries while it still writes them', () => {
    const leader = byId(started(), 1)
    leader.propose('a')
    leader.scheduler.runSoon()
    expect(leader.story).toEqual(['send MsgApp', 'send MsgApp', 'write a'])
    expect(leader.writing).toHaveLength(1)
  })

  test('a follower acknowledges entries only once they are durable', () => {
    const group = started()
    byId(group, 1).propose('a')
    byId(group, 1).scheduler.runSoon()
    group.deliver()
    const follower = byId(group, 2)
    follower.scheduler.runSoon()
    expect(follower.story).toEqual(['write a'])
    follower.completeWrite()
    expect(follower.story).toEqual(['write a', 'durable a', 'send MsgAppResp'])
    expect(follower.outbox).toMatchObject([{ type: 'MsgAppResp', index: 3, reject: false }])
  })

  test('a follower writes nothing for a commit index alone, and responds after its last write', () => {
    const group = started()
    const leader = byId(group, 1)
    const follower = byId(group, 2)
    leader.propose('a')
    leader.scheduler.runSoon()
    group.deliver()
    follower.scheduler.runSoon()
    const notice = { index: logIndex(3), commit: logIndex(3) }
    const hear = (): void => {
      follower.node.step(createMessageFrom(leader, 'MsgApp', notice))
      follower.loop.poke()
      follower.scheduler.runSoon()
    }
    hear()
    expect(follower.writing).toHaveLength(1)
    expect(follower.outbox).toEqual([])
    follower.completeWrite()
    expect(follower.outbox).toMatchObject([{ index: 3 }, { index: 3 }])
    hear()
    expect(follower.writing).toEqual([])
    expect(follower.outbox).toHaveLength(3)
    follower.loop.writeDeferred()
    expect(follower.writing[0]?.write.hardState).toMatchObject({ commit: 3 })
  })

  test('a follower responds to a heartbeat at once', () => {
    const group = started()
    const follower = byId(group, 2)
    follower.node.step(createMessageFrom(byId(group, 1), 'MsgHeartbeat', {}))
    follower.loop.follow()
    expect(follower.story).toEqual(['send MsgHeartbeatResp'])
    expect(follower.scheduler.runSoon()).toBe(false)
  })

  test('a follower grants its vote only once that is durable', () => {
    const group = started()
    const voter = byId(group, 2)
    const candidate = byId(group, 3)
    voter.node.step(
      createMessageFrom(candidate, 'MsgVote', {
        context: new TextEncoder().encode('CampaignTransfer'),
      }),
    )
    voter.loop.poke()
    voter.scheduler.runSoon()
    expect(voter.outbox).toEqual([])
    expect(voter.writing[0]?.write).toMatchObject({ hardState: { vote: 3n }, mustSync: true })
    voter.completeWrite()
    expect(voter.outbox).toMatchObject([{ type: 'MsgVoteResp', reject: false }])
  })

  test('a candidate asks for votes only once its own is durable', () => {
    const group = started()
    const candidate = byId(group, 2)
    candidate.node.step(createMessageFrom(byId(group, 1), 'MsgTimeoutNow', {}))
    candidate.loop.poke()
    candidate.scheduler.runSoon()
    expect(candidate.outbox).toEqual([])
    expect(candidate.writing[0]?.write).toMatchObject({ hardState: { vote: 2n }, mustSync: true })
    candidate.completeWrite()
    expect(candidate.outbox).toMatchObject([{ type: 'MsgVote' }, { type: 'MsgVote' }])
  })

  test('entries are committed by two followers before the leader itself has them on disk', () => {
    const group = started()
    const leader = byId(group, 1)
    leader.propose('a')
    leader.scheduler.runSoon()
    group.deliver()
    for (const id of [2, 3]) byId(group, id).settle()
    group.deliver()
    leader.scheduler.runSoon()
    expect(leader.durable.map((entry) => entry.index)).not.toContain(3)
    expect(leader.applied).not.toContain('a')
    group.settle()
    for (const member of group.members) expect(member.applied.at(-1)).toBe('a')
  })

  test('all apply the same entries for any interleaving of disks, iterations and messages', () => {
    const steps = fc.array(
      fc.record({ member: fc.nat(2), what: fc.constantFrom('turn', 'disk', 'net', 'propose') }),
      { maxLength: 120 },
    )
    fc.assert(
      fc.property(steps, (schedule) => {
        const group = started()
        let count = 0
        for (const { member: at, what } of schedule) {
          const member = group.members[at]
          if (member === undefined) continue
          if (what === 'turn') member.scheduler.runSoon()
          else if (what === 'disk') member.completeWrite()
          else if (what === 'net') group.deliver()
          else byId(group, 1).propose(`p${count++}`)
          for (const one of group.members) {
            const onDisk = new Set(one.durable.map((entry) => entry.index))
            for (const message of one.outbox) {
              if (message.type !== 'MsgAppResp' || message.reject || message.index <= 1) continue
              expect(onDisk.has(message.index)).toBe(true)
            }
          }
        }
        group.settle()
        const [first, ...rest] = group.members.map((member) => member.applied)
        expect(first).toHaveLength(count + 1)
        for (const other of rest) expect(other).toEqual(first)
      }),
      { numRuns: 60 },
    )
  })

  test('a snapshot is installed before later entries are written', () => {
    const group = started()
    const follower = byId(group, 2)
    const leader = byId(group, 1)
    const { confState } = leader.storage.initialState()
    const metadata = {
      confState,
      index: logIndex(50),
      term: leader.node.basicStatus().hardState.term,
    }
    const snapshot = { data: new Uint8Array(0), metadata }
    const from = { index: logIndex(50), logTerm: metadata.term }
    follower.node.step(createMessageFrom(leader, 'MsgSnap', { snapshot }))
    follower.loop.poke()
    follower.scheduler.runSoon()
    expect(follower.story).toEqual(['install 50'])
    const entry = {
      type: 'EntryNormal' as const,
      term: metadata.term,
      index: logIndex(51),
      data: new TextEncoder().encode('after'),
    }
    follower.node.step(createMessageFrom(leader, 'MsgApp', { ...from, entries: [entry] }))
    follower.loop.poke()
    follower.scheduler.runSoon()
    expect(follower.story).toEqual(['install 50'])
    expect(follower.outbox).toEqual([])
    follower.installing.shift()?.done()
    expect(follower.story).toContain('write after')
    expect(follower.outbox).toMatchObject([{ type: 'MsgAppResp', index: 50 }])
    follower.completeWrite()
    expect(follower.outbox.at(-1)).toMatchObject({ type: 'MsgAppResp', index: 51 })
    expect(follower.loop.appliedIndex).toBe(50)
  })

  test('a leader ignores the acknowledgement of an entry that it does not have', () => {
    const group = started()
    const [leader, follower] = [byId(group, 1), byId(group, 2)]
    const index = logIndex(leader.node.lastIndex + 1)
    leader.node.step(createMessageFrom(follower, 'MsgAppResp', { to: leader.id, index }))
    leader.propose('only on the leader')
    leader.settle()
    expect(leader.node.committed).toBe(index - 1)
  })

  /** Makes the follower start to install a snapshot at index 50. Returns the leader's term. */
  function startInstalling(leader: LoopMember, follower: LoopMember) {
    const { confState } = leader.storage.initialState()
    const metadata = { confState, index: logIndex(50), term: leader.node.term }
    const snapshot = { data: new Uint8Array(0), metadata }
    follower.node.step(createMessageFrom(leader, 'MsgSnap', { snapshot }))
    follower.loop.run()
    return metadata.term
  }

  test('the loop does not spin while unapplied entries wait for a snapshot', () => {
    const group = started()
    const [leader, follower] = [byId(group, 1), byId(group, 2)]
    follower.isStoreFull = true
    leader.propose('unapplied')
    group.settle()
    startInstalling(leader, follower)
    follower.resume?.()
    follower.scheduler.runSoon()
    expect(follower.scheduler.runSoon()).toBe(false)
  })

  test('a commit index is not written before the snapshot and entries that it covers', () => {
    const leader = byId(started(), 1)
    const follower = new LoopMember(2, [1, 2, 3], 1, false)
    const logTerm = startInstalling(leader, follower)
    const index = logIndex(51)
    const entry = { type: 'EntryNormal' as const, term: logTerm, index, data: new Uint8Array(0) }
    for (const append of [
      { index: logIndex(50), logTerm, entries: [entry] },
      { index, logTerm, commit: index },
    ]) {
      follower.node.step(createMessageFrom(leader, 'MsgApp', append))
      follower.loop.run()
    }
    follower.loop.writeDeferred()
    expect(follower.writing).toEqual([])
  })
})

/** A message of the sender's term, one higher for a vote. */
function createMessageFrom(
  sender: LoopMember,
  type: Parameters<typeof createMessage>[0]['type'],
  fields: Partial<Parameters<typeof createMessage>[0]>,
): ReturnType<typeof createMessage> {
  const current = sender.node.basicStatus().hardState.term
  const message = createMessage({ type, index: logIndex(9), logTerm: current, ...fields })
  return {
    ...message,
    from: sender.id,
    term: type === 'MsgVote' ? term(current + 1) : current,
  }
}

test('a single leader passes the send failpoint, and a sleep there blocks no WAL write', () => {
  const delays: (() => void)[] = []
  enableFailpoints({
    random: () => 0,
    sleep: () => undefined,
    delay: (_ms, done) => {
      delays.push(done)
      return () => undefined
    },
    panic: () => undefined,
    print: () => undefined,
  })
  const member = leaderOfOne()
  armFailpoint('raftBeforeLeaderSend', 'sleep(5)')
  armFailpoint('beforeApplyOneEntryNormal', '1*sleep(5)->off')
  try {
    member.propose('a')
    member.settle()
    expect([delays.length, member.durable.at(-1)?.index, member.applied.includes('a')]).toEqual([
      2,
      3,
      false,
    ])
    for (const done of delays) done()
    member.settle()
    expect(member.applied.at(-1)).toBe('a')
  } finally {
    disarmFailpoint('raftBeforeLeaderSend')
    disarmFailpoint('beforeApplyOneEntryNormal')
  }
})
