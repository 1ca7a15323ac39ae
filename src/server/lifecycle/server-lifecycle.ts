import { InvariantViolation, invariant } from '../../base/invariant.js'
import { StartupAbort } from './startup-abort.js'

/**
 * The state of a server. A *run* is one member with its ports and files, from its start to its
 * close. A server has one run at a time, and replaces it to repair the member.
 *
 * | state        | start completes | damage found | other failure | `stop()`   | run is closed |
 * |--------------|-----------------|--------------|---------------|------------|---------------|
 * | `starting`   | `serving`       | `restarting` | `stopping`    | `stopping` |               |
 * | `repairing`  | `serving`       | `restarting` | `stopping`    | `stopping` |               |
 * | `serving`    |                 | `restarting` | `stopping`    | `stopping` |               |
 * | `restarting` |                 | ignored      | ignored       | `stopping` | `repairing`   |
 * | `stopping`   |                 | ignored      | ignored       | waits      | `stopped`     |
 *
 * A failure while `restarting` can be ignored, because the next run inspects the files again.
 */
export type ServerState<Damage> =
  /** The first run opens its data and waits for its cluster. */
  | { readonly kind: 'starting' }
  /** The same for a run that first repairs damage, which it or its predecessor found. */
  | { readonly kind: 'repairing' }
  | { readonly kind: 'serving' }
  /** The run has found `damage` and is being closed. */
  | { readonly kind: 'restarting'; readonly damage: Damage }
  /** The last run is being closed. `after` is the previous state. */
  | { readonly kind: 'stopping'; readonly after: ActiveState }
  | { readonly kind: 'stopped' }

type ActiveState = 'starting' | 'repairing' | 'serving' | 'restarting'

export interface ServerRun {
  /** Resolves once the member serves clients. Rejects soon after the run is aborted. */
  start(): Promise<void>
  /**
   * Closes what `start` has opened, once `start` has settled. A run that has found damage cannot
   * drain its requests. Never rejects.
   */
  close(isDamaged: boolean): Promise<void>
}

export interface LifecyclePorts<Run, Damage> {
  /** Opens nothing yet. `abort` fires when the run must end. */
  createRun(abort: StartupAbort, damage: Damage | undefined): Run
  /** The damage that an error of `start` reports, if another run may repair it. */
  repairableDamageIn(error: unknown): Damage | undefined
  /** A run after the first `serving` did not start. Called in the state `stopping`. */
  onRepairFailed(error: unknown): void
  /** Called once. */
  onStopping(): void
  /** Closes what outlives the runs. Never rejects. */
  close(): Promise<void>
}

/** Starts, replaces and closes the runs of a server. See `ServerState`. */
export class ServerLifecycle<Run extends ServerRun, Damage> {
  readonly #ports: LifecyclePorts<Run, Damage>
  #state: ServerState<Damage> = { kind: 'starting' }
  #abort = new StartupAbort()
  #run: Run
  #stopped: Promise<void> | undefined

  constructor(ports: LifecyclePorts<Run, Damage>) {
    this.#ports = ports
    this.#run = ports.createRun(this.#abort, undefined)
  }

  get state(): ServerState<Damage>['kind'] {
    return this.#state.kind
  }

  /** Whether the run may be given requests: it is serving, or draining before it stops. */
  get acceptsCalls(): boolean {
    const state = this.#state
    return state.kind === 'serving' || (state.kind === 'stopping' && state.after === 'serving')
  }

  /** The current run, or the last one. */
  get run(): Run {
    return this.#run
  }

  /** Resolves at the first `serving`, or rejects at `stopped` if that comes first. */
  start(): Promise<void> {
    invariant(this.#stopped === undefined, 'a server starts once')
    return new Promise((resolve, reject) => {
      this.#stopped = this.#runUntilStopped(resolve, reject)
    })
  }

  /** Resolves at `stopped`. */
  stop(): Promise<void> {
    invariant(this.#stopped !== undefined, 'a server stops only after it has started')
    this.#beginStopping(new Error('the server is shutting down'))
    return this.#stopped
  }

  /**
   * The member of `run` cannot continue. With `damage` another run repairs it; otherwise the server
   * calls `onFatal` and stops. Does nothing if that run is already ending.
   */
  fail(run: Run, error: Error, damage: Damage | undefined, onFatal: () => void): void {
    if (run !== this.#run || this.#abort.isAborted) return
    if (damage === undefined) this.#beginStopping(error, onFatal)
    else {
      this.#state = { kind: 'restarting', damage }
      this.#abort.abort(error)
    }
  }

  /** The first run has found damage that it repairs itself, so `starting` becomes `repairing`. */
  onSelfRepair(): void {
    if (this.#state.kind === 'starting') this.#state = { kind: 'repairing' }
  }

  #beginStopping(reason: Error, onFatal?: () => void): void {
    const { kind } = this.#state
    if (kind === 'stopping' || kind === 'stopped') return
    // The state changes first, because `onFatal` may call `stop`.
    this.#state = { kind: 'stopping', after: kind }
    this.#abort.abort(reason)
    onFatal?.()
    this.#ports.onStopping()
  }

  async #runUntilStopped(onServing: () => void, onFailed: (error: unknown) => void): Promise<void> {
    let hasServed = false
    let failure: unknown
    do {
      // Drop the last error, because its stack trace retains the member that is being replaced.
      failure = undefined
      try {
        await this.#run.start()
        this.#abort.throwIfAborted()
        this.#state = { kind: 'serving' }
        hasServed = true
        onServing()
        await this.#abort.aborted
      } catch (error) {
        failure = error
        this.#onRunEnded(error, hasServed)
      }
      const state = this.#state
      await this.#run.close(state.kind !== 'stopping' || state.after === 'restarting')
    } while (this.#beginRepair())
    await this.#ports.close()
    this.#state = { kind: 'stopped' }
    if (!hasServed) onFailed(failure)
  }

  #onRunEnded(error: unknown, hasServed: boolean): void {
    if (error instanceof InvariantViolation) {
      if (hasServed) throw error
      this.#beginStopping(error)
    }
    // After an abort this does nothing: the state has already changed.
    const reason = new Error('the server failed to start', { cause: error })
    this.fail(this.#run, reason, this.#ports.repairableDamageIn(error), () => {
      // Otherwise `start` rejects with the error.
      if (hasServed) this.#ports.onRepairFailed(error)
    })
  }

  #beginRepair(): boolean {
    const state = this.#state
    if (state.kind !== 'restarting') return false
    this.#abort = new StartupAbort()
    this.#run = this.#ports.createRun(this.#abort, state.damage)
    this.#state = { kind: 'repairing' }
    return true
  }
}
