// Goal: RawNode rejects invalid input and reports its status. Method: drive one or two cores
// manually.
import { describe, expect, test } from 'vitest'
import { logIndex, type MemberId, memberId, term } from '../../../src/base/ids.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import {
  createMessage,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type MessageType,
} from '../../../src/core/raft/message.js'
import { outcomeText } from '../../../src/core/raft/raft-outcome.js'
import { type RaftConfig, RawNode } from '../../../src/core/raft/raw-node.js'
import { bytes, configOf, ONE, run, storageWith, THREE, TWO } from './one-core.js'

function leaderOfOne(more: Partial<RaftConfig> = {}): { core: RawNode; storage: MemoryStorage } {
  const storage = storageWith([ONE])
  const core = new RawNode(configOf(storage, more))
  core.campaign()
  run(core, storage)
  return { core, storage }
}

describe('configuration', () => {
  const storage = storageWith([ONE])
  const refused: readonly (readonly [string, Partial<RaftConfig>])[] = [
    ['id must not be 0', { id: memberId(0n) }],
    ['id must not be that of a storage thread', { id: LOCAL_APPLY_THREAD }],
    ['heartbeatTicks must be positive', { heartbeatTicks: 0 }],
    ['electionTicks must exceed heartbeatTicks', { electionTicks: 1 }],
    ['maxInflightMessages must be positive', { maxInflightMessages: 0 }],
    ['maxInflightBytes must be at least maxSizePerMessageBytes', { maxInflightBytes: 1 }],
    ['maxCommittedSizePerReadyBytes must be positive', { maxCommittedSizePerReadyBytes: 0 }],
    ['lease-based reads require checkQuorum', { readOnlyOption: 'lease-based' }],
  ]
  for (const [message, part] of refused) {
    test(`rejected: ${message}`, () => {
      expect(() => new RawNode(configOf(storage, part))).toThrow(message)
    })
  }

  test('a commit index beyond the Raft log is an invariant violation', () => {
    const broken = storageWith([ONE])
    broken.setHardState({ term: term(1), vote: ONE, commit: logIndex(9) })
    expect(() => new RawNode(configOf(broken))).toThrow('9 is not in [1, 1]')
  })

  test('an invalid stored configuration is an invariant violation', () => {
    expect(() => new RawNode(configOf(storageWith([ONE], [ONE])))).toThrow(
      'a stored configuration is valid',
    )
  })
})

