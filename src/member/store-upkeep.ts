import type { CurrentState } from './current-state.js'
import type { MemberEvents } from './member-events.js'
import type { MemberOptions } from './member-options.js'
import type { RaftLoop } from './raft-loop.js'
import type { RunState } from './run-state.js'
import type { SnapshotExchange } from './snapshot-exchange.js'

export interface StoreUpkeepOptions
  extends Pick<MemberOptions, 'clock' | 'every' | 'observer' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly events: Pick<MemberEvents, 'defragmented' | 'defragmenting'>
  readonly loop: Pick<RaftLoop, 'writeDeferred'>
  readonly exchange: Pick<SnapshotExchange, 'isReplacing'>
}

/** Brings the store's changes to its files in time, and rewrites these when asked to. */
export class StoreUpkeep {
  readonly #options: StoreUpkeepOptions
  isDefragmenting = false

  constructor(options: StoreUpkeepOptions) {
    this.#options = options
  }

  /** Flushes at each interval from here on, until the member stops. */
  start(): void {
    const { every, exchange, settings } = this.#options
    every(settings.backendBatchIntervalMs, () => {
      if (this.#options.runState.isStopped) return
      if (!exchange.isReplacing && this.#options.current.state.backend.isDirty) this.#flush()
    })
  }

  /** Entries were applied: their changes may be enough for a flush. */
  onApplied(): void {
    if (this.#options.current.state.backend.isFlushDue) this.#flush()
  }

  /**
   * Whether the store takes more. If not, `resume` is called once it has written what it has:
   * nothing is applied until then, so that what is proposed meanwhile waits.
   */
  keepsUp(resume: () => void): boolean {
    const { loop } = this.#options
    const { state } = this.#options.current
    if (!state.backend.isOverloaded) return true
    loop.writeDeferred()
    state.backend.flush(false, resume)
    return false
  }

  /** The log goes first: a restart then never finds the store ahead of it. */
  #flush(): void {
    this.#options.loop.writeDeferred()
    this.#options.current.state.backend.flush(false)
  }

  /** Rewrites the store's files without what is dead, while everything goes on. */
  defragment(done: (failure: Error | undefined) => void): void {
    const { clock, events, observer } = this.#options
    const { state } = this.#options.current
    const { sizeBytes, inUseBytes } = state.backend
    const before = { sizeBytes, inUseBytes }
    const startedMs = clock.monotonicMs()
    events.defragmenting(before)
    this.isDefragmenting = true
    state.backend.defragment((failure) => {
      this.isDefragmenting = false
      const tookMs = clock.monotonicMs() - startedMs
      if (failure === undefined) {
        events.defragmented(before, this.#options.current.state.backend, tookMs)
        observer?.worked('defragmentation', tookMs)
      }
      done(failure)
    })
  }
}
