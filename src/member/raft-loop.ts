import { buggify, mark } from '../base/buggify.js'
import { failpoint, failpointHolds, failpoints } from '../base/failpoints.js'
import type { LogIndex } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import type { MemoryStorage } from '../core/raft/memory-storage.js'
import { hardStateOf, LOCAL_APPEND_THREAD, LOCAL_APPLY_THREAD } from '../core/raft/message.js'
import type { RaftMessage, RawNode, SoftState } from '../core/raft/raw-node.js'
import type { Entry, HardState, Snapshot } from '../wire/raftpb.js'
import { HeldLine } from './held-line.js'
import type { LateHeartbeats } from './late-heartbeats.js'
import type { Leadership } from './leadership.js'
import type { DurableWrite, LogWriter } from './log-writer.js'
import type { MemberOptions } from './member-options.js'

/** Applying yields to the event loop after this long. */
const APPLY_SLICE_MS = 8
/** The clock is asked once in so many applied entries. */
const APPLY_CLOCK_STRIDE = 64

interface ApplyWork {
  readonly entries: readonly Entry[]
  readonly responses: readonly RaftMessage[]
  next: number
}

export interface RaftLoopOptions
  extends Pick<
    MemberOptions,
    | 'clock'
    | 'id'
    | 'network'
    | 'node'
    | 'onEntryApplied'
    | 'scheduler'
    | 'snapshotIndex'
    | 'storage'
    | 'unsavedHardState'
  > {
  readonly leadership: Pick<Leadership, 'isLeader'>
  readonly lateHeartbeats: Pick<LateHeartbeats, 'observe'>
  readonly logWriter: Pick<LogWriter, 'write'>
  /** Passes queued proposals and reads to Raft. Called before a Ready, after `noteInput`. */
  readonly submitInput: () => void
  readonly onSoftState: (soft: SoftState) => void
  /** A ReadIndex request was answered. */
  readonly onReadIndex: (context: Uint8Array, index: LogIndex) => void
  readonly sendSnapshot: (message: RaftMessage) => void
  /** Persists a received snapshot, then `write`, and replaces the replicated state. */
  readonly installSnapshot: (snapshot: Snapshot, write: DurableWrite, done: () => void) => void
  /** Whether the backend accepts more changes. If not, `resume` is called once it does. */
  readonly backendKeepsUp: (resume: () => void) => boolean
  /** Whether the entry can be applied now. If not, `resume` is called once it can. */
  readonly canApply: (entry: Entry, resume: () => void) => boolean
  readonly apply: (entry: Entry) => void
  /** A batch of entries was applied, up to this index. */
  readonly onApplied: (index: LogIndex) => void
}

/**
 * Carries out what the Raft core wants, in asynchronous-storage mode: messages to peers leave at
 * once, in parallel with the write of the same Ready; what must wait for the disk is in the write's
 * responses and cannot be sent earlier by construction. Everything that arrives while a write is
 * under way becomes the next.
 */
