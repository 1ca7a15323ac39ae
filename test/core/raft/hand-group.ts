/** Raft cores whose messages a test delivers manually, in any order. */
import type { MemberId } from '../../../src/base/ids.js'
import type { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import { type RaftConfig, type RaftMessage, RawNode } from '../../../src/core/raft/raw-node.js'
import { configOf, ONE, storageWith } from './one-core.js'

interface Shape {
  readonly voters: readonly MemberId[]
  readonly learners?: readonly MemberId[]
  readonly options?: Partial<RaftConfig>
}

interface HandMember {
  readonly core: RawNode
  readonly storage: MemoryStorage
  readonly reads: string[]
}

export class HandGroup {
  readonly #members = new Map<MemberId, HandMember>()

  /** Member 1 leads, and all know that its first entry, at index 2, is committed. */
  static led({ voters, learners = [], options = {} }: Shape): HandGroup {
    const group = new HandGroup()
    for (const id of [...voters, ...learners]) {
      const storage = storageWith(voters, learners)
      const core = new RawNode(configOf(storage, { ...options, id }))
      group.#members.set(id, { core, storage, reads: [] })
    }
    group.elect(ONE)
    return group
  }

  #member(id: MemberId): HandMember {
    return this.#members.get(id) as HandMember
  }

  core(id: MemberId): RawNode {
    return this.#member(id).core
  }

  storage(id: MemberId): MemoryStorage {
    return this.#member(id).storage
  }

  /** The reads that a member may serve, as `context at index`. */
  reads(id: MemberId): readonly string[] {
    return this.#member(id).reads
  }

  /** Processes a member's Ready, and returns its messages undelivered. */
  take(id: MemberId): RaftMessage[] {
    const { core, storage, reads } = this.#member(id)
    const messages = []
    while (core.hasReady()) {
      const ready = core.ready()
      if (ready.hardState !== undefined) storage.setHardState(ready.hardState)
      storage.append(ready.entries)
      for (const { context, index } of ready.readStates)
        reads.push(`${new TextDecoder().decode(context)} at ${index}`)
      messages.push(...ready.messages)
      core.advance()
    }
    return messages
  }

  deliver(messages: readonly RaftMessage[]): void {
    for (const message of messages) this.core(message.to).step(message)
  }

  /** Delivers messages among these members until none is left; messages to others are dropped. */
  settle(among: readonly MemberId[] = [...this.#members.keys()]): RaftMessage[] {
    const carried = []
    for (;;) {
      const messages = among.flatMap((id) => this.take(id)).filter(({ to }) => among.includes(to))
      if (messages.length === 0) return carried
      carried.push(...messages)
      this.deliver(messages)
    }
  }

  elect(id: MemberId, among?: readonly MemberId[]): void {
    this.core(id).campaign()
    this.settle(among)
  }
}
