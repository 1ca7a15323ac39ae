/** Helpers that drive one Raft core manually. */
import { logIndex, type MemberId, memberId, term } from '../../../src/base/ids.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import type { RaftConfig, RawNode } from '../../../src/core/raft/raw-node.js'
import type { ConfState, Entry } from '../../../src/wire/raftpb.js'

export const ONE = memberId(1n)
export const TWO = memberId(2n)
export const THREE = memberId(3n)
export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

export function storageWith(
  voters: readonly MemberId[],
  learners: readonly MemberId[] = [],
): MemoryStorage {
  const storage = new MemoryStorage()
  const confState: ConfState = {
    voters,
    learners,
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  }
  const metadata = { confState, index: logIndex(1), term: term(1) }
  storage.applySnapshot({ data: bytes(''), metadata })
  return storage
}

export function configOf(storage: MemoryStorage, more: Partial<RaftConfig> = {}): RaftConfig {
  return {
    id: ONE,
    electionTicks: 10,
    heartbeatTicks: 1,
    storage,
    randomBelow: () => 0,
    applied: logIndex(1),
    ...more,
  }
}

/** Processes Ready until there is none, and returns the committed entries. */
export function run(core: RawNode, storage: MemoryStorage): Entry[] {
  const committed: Entry[] = []
  while (core.hasReady()) {
    const ready = core.ready()
    if (ready.hardState !== undefined) storage.setHardState(ready.hardState)
    storage.append(ready.entries)
    committed.push(...ready.committedEntries)
    core.advance()
  }
  return committed
}