export class RaftLoop {
  readonly #options: RaftLoopOptions
  readonly #node: RawNode
  readonly #storage: MemoryStorage
  readonly #applying: ApplyWork[] = []
  #isScheduled = false
  #hasInput = false
  #isRunning = false
  #isStopped = false
  /** A commit-only hard state costs no write of its own: it rides along with the next one. */
  #deferredHardState: HardState | undefined
  #isInstallingSnapshot = false
  /** What is committed waits for what was applied to be written. */
  #isHeldUp = false
  readonly #turn = (): void => {
    this.#isScheduled = false
    this.run()
  }
  readonly #resume = (): void => {
    this.#isHeldUp = false
    this.poke()
  }
  readonly #sending = new HeldLine()
  /** The next entry has been held up by its failpoint already. */
  #hasSlept = false
  readonly #wake = (): void => {
    this.#hasSlept = true
    this.#resume()
  }
  #behindSnapshot: (() => void)[] = []
  /** What follows the write that began last, while it is under way. */
  #lastResponses: RaftMessage[] | undefined
  /** The last acknowledgement of a write that went to the core. */
  #acknowledged: RaftMessage | undefined
  /** The last entry that was applied. */
  appliedIndex: LogIndex
  /** Payload of the entries that were applied since the start. */
  appliedBytes = 0

  constructor(options: RaftLoopOptions) {
    this.#options = options
    this.#node = options.node
    this.#storage = options.storage
    this.#deferredHardState = options.unsavedHardState
    this.appliedIndex = options.snapshotIndex
  }

  /** Whether a proposal or a read is queued for Raft. */
  get hasInput(): boolean {
    return this.#hasInput
  }

  /** Makes the next run of the loop call `submitInput`. Does not schedule that run. */
  noteInput(): void {
    this.#hasInput = true
  }

  /** Something was put into the core: its Ready is handled at the end of this turn. */
  poke(): void {
    if (this.#isScheduled || this.#isStopped) return
    this.#isScheduled = true
    this.#options.scheduler.soon(this.#turn)
  }

  /**
   * A peer's message was put into the core. What it sent together comes in one piece, so its Ready
   * is handled as soon as that has been read, unless a turn's end is waited for anyway. Most often
   * there is no more to do than to answer a heartbeat.
   */
  follow(): void {
    if (this.#isScheduled || this.#isStopped) return
    if (this.#node.hasReady('more than messages')) {
      this.#isScheduled = true
      this.#options.scheduler.next(this.#turn)
      return
    }
    const outgoing: RaftMessage[] = []
    for (const message of this.#node.takeMessages()) {
      if (message.type === 'MsgSnap') this.#options.sendSnapshot(message)
      else outgoing.push(message)
    }
    if (outgoing.length > 0) this.#send(outgoing)
  }

  /** Handles everything that is ready now. */
  run(): void {
    if (this.#isRunning || this.#isStopped) return
    this.#isRunning = true
    let isReady = false
    try {
      if (this.#hasInput) this.#takeInput()
      isReady = this.#node.hasReady()
      do {
        while (isReady && !this.#isStopped) {
          this.#handleReady()
          isReady = this.#node.hasReady()
          if (buggify('member/apply-between')) break
        }
        if (this.#applying.length === 0) break
        isReady = this.#applySome() && this.#node.hasReady()
      } while (isReady && !this.#isStopped)
    } finally {
      this.#isRunning = false
    }
    if (isReady || (this.#applying.length > 0 && !this.#isHeldUp)) this.poke()
  }

  /** What waits goes into the core before its Ready; what has to go on waiting says so. */
  #takeInput(): void {
    this.#hasInput = false
    this.#options.submitInput()
  }

  stop(): void {
    this.#isStopped = true
  }

  /**
   * Writes a hard state that still waits for company. There is no waiting for it: where the disk
   * fails, no end of a write is reported.
   */
  writeDeferred(): void {
    const hardState = this.#deferredHardState
    this.#deferredHardState = undefined
    if (hardState === undefined) return
    this.#options.logWriter.write({ hardState, entries: [], mustSync: false }, () => undefined)
  }

  #handleReady(): void {
    const { leadership, onReadIndex, onSoftState, sendSnapshot } = this.#options
    const ready = this.#node.ready()
    if (ready.softState !== undefined) onSoftState(ready.softState)
    const outgoing: RaftMessage[] = []
    const appends: RaftMessage[] = []
    const candidacies: RaftMessage[] = []
    for (const message of ready.messages) {
      if (message.to === LOCAL_APPEND_THREAD) appends.push(message)
      else if (message.type === 'MsgVote') candidacies.push(message)
      else if (message.to === LOCAL_APPLY_THREAD) {
        this.#applying.push({
          entries: message.entries,
          responses: message.responses ?? [],
          next: 0,
        })
      } else if (message.type === 'MsgSnap') sendSnapshot(message)
      else outgoing.push(message)
    }
    // As in etcd a leader comes past the place of sending even when it is alone.
    if (outgoing.length > 0 || (failpoints.areArmed && leadership.isLeader)) this.#send(outgoing)
    if (candidacies.length > 0) this.#ask(candidacies, appends)
    for (const append of appends) this.#append(append)
    for (const { context, index } of ready.readStates) onReadIndex(context, index)
    failpoint('raftBeforeAdvance')
  }

  /**
   * Votes are asked for only once the own vote is durable. The core would let others elect a member
   * whose disk knows nothing of the term; back from a crash it could be elected in the same term
   * again, and write another entry at the same place (Raft §5.1: one leader a term).
   */
  #ask(candidacies: readonly RaftMessage[], appends: RaftMessage[]): void {
    const append = appends.pop()
    invariant(append !== undefined, 'a candidacy comes with its term and vote')
    appends.push({ ...append, responses: [...(append.responses ?? []), ...candidacies] })
  }

  #append(message: RaftMessage): void {
    const hardState = hardStateOf(message)
    const { entries, snapshot } = message
    const responses = this.#newResponses(message.responses ?? [])
    if (snapshot !== undefined && snapshot.metadata.index > 0) {
      if (this.#isInstallingSnapshot) {
        // A newer snapshot overtook the one that is being installed: one after the other.
        mark('member/behind-snapshot')
        this.#behindSnapshot.push(() => this.#append(message))
        return
      }
      this.#isInstallingSnapshot = true
      const write = { hardState, entries, mustSync: true }
      this.#deferredHardState = undefined
      this.#options.installSnapshot(snapshot, write, () => {
        if (!this.#isStopped) this.#onInstalled(snapshot, write, responses)
      })
      return
    }
    const changesVote = hardState !== undefined && this.#changesTermOrVote(hardState)
    const mustSync = entries.length > 0 || changesVote
    const mayWait = hardState === undefined || !buggify('member/commit-at-once')
    const isInPlace = responses.length === 0 || !this.#isInstallingSnapshot
    if (!mustSync && mayWait && isInPlace) {
      this.#deferredHardState = hardState ?? this.#deferredHardState
      if (hardState !== undefined) this.#storage.setHardState(hardState)
      // What these acknowledge is on disk, or on its way there with the last write.
      if (this.#lastResponses === undefined) this.#respond(responses)
      else this.#lastResponses.push(...responses)
      return
    }
    this.#write({ hardState: hardState ?? this.#deferredHardState, entries, mustSync }, responses)
  }

  /**
   * While entries are being written, the core adds to each further write another response for them,
   * because a response counts only in the term in which it was asked for. Within one term the first
   * response is enough, and the others are left out.
   */
  #newResponses(responses: readonly RaftMessage[]): readonly RaftMessage[] {
    const last = responses.at(-1)
    if (last?.type !== 'MsgStorageAppendResp') return responses
    const { term, logTerm, index } = last
    const before = this.#acknowledged
    this.#acknowledged = last
    const isRepeated =
      last.snapshot === undefined &&
      before?.index === index &&
      before.logTerm === logTerm &&
      before.term === term
    return isRepeated ? responses.slice(0, -1) : responses
  }

  #write(write: DurableWrite, responses: readonly RaftMessage[]): void {
    if (this.#isInstallingSnapshot) {
      // What comes behind a snapshot has a place in the log only once the snapshot is in it.
      mark('member/behind-snapshot')
      this.#behindSnapshot.push(() => this.#write(write, responses))
      return
    }
    this.#deferredHardState = undefined
    const following = [...responses]
    this.#lastResponses = following
    this.#options.logWriter.write(write, () => {
      if (this.#lastResponses === following) this.#lastResponses = undefined
      if (this.#isStopped) return
      this.#keep(write, following)
      // What follows is handled in the same turn, unless `run` is what asked for the write.
      this.run()
    })
  }

  #onInstalled(snapshot: Snapshot, write: DurableWrite, responses: readonly RaftMessage[]): void {
    this.#isInstallingSnapshot = false
    // The store that did not keep up is gone.
    this.#isHeldUp = false
    failpoint('raftBeforeApplySnap')
    this.#storage.applySnapshot(snapshot)
    failpoint('raftAfterApplySnap')
    this.appliedIndex = snapshot.metadata.index
    this.#skipApplied()
    this.#keep(write, responses)
    const behind = this.#behindSnapshot
    this.#behindSnapshot = []
    // Nothing new is taken up before all that waited has its place in the log.
    const wasRunning = this.#isRunning
    this.#isRunning = true
    try {
      for (const next of behind) next()
    } finally {
      this.#isRunning = wasRunning
    }
    this.run()
  }

  /** What was still to be applied here is part of the snapshot's state now. */
  #skipApplied(): void {
    for (const work of this.#applying) {
      while ((work.entries[work.next]?.index ?? Number.POSITIVE_INFINITY) <= this.appliedIndex)
        work.next++
    }
  }

  #keep(write: DurableWrite, responses: readonly RaftMessage[]): void {
    if (write.entries.length > 0) this.#storage.append(write.entries)
    if (write.hardState !== undefined) this.#storage.setHardState(write.hardState)
    this.#respond(responses)
  }

  #respond(responses: readonly RaftMessage[]): void {
    const outgoing: RaftMessage[] = []
    for (const response of responses) {
      if (response.to === this.#options.id) this.#node.step(response)
      else outgoing.push(response)
    }
    if (outgoing.length > 0) this.#send(outgoing)
  }

  #send(messages: readonly RaftMessage[]): void {
    if (!failpoints.areArmed && this.#sending.waiting.length === 0) {
      this.#sendNow(messages)
      return
    }
    const { isLeader } = this.#options.leadership
    const name = isLeader ? 'raftBeforeLeaderSend' : 'raftBeforeFollowerSend'
    this.#sending.pass(name, () => this.#sendNow(messages))
  }

  #sendNow(messages: readonly RaftMessage[]): void {
    if (messages.length === 0 || this.#isStopped) return
    const { clock, lateHeartbeats, network } = this.#options
    for (let at = 0; at < messages.length; at++) {
      if (messages[at]?.type !== 'MsgHeartbeat') continue
      lateHeartbeats.observe(messages, clock.monotonicMs())
      break
    }
    network.send(messages)
  }

  #changesTermOrVote(hardState: HardState): boolean {
    const known = this.#storage.initialState().hardState
    return hardState.term !== known.term || hardState.vote !== known.vote
  }

  /** Applies what is committed, for a bounded time; false when the event loop is to run first. */
  #applySome(): boolean {
    if (this.#isInstallingSnapshot || this.#isHeldUp) return true
    const { apply, clock, network, onApplied, onEntryApplied } = this.#options
    // Work that takes a while comes next: what was sent leaves before it.
    network.flush()
    const startedMs = clock.monotonicMs()
    let sinceClock = 0
    for (;;) {
      const work = this.#applying[0]
      if (work === undefined || this.#mustWait()) return true
      while (work.next < work.entries.length) {
        if (++sinceClock >= APPLY_CLOCK_STRIDE) {
          sinceClock = 0
          if (clock.monotonicMs() - startedMs >= APPLY_SLICE_MS) return this.#cutOff()
        }
        const entry = work.entries[work.next]
        invariant(entry !== undefined, 'an entry to apply exists')
        if (this.#isHeldBefore(entry)) {
          onApplied(this.appliedIndex)
          return true
        }
        work.next++
        invariant(
          entry.index === this.appliedIndex + 1,
          'entries are applied in order, without a gap',
        )
        apply(entry)
        onEntryApplied?.(entry)
        this.appliedIndex = entry.index
        this.appliedBytes += entry.data.length
        if (this.#isStopped) return true
        if (work.next < work.entries.length && buggify('member/apply-one')) return this.#cutOff()
      }
      this.#applying.shift()
      onApplied(this.appliedIndex)
      this.#respond(work.responses)
    }
  }

  /** Asked between two pieces of work, each of which is about a megabyte at most. */
  #mustWait(): boolean {
    this.#isHeldUp = !this.#options.backendKeepsUp(this.#resume)
    return this.#isHeldUp
  }

  /** Whether this entry has to wait, and with it all that follow. */
  #isHeldBefore(entry: Entry): boolean {
    const isNormal = entry.type === 'EntryNormal'
    const name = isNormal ? 'beforeApplyOneEntryNormal' : 'beforeApplyOneConfChange'
    this.#isHeldUp = !this.#hasSlept && failpointHolds(name, this.#wake)
    this.#hasSlept = false
    this.#isHeldUp ||= !this.#options.canApply(entry, this.#resume)
    return this.#isHeldUp
  }

  /** The rest is applied in a later turn. */
  #cutOff(): false {
    mark('member/apply-cut-off')
    this.#options.onApplied(this.appliedIndex)
    return false
  }
}
