/** How far a member's shutdown has progressed. */
export class RunState {
  #isDraining = false
  #isStopped = false

  /** New proposals are rejected; those in flight continue. */
  get isDraining(): boolean {
    return this.#isDraining
  }

  /** No request or peer message is accepted any more, after a shutdown or a fatal error. */
  get isStopped(): boolean {
    return this.#isStopped
  }

  setDraining(isDraining: boolean): void {
    this.#isDraining = isDraining
  }

  /** Cannot be undone. */
  stop(): void {
    this.#isStopped = true
  }
}
