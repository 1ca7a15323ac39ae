/** How far a member's shutdown has progressed. */
export class RunState {
  #isStopping = false
  #isDraining = false
  #isStopped = false

  /** A graceful shutdown has begun. */
  get isStopping(): boolean {
    return this.#isStopping
  }

  /** New proposals are rejected; those in flight continue. */
  get isDraining(): boolean {
    return this.#isDraining
  }

  /** No request or peer message is accepted any more, after a shutdown or a fatal error. */
  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Cannot be undone. */
  beginStop(): void {
    this.#isStopping = true
  }

  setDraining(isDraining: boolean): void {
    this.#isDraining = isDraining
  }

  /** Cannot be undone. */
  stop(): void {
    this.#isStopped = true
  }
}
