/** Returns the next chunk of a file; undefined at the end. Calls must not overlap. */
export type NextChunk = () => Promise<Uint8Array | undefined>

/** Selects the names that a listing returns. It is called once for each file. */
export type NameFilter = (name: string) => boolean

/** A listing may lack files. Nothing may be deleted or called the newest backup because of it. */
export class IncompleteListingError extends Error {}

/** Where backups are stored: a directory, or a bucket of an object store. */
export interface BackupTarget {
  /** The location for log lines and errors. It contains no credentials. */
  readonly displayName: string
  /**
   * Lists file names, also those of other programs. Yields to the event loop while it filters.
   * Throws IncompleteListingError, unless `onIncomplete` accepts such a listing.
   */
  list(
    signal?: AbortSignal,
    isWanted?: NameFilter,
    onIncomplete?: () => void,
  ): Promise<readonly string[]>
  /** The size of each listed file, bytes. */
  sizes(onIncomplete?: () => void): Promise<ReadonlyMap<string, number>>
  /** Writes a file atomically, verifies it by reading it back, and returns its size in bytes. */
  write(name: string, blocks: AsyncIterable<Buffer>, signal: AbortSignal): Promise<number>
  /** Reads the file as it is stored. */
  read(name: string, signal?: AbortSignal): AsyncIterable<Uint8Array>
  /** The last `bytes` of the stored file, or all of a shorter file. */
  tail(name: string, bytes: number, signal: AbortSignal): Promise<Buffer>
  /** The space left for backups, bytes. Undefined unless deletions are known to add to it. */
  freeBytes(): Promise<number | undefined>
  /** The space that deleting these files is known to return, bytes. */
  bytesFreedBy(names: readonly string[]): Promise<number>
  /** Removes a file. A missing file is not an error. */
  remove(name: string): Promise<void>
  close(): void
}
