import { AbortedByFailure } from '../../base/aborted-by-failure.js'
import { buggify, mark } from '../../base/fault-injection/buggify.js'
import { failpoint, failpointDefers, failpoints } from '../../base/fault-injection/failpoints.js'
import type { LogIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { ALLOWANCE_MS } from '../../base/scheduling/iteration-budget.js'
import type { MemoryStorage } from '../../core/raft/memory-storage.js'
import {
  hardStateOf,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  NO_BYTES,
} from '../../core/raft/message.js'
import type { RaftMessage, RawNode, SoftState } from '../../core/raft/raw-node.js'
import type { Entry, HardState, Snapshot } from '../../wire/raftpb.js'
import { FailpointQueue } from '../failpoint-queue.js'
import type { MemberOptions } from '../member-options.js'
import { AppendInvariants } from './append-invariants.js'
import { CommitBarrier } from './commit-barrier.js'
import type { LateHeartbeats } from './late-heartbeats.js'
import type { Leadership } from './leadership.js'
import type { DurableWrite, WalWriter } from './wal-writer.js'

/**
 * - idle: nothing happens until the next input.
 * - scheduled: the scheduler holds a callback that starts a run. It never holds two.
 * - running: a run is on the call stack, and is not re-entered.
 * - running-scheduled: both at once.
 * - stopped: nothing is sent, acknowledged or applied any more. Final.
 *
 * Transitions:
 * - idle -> scheduled and running -> running-scheduled on `poke` or `follow`
 * - scheduled -> idle when the scheduler calls back
 * - idle -> running and scheduled -> running-scheduled when a run starts, and back when it ends
 * - any -> stopped on `stop`
 */
type LoopState = 'idle' | 'scheduled' | 'running' | 'running-scheduled' | 'stopped'

/**
 * Whether a run may apply committed entries.
 *
 * - active: it may.
 * - paused: the next entry waits for a backend flush, a WAL write, a password hash or a failpoint.
 * - woken: like active, but the failpoint before the next entry has already slept.
 * - installing: a received snapshot is replacing the state. Later WAL writes wait too.
 *
 * Transitions:
 * - active or woken -> paused when an entry has to wait
 * - paused -> active when the wait ends, or -> woken if it was for the failpoint
 * - woken -> active at the next entry
 * - any other -> installing when Raft hands over a snapshot, and -> active once it is installed
 */
type ApplyState = 'active' | 'paused' | 'woken' | 'installing'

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
  readonly logWriter: Pick<WalWriter, 'write'>
  /** Adds the state of the disk space to heartbeats and their responses. */
  readonly space?: { annotate(message: RaftMessage): RaftMessage } | undefined
  /** Adds leader priorities to them. */
  readonly priorities?: { annotate(message: RaftMessage): RaftMessage } | undefined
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
  /** Returns false after one slice of a large entry, which is then passed again. */
  readonly apply: (entry: Entry) => boolean
  /** A batch of entries was applied, up to this index. */
  readonly onApplied: (index: LogIndex) => void
}

/**
 * Drives the Raft core in asynchronous-storage mode. Messages to peers are sent at once,
 * concurrently with the WAL write of the same Ready. Messages that require durability are attached
 * to that write as its responses, so they cannot be sent early. Everything that arrives during a
 * write is batched into the next one.
 */
