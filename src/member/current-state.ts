import type { ConfState } from '../wire/raftpb.js'
import type { ReplicatedState } from './replicated-state.js'

/**
 * The replicated state and the Raft configuration as of the last applied entry. Installing a
 * snapshot replaces both objects, so read them again after every asynchronous step.
 */
export class CurrentState {
  #state: ReplicatedState
  #confState: ConfState

  constructor(state: ReplicatedState, confState: ConfState) {
    this.#state = state
    this.#confState = confState
  }

  get state(): ReplicatedState {
    return this.#state
  }

  /** The voters and learners. */
  get confState(): ConfState {
    return this.#confState
  }

  /** A configuration change was applied. */
  setConfState(confState: ConfState): void {
    this.#confState = confState
  }

  /** A snapshot from the leader was installed. */
  replace(state: ReplicatedState, confState: ConfState): void {
    this.#state = state
    this.#confState = confState
  }
}