describe('step', () => {
  const local: readonly MessageType[] = [
    'MsgHup',
    'MsgBeat',
    'MsgUnreachable',
    'MsgSnapStatus',
    'MsgCheckQuorum',
    'MsgStorageAppend',
    'MsgStorageAppendResp',
    'MsgStorageApply',
    'MsgStorageApplyResp',
  ]
  for (const type of local) {
    test(`rejects ${type} from the network`, () => {
      const core = new RawNode(configOf(storageWith([ONE, TWO])))
      const result = core.step(createMessage({ type, from: TWO, to: ONE, term: term(1) }))
      expect(result).toEqual({ kind: 'refused', reason: 'local-message' })
      if (result !== 'ok') {
        expect(outcomeText(result)).toBe('raft: cannot step raft local message')
      }
    })
  }

  test('rejects a response from an unknown member', () => {
    const core = new RawNode(configOf(storageWith([ONE, TWO])))
    const answer = createMessage({ type: 'MsgAppResp', from: THREE, to: ONE, term: term(1) })
    expect(core.step(answer)).toEqual({ kind: 'refused', reason: 'peer-not-found' })
  })

  test('ignores unknown message types in every role', () => {
    const storage = storageWith([ONE, TWO])
    const core = new RawNode(configOf(storage))
    const unknown = createMessage({ type: 'UNKNOWN', from: TWO, to: ONE })
    expect(core.step(unknown)).toBe('ok')
    core.campaign()
    expect(core.step(unknown)).toBe('ok')
    run(core, storage)
    core.step(createMessage({ type: 'MsgVoteResp', from: TWO, to: ONE, term: term(1) }))
    expect(core.basicStatus().softState).toEqual({ lead: ONE, role: 'leader' })
    expect(core.step(unknown)).toBe('ok')
    core.forgetLeader()
    expect(core.basicStatus().softState.lead).toBe(ONE)
  })

  test('ignores a MsgReadIndexResp without exactly one entry', () => {
    const lines: string[] = []
    const ignore = (): void => undefined
    const logger = {
      debug: ignore,
      info: ignore,
      warning: ignore,
      error: (text: () => string): void => {
        lines.push(text())
      },
    }
    const core = new RawNode(configOf(storageWith([ONE, TWO]), { logger }))
    core.step(createMessage({ type: 'MsgReadIndexResp', from: TWO, to: ONE }))
    expect(lines).toEqual(['1 ignored a MsgReadIndexResp from 2 with 0 entries instead of one'])
    expect(core.hasReady()).toBe(false)
  })

  test('a candidate ignores MsgTimeoutNow', () => {
    const core = new RawNode(configOf(storageWith([ONE, TWO])))
    core.campaign()
    core.step(createMessage({ type: 'MsgTimeoutNow', from: TWO, to: ONE, term: term(1) }))
    expect(core.basicStatus().hardState.term).toBe(1)
    expect(core.basicStatus().softState.role).toBe('candidate')
  })

  test('a leadership transfer is dropped without a leader, and otherwise forwarded to it', () => {
    const core = new RawNode(configOf(storageWith([ONE, TWO, THREE])))
    core.transferLeader(ONE)
    expect(core.hasReady()).toBe(false)
    core.step(createMessage({ type: 'MsgHeartbeat', from: TWO, to: ONE, term: term(1) }))
    core.step(createMessage({ type: 'MsgTransferLeader', from: THREE, to: ONE, term: term(1) }))
    const passed = core.ready().messages.find(({ type }) => type === 'MsgTransferLeader')
    expect(passed).toMatchObject({ from: THREE, to: TWO, term: 1 })
  })
})

describe('proposals', () => {
  test('several entries are appended in order, with consecutive indexes', () => {
    const { core, storage } = leaderOfOne()
    expect(core.propose([bytes('a'), bytes('b')])).toBe('ok')
    const committed = run(core, storage)
    expect(committed.map(({ index }) => index)).toEqual([3, 4])
    expect(committed.map(({ data }) => data)).toEqual([bytes('a'), bytes('b')])
    expect(core.basicStatus().applied).toBe(4)
  })

  test('an empty apply response, and a campaign by the leader, change nothing', () => {
    const { core } = leaderOfOne()
    const before = core.basicStatus()
    core.step(createMessage({ type: 'MsgStorageApplyResp', from: LOCAL_APPLY_THREAD, to: ONE }))
    core.campaign()
    expect(core.basicStatus()).toEqual(before)
    expect(core.hasReady()).toBe(false)
  })

  test('an empty proposal is an invariant violation', () => {
    const { core } = leaderOfOne()
    expect(() => core.propose([])).toThrow('a proposal has at least one entry')
  })

  test('a configuration change with member id 0 is applied as a no-op', () => {
    const { core, storage } = leaderOfOne()
    const change = { id: 1n, type: 'ConfChangeAddNode', nodeId: TWO, context: bytes('') } as const
    expect(core.proposeConfChange(change)).toBe('ok')
    expect(run(core, storage)).toHaveLength(1)
    const state = core.applyConfChange({ ...change, nodeId: memberId(0n) })
    expect(state.voters).toEqual([ONE])
  })

  test('an invalid committed configuration change is an invariant violation', () => {
    const { core } = leaderOfOne()
    const remove = { type: 'ConfChangeRemoveNode', nodeId: ONE } as const
    expect(() => core.applyConfChange({ id: 0n, context: bytes(''), ...remove })).toThrow(
      'removed all voters',
    )
    const transition = 'UNKNOWN'
    expect(() =>
      core.applyConfChange({ transition, changes: [remove], context: bytes('') }),
    ).toThrow('a configuration change has a known transition')
    const unknown = { type: 'UNKNOWN', nodeId: TWO } as const
    expect(() => core.applyConfChange({ id: 0n, context: bytes(''), ...unknown })).toThrow(
      'a change has an unknown type',
    )
  })
})