export class RaftLoop {
  readonly #options: RaftLoopOptions
  readonly #node: RawNode
  readonly #storage: MemoryStorage
  readonly #invariants: AppendInvariants
  readonly #commitBarrier: CommitBarrier
  readonly #applying: ApplyWork[] = []
  #state: LoopState = 'idle'
  #applyState: ApplyState = 'active'
  #hasInput = false
  /** A hard state that changes only the commit index is deferred until the next WAL write. */
  #deferredHardState: HardState | undefined
  readonly #runScheduled = (): void => {
    if (this.#isStopped) return
    invariant(this.#state === 'scheduled', 'the scheduler calls back once, and not during a run')
    this.#state = 'idle'
    this.run()
  }
  readonly #resume = (): void => {
    if (this.#applyState === 'paused') this.#applyState = 'active'
    this.poke()
  }
  readonly #sending = new FailpointQueue()
  readonly #wake = (): void => {
    if (this.#applyState === 'paused') this.#applyState = 'woken'
    this.poke()
  }
  #afterSnapshot: (() => void)[] = []
  /** The responses to deliver after the most recent write, while that write is in flight. */
  #lastResponses: RaftMessage[] | undefined
  /** The last append acknowledgement that was accepted for delivery to Raft. */
  #acknowledged: RaftMessage | undefined
  /** Index of the last applied entry. */
  appliedIndex: LogIndex
  /** Total payload of the entries applied since startup. */
  appliedBytes = 0

  constructor(options: RaftLoopOptions) {
    this.#options = options
    this.#node = options.node
    this.#storage = options.storage
    const { hardState } = options.storage.initialState()
    this.#invariants = new AppendInvariants(hardState, options.storage.lastIndex())
    this.#deferredHardState = options.unsavedHardState
    this.#commitBarrier = new CommitBarrier({
      hardState,
      isDurable: options.unsavedHardState === undefined,
      write: (write, done) => this.#write(write, [], done),
    })
    this.appliedIndex = options.snapshotIndex
  }

  get #isStopped(): boolean {
    return this.#state === 'stopped'
  }

  get #canSchedule(): boolean {
    return this.#state === 'idle' || this.#state === 'running'
  }

  get #hasEntriesToApply(): boolean {
    const isActive = this.#applyState === 'active' || this.#applyState === 'woken'
    return isActive && this.#applying.length > 0
  }

  /** Whether a proposal or a read is queued for Raft. */
  get hasInput(): boolean {
    return this.#hasInput
  }

  /** Makes the next run of the loop call `submitInput`. Does not schedule that run. */
  noteInput(): void {
    this.#hasInput = true
  }

  /** Schedules a run at the end of this event-loop iteration. Call it after any input to Raft. */
  poke(): void {
    if (this.#canSchedule) this.#options.scheduler.soon(this.#schedule())
  }

  /**
   * Call this after a peer's message was passed to Raft. Messages that a peer sent together arrive
   * in one chunk, so the loop runs as soon as that chunk is processed, unless a run is already
   * scheduled. In the common case, a heartbeat, there are only messages to send, and they are sent
   * at once.
   */
  follow(): void {
    if (!this.#canSchedule) return
    if (this.#node.hasReady('more than messages')) {
      this.#options.scheduler.next(this.#schedule())
      return
    }
    const outgoing: RaftMessage[] = []
    for (const message of this.#node.takeMessages()) {
      if (message.type === 'MsgSnap') this.#options.sendSnapshot(message)
      else outgoing.push(message)
    }
    if (outgoing.length > 0) this.#send(outgoing)
  }

  /** Processes every pending Ready and applies committed entries. */
  run(): void {
    if (!this.#beginRun()) return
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
    } catch (error) {
      if (!(error instanceof AbortedByFailure)) throw error
    } finally {
      this.#endRun()
    }
    if (isReady || this.#hasEntriesToApply) this.poke()
  }

  /** Returns the callback that the caller must pass to the scheduler. */
  #schedule(): () => void {
    this.#state = this.#state === 'idle' ? 'scheduled' : 'running-scheduled'
    return this.#runScheduled
  }

  /** Returns false if a run is in progress or the loop has stopped. */
  #beginRun(): boolean {
    if (this.#state !== 'idle' && this.#state !== 'scheduled') return false
    this.#state = this.#state === 'idle' ? 'running' : 'running-scheduled'
    return true
  }

  #endRun(): void {
    if (!this.#isStopped) this.#state = this.#state === 'running' ? 'idle' : 'scheduled'
  }

  /** A part that still has queued input afterwards calls `noteInput` again. */
  #takeInput(): void {
    this.#hasInput = false
    this.#options.submitInput()
  }

  stop(): void {
    this.#state = 'stopped'
  }

  /**
   * Writes the deferred hard state, if any. There is no callback, because a write never completes
   * if the disk fails.
   */
  writeDeferred(): void {
    // The commit index may cover a snapshot and entries that are not in the WAL yet.
    if (this.#applyState === 'installing') return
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
    const voteRequests: RaftMessage[] = []
    for (const message of ready.messages) {
      if (message.to === LOCAL_APPEND_THREAD) appends.push(message)
      else if (message.type === 'MsgVote') voteRequests.push(message)
      else if (message.to === LOCAL_APPLY_THREAD) {
        this.#applying.push({
          entries: message.entries,
          responses: message.responses ?? [],
          next: 0,
        })
      } else if (message.type === 'MsgSnap') sendSnapshot(message)
      else outgoing.push(message)
    }
    // As in etcd, a leader passes the send failpoint even when it has no peers.
    if (outgoing.length > 0 || (failpoints.areArmed && leadership.isLeader)) this.#send(outgoing)
    if (voteRequests.length > 0) this.#requestVotesAfterWrite(voteRequests, appends)
    for (const append of appends) {
      const hardState = hardStateOf(append)
      this.#invariants.check(hardState, append.entries, append.snapshot)
      if (hardState !== undefined) this.#commitBarrier.onHardState(hardState)
      this.#append(append, hardState)
    }
    for (const { context, index } of ready.readStates) onReadIndex(context, index)
    failpoint('raftBeforeAdvance')
  }

  /**
   * Sends vote requests only after this member's own vote is durable. Otherwise it could be elected
   * in a term that its WAL does not record, crash, be elected in that term again, and write a
   * different entry at the same index (Raft §5.1: one leader per term).
   */
  #requestVotesAfterWrite(voteRequests: readonly RaftMessage[], appends: RaftMessage[]): void {
    const append = appends.pop()
    invariant(append !== undefined, 'a vote request comes with a write of the term and vote')
    appends.push({ ...append, responses: [...(append.responses ?? []), ...voteRequests] })
  }

  #append(message: RaftMessage, hardState: HardState | undefined): void {
    const { entries, snapshot } = message
    const responses = this.#newResponses(message.responses ?? [])
    if (snapshot !== undefined && snapshot.metadata.index > 0) {
      if (this.#applyState === 'installing') {
        // A newer snapshot arrived during an installation; install them in order.
        mark('member/behind-snapshot')
        this.#afterSnapshot.push(() => this.#append(message, hardState))
        return
      }
      this.#applyState = 'installing'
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
    const isInOrder = responses.length === 0 || this.#applyState !== 'installing'
    if (!mustSync && mayWait && isInOrder) {
      this.#deferredHardState = hardState ?? this.#deferredHardState
      if (hardState !== undefined) this.#storage.setHardState(hardState)
      // The entries that these responses acknowledge are durable, or part of the write in flight.
      if (this.#lastResponses === undefined) this.#respond(responses)
      else for (const response of responses) this.#lastResponses.push(response)
      return
    }
    this.#write({ hardState: hardState ?? this.#deferredHardState, entries, mustSync }, responses)
  }

  /**
   * While entries are being written, Raft attaches another acknowledgement of them to each later
   * write, because an acknowledgement counts only in the term in which it was requested. Within one
   * term the first is enough, so the duplicates are dropped.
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

  #write(write: DurableWrite, responses: readonly RaftMessage[], done?: () => void): void {
    if (this.#applyState === 'installing') {
      // Entries that follow a snapshot can be appended only after the snapshot is installed.
      mark('member/behind-snapshot')
      this.#afterSnapshot.push(() => this.#write(write, responses, done))
      return
    }
    this.#deferredHardState = undefined
    const following = [...responses]
    this.#lastResponses = following
    this.#options.logWriter.write(write, () => {
      if (this.#lastResponses === following) this.#lastResponses = undefined
      if (this.#isStopped) return
      this.#onDurable(write, following)
      done?.()
      // Continue in this event-loop iteration. Does nothing if the write completed inside `run`.
      this.run()
    })
  }

  #onInstalled(snapshot: Snapshot, write: DurableWrite, responses: readonly RaftMessage[]): void {
    invariant(this.#applyState === 'installing', 'a snapshot installation completes once')
    // This also ends a pause: the backend that it may have waited for has been replaced.
    this.#applyState = 'active'
    failpoint('raftBeforeApplySnap')
    invariant(snapshot.metadata.index > this.appliedIndex, 'the applied index never decreases')
    // The data has been loaded, and may be large.
    this.#storage.applySnapshot({ ...snapshot, data: NO_BYTES })
    failpoint('raftAfterApplySnap')
    this.appliedIndex = snapshot.metadata.index
    this.#skipApplied()
    this.#onDurable(write, responses)
    const queued = this.#afterSnapshot
    this.#afterSnapshot = []
    // Block `run` until all the queued writes have been issued, to keep their order.
    const hasBegun = this.#beginRun()
    try {
      for (const next of queued) next()
    } finally {
      if (hasBegun) this.#endRun()
    }
    this.run()
  }

  /** Skips the unapplied entries that the installed snapshot covers. */
  #skipApplied(): void {
    for (const work of this.#applying) {
      while ((work.entries[work.next]?.index ?? Number.POSITIVE_INFINITY) <= this.appliedIndex)
        work.next++
    }
  }

  #onDurable(write: DurableWrite, responses: readonly RaftMessage[]): void {
    if (write.entries.length > 0) this.#storage.append(write.entries)
    if (write.hardState !== undefined) this.#storage.setHardState(write.hardState)
    this.#commitBarrier.onWritten(write)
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
    const { clock, lateHeartbeats, network, priorities, space } = this.#options
    for (let at = 0; at < messages.length; at++) {
      if (messages[at]?.type !== 'MsgHeartbeat') continue
      lateHeartbeats.observe(messages, clock.monotonicMs())
      break
    }
    network.send(
      messages.map((message) => {
        const annotated = space?.annotate(message) ?? message
        return priorities?.annotate(annotated) ?? annotated
      }),
    )
  }

  #changesTermOrVote(hardState: HardState): boolean {
    const known = this.#storage.initialState().hardState
    return hardState.term !== known.term || hardState.vote !== known.vote
  }

  /** Applies committed entries for a bounded time; returns false to yield to the event loop. */
  #applySome(): boolean {
    if (!this.#hasEntriesToApply) return true
    const { apply, backendKeepsUp, clock, network, onApplied, onEntryApplied } = this.#options
    // Applying can take a while, so flush the outgoing messages first.
    network.flush()
    const startedMs = clock.monotonicMs()
    const startIndex = this.appliedIndex
    for (;;) {
      const work = this.#applying[0]
      if (work === undefined) return true
      // Backpressure from the backend, checked between batches of at most about 1 MB.
      if (!backendKeepsUp(this.#resume)) return this.#pause()
      while (work.next < work.entries.length) {
        // Checked for every entry, because any of them may have waited for the disk.
        if (this.appliedIndex > startIndex && clock.monotonicMs() - startedMs >= ALLOWANCE_MS.apply)
          return this.#yieldToEventLoop()
        const entry = work.entries[work.next]
        invariant(entry !== undefined, 'an entry to apply exists')
        if (this.#mustWaitFor(entry)) {
          onApplied(this.appliedIndex)
          return true
        }
        invariant(
          entry.index === this.appliedIndex + 1,
          'entries are applied in order, without a gap',
        )
        if (!apply(entry)) return this.#yieldToEventLoop()
        work.next++
        onEntryApplied?.(entry)
        this.appliedIndex = entry.index
        this.appliedBytes += entry.data.length
        if (this.#isStopped) return true
        if (work.next < work.entries.length && buggify('member/apply-one'))
          return this.#yieldToEventLoop()
      }
      invariant(this.appliedIndex <= this.#node.committed, 'only committed entries are applied')
      invariant(this.appliedIndex <= this.#storage.lastIndex(), 'only durable entries are applied')
      this.#applying.shift()
      onApplied(this.appliedIndex)
      this.#respond(work.responses)
    }
  }

  /** Whether this entry, and therefore every later one, has to wait. If so, pauses applying. */
  #mustWaitFor(entry: Entry): boolean {
    if (!this.#commitBarrier.allows(entry, this.#resume)) return this.#pause()
    const isNormal = entry.type === 'EntryNormal'
    const name = isNormal ? 'beforeApplyOneEntryNormal' : 'beforeApplyOneConfChange'
    if (this.#applyState === 'woken') this.#applyState = 'active'
    else if (failpointDefers(name, this.#wake)) return this.#pause()
    return !this.#options.canApply(entry, this.#resume) && this.#pause()
  }

  #pause(): true {
    invariant(this.#applyState !== 'installing', 'no entry is applied during an installation')
    this.#applyState = 'paused'
    return true
  }

  /** Leaves the remaining entries for a later event-loop iteration. */
  #yieldToEventLoop(): false {
    mark('member/apply-cut-off')
    this.#options.onApplied(this.appliedIndex)
    return false
  }
}
