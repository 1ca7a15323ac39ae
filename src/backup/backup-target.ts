/** Returns the next chunk of a file; undefined at the end. Calls must not overlap. */
export type NextChunk = () => Promise<Uint8Array | undefined>

/** Where backups are stored: a directory, or a bucket of an object store. */
export interface BackupTarget {
  /** The location for log lines and errors. It contains no credentials. */
  readonly displayName: string
  /** Lists file names, including those that other programs wrote. */
  list(signal?: AbortSignal): Promise<readonly string[]>
  /**
   * Writes a file followed by its SHA-256, and verifies it by reading it back. The file appears
   * atomically. Returns the number of bytes written, excluding the checksum.
   */
  write(name: string, next: NextChunk, signal: AbortSignal): Promise<number>
  /** Reads the stored file, including the checksum. */
  read(name: string, signal?: AbortSignal): AsyncIterable<Uint8Array>
  /** Removes a file. A missing file is not an error. */
  remove(name: string): Promise<void>
  close(): void
}
