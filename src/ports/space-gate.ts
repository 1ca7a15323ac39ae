/** Interface through which the backend asks for disk space. `DiskSpace` implements it. */
export interface SpaceGate {
  /** Whether a write of this size has to wait for free space. May release the reserve. */
  mustWait(bytes: number): boolean
  /** Calls `done`, never synchronously, once a write of `bytes()` no longer has to wait. */
  waitFor(bytes: () => number, done: () => void): void
  /**
   * Runs a write, and repeats it while it fails because the disk is full. It must write the same
   * bytes at the same offset each time. A sync must not be repeated: its failure may drop data.
   */
  write<Failure extends Error>(
    attempt: (done: (failure: Failure | undefined) => void) => void,
    done: (failure: Failure | undefined) => void,
  ): void
  /** The size of the largest merge that could start now. */
  mergeBudgetBytes(): number
  /**
   * Throws an error with the code ENOSPC unless a merge, which has `writtenBytes` so far, can write
   * `bytes` more and leave space for client writes. May release the reserve.
   */
  claimForMerge(bytes: number, writtenBytes?: number): void
}
