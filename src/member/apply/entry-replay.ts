import { type ClusterId, NO_MEMBER } from '../../base/ids.js'
import type { Clock, Scheduler } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import type { Passwords } from '../../ports/passwords.js'
import type { ConfState, Entry } from '../../wire/raftpb.js'
import { CurrentState } from '../current-state.js'
import { PendingProposals } from '../raft/pending-proposals.js'
import type { ReplicatedState } from '../replicated-state.js'
import { AuthEvents } from './auth-events.js'
import { EntryApplier } from './entry-applier.js'
import { PlaintextPasswords } from './plaintext-passwords.js'

interface EntryReplayOptions {
  readonly state: ReplicatedState
  /** The Raft configuration that belongs to `state`. Changes to it are ignored. */
  readonly confState: ConfState
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly passwords: Passwords
  /** Receives only warnings and errors: replayed events were logged when they first happened. */
  readonly log: Log
}

/** Placeholder: the replayed state is only inspected, or goes into a new cluster. */
const NO_CLUSTER = 0n as ClusterId

/**
 * Applies Raft log entries to a state as a member would, but offline: without Raft, peers or
 * clients.
 */
export class EntryReplay {
  readonly #state: ReplicatedState
  readonly #applier: EntryApplier
  #problem: string | undefined

  constructor({ state, confState, clock, scheduler, passwords, log }: EntryReplayOptions) {
    this.#state = state
    const nothing = (): void => undefined
    const quiet: Log = {
      isDebugEnabled: false,
      debug: nothing,
      info: nothing,
      warn: (message, fields) => log.warn(message, fields),
      error: (message, fields) => log.error(message, fields),
    }
    this.#applier = new EntryApplier({
      id: NO_MEMBER,
      clusterId: NO_CLUSTER,
      clock,
      log: quiet,
      removedAtStart: new Set(),
      tracer: undefined,
      current: new CurrentState(state, confState),
      proposals: new PendingProposals(),
      plainPasswords: new PlaintextPasswords({ passwords, scheduler, log: quiet }),
      authEvents: new AuthEvents(quiet, undefined),
      node: { applyConfChange: () => confState },
      network: { addPeer: nothing, updatePeer: nothing, removePeer: nothing },
      times: { applied: nothing, appliedV2: nothing },
      inbox: { removedFromCluster: nothing },
      reactions: {
        onNewTerm: nothing,
        onV3Applied: nothing,
        onV3Slice: nothing,
        onVersionLowered: nothing,
        onFatal: (message) => {
          this.#problem = message
        },
      },
    })
  }

  /**
   * Applies the next entry, and resolves when another can be applied. Rejects if the entry is
   * unsupported or the backend cannot be written.
   */
  async apply(entry: Entry): Promise<void> {
    await new Promise<void>((resolve) => {
      if (this.#applier.isReady(entry, resolve)) resolve()
    })
    let isApplied = false
    while (!isApplied) isApplied = this.#applier.apply(entry)
    if (this.#problem !== undefined) throw new Error(this.#problem)
    const { backend } = this.#state
    if (!backend.isFlushDue) return
    const failure = await new Promise<Error | undefined>((resolve) => backend.flush(false, resolve))
    if (failure !== undefined) throw failure
  }
}
