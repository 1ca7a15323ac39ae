import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { LogMessages } from '../observe/log-messages.js'
import type { RaftLoop } from '../raft/raft-loop.js'
import type { RunState } from '../run-state.js'
import type { SnapshotExchange } from '../snapshot/snapshot-exchange.js'

export interface BackendMaintenanceOptions
  extends Pick<MemberOptions, 'clock' | 'every' | 'observer' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly events: Pick<LogMessages, 'defragmented' | 'defragmenting'>
  readonly loop: Pick<RaftLoop, 'writeDeferred'>
  readonly exchange: Pick<SnapshotExchange, 'isReplacing'>
}

/** Flushes the backend, applies its backpressure to the Raft loop, and defragments it. */
export class BackendMaintenance {
  readonly #options: BackendMaintenanceOptions
  isDefragmenting = false

  constructor(options: BackendMaintenanceOptions) {
    this.#options = options
  }

  /** Starts the periodic flush, which runs until the member stops. */
  start(): void {
    const { every, exchange, settings } = this.#options
    every(settings.backendBatchIntervalMs, () => {
      if (this.#options.runState.isStopped) return
      if (!exchange.isReplacing && this.#options.current.state.backend.isDirty) this.#flush()
    })
  }

  /** Flushes if the applied entries have filled a batch. */
  onApplied(): void {
    if (this.#options.current.state.backend.isFlushDue) this.#flush()
  }

  /**
   * Whether the backend accepts more changes. If not, it is flushed and `resume` is called
   * afterwards. No entry is applied until then, which slows down new proposals.
   */
  keepsUp(resume: () => void): boolean {
    const { loop } = this.#options
    const { state } = this.#options.current
    if (!state.backend.isOverloaded) return true
    loop.writeDeferred()
    state.backend.flush(false, resume)
    return false
  }

  /** The WAL is written first, so that a restart never finds the backend ahead of it. */
  #flush(): void {
    this.#options.loop.writeDeferred()
    this.#options.current.state.backend.flush(false)
  }

  /** Rewrites the backend's files to reclaim free space, while the member keeps serving. */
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