describe('modes', () => {
  test('advance() throws with asynchronous storage writes', () => {
    const core = new RawNode(configOf(storageWith([ONE]), { asyncStorageWrites: true }))
    expect(() => core.advance()).toThrow('advance() is only for synchronous storage writes')
  })

  test('synchronous mode: a second Ready without advance() throws', () => {
    const core = new RawNode(configOf(storageWith([ONE])))
    core.campaign()
    core.ready()
    expect(() => core.ready()).toThrow('advance() is called before the next Ready is accepted')
  })

  test('asynchronous mode: several appends may be in flight', () => {
    const storage = storageWith([ONE])
    const core = new RawNode(configOf(storage, { asyncStorageWrites: true }))
    core.campaign()
    const finish = (messages: ReturnType<RawNode['ready']>['messages']): void => {
      for (const message of messages) {
        if (message.to === LOCAL_APPEND_THREAD) storage.append(message.entries)
        for (const response of message.responses ?? []) core.step(response)
      }
    }
    finish(core.ready().messages)
    core.propose([bytes('a')])
    const first = core.ready().messages
    core.propose([bytes('b')])
    const second = core.ready().messages
    expect(core.hasReady()).toBe(false)
    finish(first)
    expect(core.basicStatus().hardState.commit).toBe(3)
    finish(second)
    expect(core.basicStatus().hardState.commit).toBe(4)
  })
})

describe('status', () => {
  test('only a leader reports the progress of members', () => {
    const storage = storageWith([ONE], [TWO])
    const core = new RawNode(configOf(storage))
    expect(core.status().progress.size).toBe(0)
    core.campaign()
    run(core, storage)
    const { config, progress, id, leadTransferee } = core.status()
    expect(config.learners).toEqual([TWO])
    expect([id, leadTransferee]).toEqual([ONE, 0n])
    expect(progress.get(TWO)).toMatchObject({ state: 'probe', isLearner: true, match: 0 })
    expect(progress.get(ONE)).toMatchObject({ state: 'replicate', match: 2, next: 3 })
  })
})

