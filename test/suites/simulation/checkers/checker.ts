import type { Applied, StateMachine } from '../../../../src/core/apply/state-machine.js'
import type { RawNode, Ready } from '../../../../src/core/raft/raw-node.js'
import type { Member } from '../../../../src/member/member.js'
import type { V3Request } from '../../../../src/wire/raft-envelope.js'
import type { ConfState, Entry, Message } from '../../../../src/wire/raftpb.js'
import type { Operation } from '../history.js'
import type { NodeAdapter, SimulatedNode } from '../node.js'

/**
 * An entry that some member is about to apply for the first time. From then on it must never
 * change.
 */
export interface Commit {
  readonly entry: Entry
  /** Checksum of its data. */
  readonly crc: number
  /** When the first member was given it to apply. */
  readonly atUs: number
  /** That member's term at that moment. The entry was committed in this term or earlier. */
  readonly term: number
}

/**
 * Checks one property. It receives every event, changes nothing, and reports violations with
 * `world.fail`. All hooks are synchronous, so they see the state in which the event happened.
 */
export interface Checker {
  /** The core produced a Ready. */
  onReady?(place: SimulatedNode, ready: Ready, core: RawNode): void
  /** The core switched to another configuration. */
  onConfiguration?(place: SimulatedNode, state: ConfState): void
  /** The core received a read index request. */
  onReadIndex?(place: SimulatedNode, context: Uint8Array): void
  /** A process has read its disk and is about to run. */
  onMember?(place: SimulatedNode, member: Member): void
  /** A message leaves a process, whether or not it arrives. */
  onSent?(from: SimulatedNode, message: Message): void
  /** A leader's core takes entries that were read from the WAL, in order to send them. */
  onReadFromWal?(leader: SimulatedNode, entries: readonly Entry[]): void
  /** A leader begins to send a snapshot. */
  onSnapshotSent?(from: SimulatedNode, message: Message): void
  /** A chunk of a snapshot's body is sent, in order. All chunks have the same message. */
  onSnapshotChunk?(from: SimulatedNode, message: Message, chunk: Uint8Array): void
  /** Called once for each index, in order. */
  onCommitted?(commit: Commit, by: SimulatedNode): void
  /** A member applied a request to its store for the first time. */
  onApplied?(place: SimulatedNode, request: V3Request, applied: Applied): void
  /** A client sends a request, or receives its response. */
  onCalled?(operation: Operation): void
  onAnswered?(operation: Operation): void
  /** An event occurred on a running process. */
  afterEvent?(place: SimulatedNode): void
}

type Hook = keyof Checker

/** Passes every event to all checkers. */
export class Observer {
  readonly #checkers: readonly Checker[]
  /** The state machines that are being observed. */
  readonly #machines = new WeakSet<StateMachine>()
  /** The latest state machine of each node, by its place. */
  readonly #last: (StateMachine | undefined)[] = []
  readonly #told: { readonly [Name in Hook]: readonly (Checker & Required<Pick<Checker, Name>>)[] }

  constructor(checkers: readonly Checker[]) {
    this.#checkers = checkers
    this.#told = {
      onReady: this.#who('onReady'),
      onConfiguration: this.#who('onConfiguration'),
      onReadIndex: this.#who('onReadIndex'),
      onMember: this.#who('onMember'),
      onSent: this.#who('onSent'),
      onReadFromWal: this.#who('onReadFromWal'),
      onSnapshotSent: this.#who('onSnapshotSent'),
      onSnapshotChunk: this.#who('onSnapshotChunk'),
      onCommitted: this.#who('onCommitted'),
      onApplied: this.#who('onApplied'),
      onCalled: this.#who('onCalled'),
      onAnswered: this.#who('onAnswered'),
      afterEvent: this.#who('afterEvent'),
    }
  }

  /** Wraps the core directly, and sees its output before any injected bug changes it. */
  readonly inner: NodeAdapter = {
    node: (place, core) => {
      const ready = core.ready.bind(core)
      core.ready = () => {
        const result = ready()
        this.#listen(place)
        for (const checker of this.#told.onReady) checker.onReady(place, result, core)
        return result
      }
      const applyConfChange = core.applyConfChange.bind(core)
      core.applyConfChange = (change) => {
        const state = applyConfChange(change)
        for (const checker of this.#told.onConfiguration) checker.onConfiguration(place, state)
        return state
      }
      const readIndex = core.readIndex.bind(core)
      core.readIndex = (context) => {
        for (const checker of this.#told.onReadIndex) checker.onReadIndex(place, context)
        readIndex(context)
      }
      const useCompactedLog = core.useCompactedLog.bind(core)
      core.useCompactedLog = (log) => {
        const entriesAfter = log.entriesAfter.bind(log)
        log.entriesAfter = (...request) => {
          const entries = entriesAfter(...request)
          for (const checker of this.#told.onReadFromWal) checker.onReadFromWal(place, entries)
          return entries
        }
        useCompactedLog(log)
      }
      return core
    },
  }

  /** Wraps the finished member, including all injected bugs. */
  readonly outer: NodeAdapter = {
    member: (place, member) => {
      for (const checker of this.#told.onMember) checker.onMember(place, member)
      this.#listenTo(place, member)
    },
  }

  onSent(from: SimulatedNode, message: Message): void {
    for (const checker of this.#told.onSent) checker.onSent(from, message)
  }

  onSnapshotSent(from: SimulatedNode, message: Message): void {
    for (const checker of this.#told.onSnapshotSent) checker.onSnapshotSent(from, message)
  }

  onSnapshotChunk(from: SimulatedNode, message: Message, chunk: Uint8Array): void {
    for (const checker of this.#told.onSnapshotChunk) checker.onSnapshotChunk(from, message, chunk)
  }

  onCommitted(commit: Commit, by: SimulatedNode): void {
    for (const checker of this.#told.onCommitted) checker.onCommitted(commit, by)
  }

  onCalled(operation: Operation): void {
    for (const checker of this.#told.onCalled) checker.onCalled(operation)
  }

  onAnswered(operation: Operation): void {
    for (const checker of this.#told.onAnswered) checker.onAnswered(operation)
  }

  afterEvent(place: SimulatedNode): void {
    this.#listen(place)
    for (const checker of this.#told.afterEvent) checker.afterEvent(place)
  }

  #who<Name extends Hook>(name: Name): readonly (Checker & Required<Pick<Checker, Name>>)[] {
    return this.#checkers.filter(
      (checker): checker is Checker & Required<Pick<Checker, Name>> => checker[name] !== undefined,
    )
  }

  /** A snapshot from another member replaces the state machine. */
  #listen(place: SimulatedNode): void {
    const { member } = place
    if (member !== undefined) this.#listenTo(place, member)
  }

  #listenTo(place: SimulatedNode, member: Member): void {
    const { machine } = member.state
    if (this.#last[place.place] === machine) return
    this.#last[place.place] = machine
    if (this.#machines.has(machine)) return
    this.#machines.add(machine)
    const apply = machine.apply.bind(machine)
    machine.apply = (request, nowMs, isAwaited) => {
      // Simulated responses are small. Every second one is deferred as if it were large.
      const applied = apply(request, nowMs, isAwaited && request.id % 2n === 0n)
      if (applied === undefined) return undefined
      for (const checker of this.#told.onApplied) checker.onApplied(place, request, applied)
      return applied
    }
  }
}
