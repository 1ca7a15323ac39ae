import { logIndex, type MemberId, memberId, term } from '../../src/base/ids.js'
import { MemoryStorage } from '../../src/core/raft/memory-storage.js'
import { type RaftMessage, RawNode } from '../../src/core/raft/raw-node.js'
import { Leadership } from '../../src/member/raft/leadership.js'
import { RaftLoop, type RaftLoopOptions } from '../../src/member/raft/raft-loop.js'
import type { DurableWrite } from '../../src/member/raft/wal-writer.js'
import type { Scheduler } from '../../src/ports/clock.js'
import type { Entry, Snapshot } from '../../src/wire/raftpb.js'
import { optionsWith } from './options-with.js'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const nothing = (): void => undefined
const textOf = (entry: Entry): string => new TextDecoder().decode(entry.data)

/** A scheduler that the test runs by hand. */
export class ManualScheduler implements Scheduler {
  readonly #soon: (() => void)[] = []
  readonly later_: { delayMs: number; work: () => void }[] = []

  soon(work: () => void): void {
    this.#soon.push(work)
  }

  next(work: () => void): void {
    this.#soon.push(work)
  }

  later(delayMs: number, work: () => void): () => void {
    const item = { delayMs, work }
    this.later_.push(item)
    return () => {
      const at = this.later_.indexOf(item)
      if (at >= 0) this.later_.splice(at, 1)
    }
  }

  /** Returns whether there was work to run. */
  runSoon(): boolean {
    const work = this.#soon.shift()
    work?.()
    return work !== undefined
  }

  runLater(): boolean {
    const item = this.later_.shift()
    item?.work()
    return item !== undefined
  }
}

/** One Raft loop on a real core, with a disk whose writes the test completes by hand. */
export class LoopMember {
  readonly id: MemberId
  readonly node: RawNode
  readonly storage = new MemoryStorage()
  readonly scheduler = new ManualScheduler()
  readonly loop: RaftLoop
  /** Requested writes that are not durable yet, oldest first. */
  readonly writing: { readonly write: DurableWrite; readonly done: () => void }[] = []
  /** Entries that are on the fake disk. */
  readonly durable: Entry[] = []
  readonly outbox: RaftMessage[] = []
  readonly applied: string[] = []
  readonly reads: { context: Uint8Array; index: number }[] = []
  readonly story: string[] = []
  readonly installing: { snapshot: Snapshot; write: DurableWrite; done: () => void }[] = []
  readonly proposals: string[] = []
  /** Called once the backend has caught up; undefined while it is not overloaded. */
  resume: (() => void) | undefined
  isStoreFull = false
  clockMs = 0
  /** How far the clock advances each time the loop reads it. */
  clockStepMs = 0

  constructor(id: number, voters: readonly number[], startedAt = 1, respondsToCommitOnly = true) {
    this.id = memberId(BigInt(id))
    this.storage.applySnapshot({
      data: bytes(''),
      metadata: {
        confState: {
          voters: voters.map((voter) => memberId(BigInt(voter))),
          learners: [],
          votersOutgoing: [],
          learnersNext: [],
          autoLeave: false,
        },
        index: logIndex(startedAt),
        term: term(1),
      },
    })
    this.node = new RawNode({
      id: this.id,
      electionTicks: 10,
      heartbeatTicks: 1,
      storage: this.storage,
      randomBelow: () => 0,
      applied: logIndex(startedAt),
      asyncStorageWrites: true,
      checkQuorum: true,
      preVote: true,
      respondsToCommitOnly,
    })
    const leadership = new Leadership(this.node.basicStatus().softState)
    const options = optionsWith<RaftLoopOptions>({
      id: this.id,
      node: this.node,
      storage: this.storage,
      scheduler: this.scheduler,
      snapshotIndex: logIndex(startedAt),
      leadership,
      clock: {
        monotonicMs: () => {
          this.clockMs += this.clockStepMs
          return this.clockMs
        },
      },
      submitInput: () => {
        const waiting = this.proposals.splice(0)
        if (waiting.length > 0) this.node.propose(waiting.map(bytes))
      },
      onReadIndex: (context, index) => this.reads.push({ context, index }),
      logWriter: {
        write: (write, done) => {
          this.story.push(`write ${write.entries.map(textOf).join('+') || '-'}`)
          this.writing.push({ write, done })
        },
      },
      installSnapshot: (snapshot, write, done) => {
        this.story.push(`install ${snapshot.metadata.index}`)
        this.installing.push({ snapshot, write, done })
      },
      sendSnapshot: (message) => this.outbox.push(message),
      lateHeartbeats: { observe: nothing },
      network: {
        flush: nothing,
        send: (messages) => {
          for (const message of messages) this.story.push(`send ${message.type}`)
          this.outbox.push(...messages)
        },
      },
      canApply: () => true,
      apply: (entry) => {
        this.story.push(`apply ${textOf(entry) || '-'}`)
        this.applied.push(textOf(entry))
        return true
      },
      backendKeepsUp: (resume) => {
        if (this.isStoreFull) this.resume = resume
        return !this.isStoreFull
      },
      onApplied: (index) => this.story.push(`applied ${index}`),
      onSoftState: (state) => {
        leadership.onSoftState(state, 0)
        this.story.push(`is ${state.role}`)
      },
    })
    this.loop = new RaftLoop(options)
  }

  propose(...texts: string[]): void {
    this.proposals.push(...texts)
    this.loop.noteInput()
    this.loop.poke()
  }

  /** Makes the oldest write durable, and returns whether there was one. */
  completeWrite(): boolean {
    const oldest = this.writing.shift()
    if (oldest === undefined) return false
    this.durable.push(...oldest.write.entries)
    this.story.push(`durable ${oldest.write.entries.map(textOf).join('+') || '-'}`)
    oldest.done()
    return true
  }

  /** Runs everything that needs no other member, writes included. */
  settle(): void {
    while (this.scheduler.runSoon() || this.completeWrite()) {}
  }

  campaign(): void {
    this.node.campaign()
    this.loop.poke()
  }
}

/** Members whose messages the test delivers by hand. */
export class LoopGroup {
  readonly members: readonly LoopMember[]

  constructor(ids: readonly number[]) {
    this.members = ids.map((id) => new LoopMember(id, ids))
  }

  /** Delivers in-flight messages. Messages to unknown members are dropped. */
  deliver(): boolean {
    let delivered = false
    for (const member of this.members) {
      for (const message of member.outbox.splice(0)) {
        const target = this.members.find(({ id }) => id === message.to)
        if (target === undefined) continue
        target.node.step(message)
        target.loop.poke()
        delivered = true
      }
    }
    return delivered
  }

  settle(): void {
    do for (const member of this.members) member.settle()
    while (this.deliver())
  }
}
