/**
 * Interface to the numbered segment files of one backend: a directory in production, files on a
 * simulated disk in tests. Types only; the contract is in test/suites/contract.
 *
 * Callbacks are called once and never synchronously. Nothing is durable before `sync`. Once the
 * backend's engine is closed, every operation fails, except that `remove` does nothing.
 */

type Done = (failure: Error | undefined) => void
type ReadDone = (failure: Error | undefined, bytes: Uint8Array) => void

/** A range of bytes in a segment file. */
export interface FileSpan {
  readonly id: number
  readonly offset: number
  readonly length: number
  /** Makes `read` bypass the page cache if it can. At most one such read may be in flight. */
  readonly isUncached?: boolean | undefined
}

/**
 * Reads return fewer bytes than requested only if a file ends early, and fail with
 * UnreadableSegment at an unreadable sector. The caller owns the bytes.
 */
export interface SegmentFiles {
  /** The size at which a segment is sealed. */
  readonly segmentBytes: number
  /** The path of a file, for messages. */
  pathOf(id: number): string
  /** The length of each file, by id. */
  list(): ReadonlyMap<number, number>
  /** Creates an empty file, off the main thread. */
  create(id: number, done: Done): void
  /** Cuts off the end of a file. Throws if it cannot. */
  truncate(id: number, bytes: number): void
  /** Reads on the calling thread. Throws if it cannot. */
  readSync(span: FileSpan): Uint8Array
  /**
   * Reads a span into `into` at offset `at`, on the calling thread. Returns false if the read fails
   * or is short, or if this event-loop iteration has already waited for the disk.
   */
  tryRead(span: FileSpan, into: Uint8Array, at: number): boolean
  /** Whether reads have blocked this event-loop iteration for too long. Absent = never. */
  readonly isReadBudgetSpent?: boolean
  /** Reads off the main thread; into `buffer`, if there is one and it is large enough. */
  read(span: FileSpan, done: ReadDone, buffer?: Uint8Array): void
  /** Reads many spans into one array, in order, without blocking the event loop for long. */
  readMany(spans: readonly FileSpan[], done: ReadDone): void
  /** Writes the chunks one after the other. They must not change until `done`. */
  write(id: number, chunks: readonly Uint8Array[], offset: number, done: Done): void
  /** Makes the contents and the name of a file durable. */
  sync(id: number, done: Done): void
  /** Removes a file in the background. It may be present again at the next start. */
  remove(id: number): void
}