describe('a leader of three', () => {
  /** The leader of nodes 2 and 3, which respond only when a test makes them. */
  function leaderOfThree(more: Partial<RaftConfig> = {}): {
    core: RawNode
    storage: MemoryStorage
  } {
    const storage = storageWith([ONE, TWO, THREE])
    const core = new RawNode(configOf(storage, more))
    core.campaign()
    run(core, storage)
    core.step(createMessage({ type: 'MsgVoteResp', from: TWO, to: ONE, term: term(1) }))
    run(core, storage)
    return { core, storage }
  }
  const answer = (core: RawNode, from: MemberId, index: number): void => {
    const fields = { from, to: ONE, term: term(1), index: logIndex(index) }
    expect(core.step(createMessage({ type: 'MsgAppResp', ...fields }))).toBe('ok')
  }
  const remove = (nodeId: MemberId) =>
    ({ id: 0n, type: 'ConfChangeRemoveNode', nodeId, context: bytes('') }) as const

  test('sends no snapshot to an inactive member, or while the snapshot is unavailable', () => {
    class SlowStorage extends MemoryStorage {
      override snapshot(): ReturnType<MemoryStorage['snapshot']> {
        return this.lastIndex() < 3 ? super.snapshot() : 'snapshot-temporarily-unavailable'
      }
    }
    const storage = new SlowStorage()
    const made = storageWith([ONE, TWO, THREE]).snapshot()
    if (typeof made === 'string') throw new Error(made)
    storage.applySnapshot(made)
    const core = new RawNode(configOf(storage))
    core.campaign()
    run(core, storage)
    core.step(createMessage({ type: 'MsgVoteResp', from: TWO, to: ONE, term: term(1) }))
    core.propose([bytes('a')])
    run(core, storage)
    answer(core, TWO, 3)
    run(core, storage)
    storage.compact(logIndex(3))
    const rejection = { from: THREE, to: ONE, term: term(1), index: logIndex(1), reject: true }
    core.step(createMessage({ type: 'MsgAppResp', ...rejection }))
    core.reportUnreachable(THREE)
    core.step(createMessage({ type: 'MsgHeartbeatResp', from: THREE, to: ONE, term: term(1) }))
    const sent = core.hasReady() ? core.ready().messages.map(({ type }) => type) : []
    expect(sent).not.toContain('MsgSnap')
    expect(core.status().progress.get(THREE)?.state).toBe('probe')
  })

  test('sends no snapshot to a member that has been silent since the last quorum check', () => {
    const { core, storage } = leaderOfThree({ checkQuorum: true })
    answer(core, THREE, 2)
    core.propose([bytes('a'), bytes('b')])
    run(core, storage)
    answer(core, TWO, 4)
    run(core, storage)
    storage.compact(logIndex(4))
    for (let ticks = 0; ticks < 10; ticks++) core.tick()
    expect(core.status().progress.get(THREE)?.recentActive).toBe(false)
    core.reportUnreachable(THREE)
    core.propose([bytes('c')])
    const sent = core.ready().messages.filter(({ to }) => to === THREE)
    expect(sent.every(({ type }) => type === 'MsgHeartbeat')).toBe(true)
  })

  test('advances the commit index as soon as a removal shrinks the quorum', () => {
    const { core, storage } = leaderOfThree()
    answer(core, TWO, 2)
    run(core, storage)
    core.propose([bytes('a')])
    run(core, storage)
    expect(core.basicStatus().hardState.commit).toBe(2)
    core.applyConfChange(remove(THREE))
    core.applyConfChange(remove(TWO))
    expect(core.basicStatus().hardState.commit).toBe(3)
  })

  test('aborts a leadership transfer when the transferee is removed', () => {
    const { core, storage } = leaderOfThree()
    answer(core, TWO, 2)
    run(core, storage)
    core.transferLeader(THREE)
    expect(core.basicStatus().leadTransferee).toBe(THREE)
    core.applyConfChange(remove(THREE))
    expect(core.basicStatus().leadTransferee).toBe(0n)
  })

  test('serves a read once despite a duplicate confirmation', () => {
    const { core, storage } = leaderOfThree()
    answer(core, TWO, 2)
    run(core, storage)
    core.readIndex(bytes('x'))
    const [heartbeat] = core.takeMessages()
    const confirmation = createMessage({
      type: 'MsgHeartbeatResp',
      from: TWO,
      to: ONE,
      term: term(1),
      context: heartbeat?.context ?? bytes(''),
    })
    core.step(confirmation)
    core.step(confirmation)
    expect(core.ready().readStates).toEqual([{ index: 2, context: bytes('x') }])
  })

  test('entries of an unknown type are appended as they are', () => {
    const { core, storage } = leaderOfThree()
    const data = bytes('?')
    const entries = [{ type: 'UNKNOWN', term: term(0), index: logIndex(0), data }] as const
    core.step(createMessage({ type: 'MsgProp', from: TWO, to: ONE, entries }))
    run(core, storage)
    expect(storage.term(logIndex(3))).toBe(1)
  })
})

test('a candidate that gets the snapshot of a leader of its term follows it', () => {
  const core = new RawNode(configOf(storageWith([ONE, TWO])))
  core.campaign()
  const metadata = {
    index: logIndex(9),
    term: term(1),
    confState: {
      voters: [ONE, TWO],
      learners: [],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    },
  }
  const snapshot = { data: bytes('state'), metadata }
  core.step(createMessage({ type: 'MsgSnap', from: TWO, to: ONE, term: term(1), snapshot }))
  expect(core.basicStatus().softState).toEqual({ lead: TWO, role: 'follower' })
  expect(core.ready().snapshot).toEqual(snapshot)
})

test('a snapshot whose configuration lacks this member is not installed', () => {
  const core = new RawNode(configOf(storageWith([ONE, TWO])))
  const taken = storageWith([TWO]).snapshot()
  if (typeof taken === 'string') throw new Error(taken)
  const snapshot = { ...taken, metadata: { ...taken.metadata, index: logIndex(9) } }
  core.step(createMessage({ type: 'MsgSnap', from: TWO, to: ONE, term: term(1), snapshot }))
  expect(core.ready().snapshot).toBeUndefined()
})
