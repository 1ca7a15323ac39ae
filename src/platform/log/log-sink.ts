export interface LogSink {
  /** Whether this is the process's standard error. */
  readonly isStderr: boolean
  /** Why bytes that were accepted cannot be written, if that is known. */
  readonly failure?: string | undefined
  /**
   * Writes without blocking and returns the number of bytes accepted, 0 if the output is full.
   * Throws system errors, including `EAGAIN`, which also means full.
   */
  write(bytes: Uint8Array): number
  /** Calls `done` once the kernel has the bytes accepted so far, unless `write` ensures that. */
  whenWritten?(done: () => void): void
  /** Waits briefly until the accepted bytes are written, if `write` does not do that. */
  flush?(): void
  /** Releases the file and the thread, if there are any. */
  close?(): void
}
