/**
 * Interface to the ordered key-value engine under the backend: LevelDB in production, a sorted map
 * in the simulator. Types only; the contract is test/suites/contract/key-value-engine.contract.ts.
 *
 * Slow operations complete through a callback, which is called once and never synchronously.
 */
import type { SegmentFiles } from './segment-files.js'

/** Completion callback of an operation. The failure is undefined on success. */
export type Completion = (failure: Error | undefined) => void
/** Completion callback of an operation with a result. */
export type CompletionWith<T> = (failure: Error | undefined, result: T) => void

/** Half-open range of keys, unsigned bytewise. */
export interface EngineRange {
  /** Inclusive; empty = from the first key. */
  readonly start: Uint8Array
  /** Exclusive. */
  readonly end: Uint8Array
}

export interface EngineEntry {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** Changes that become visible and durable atomically. Unusable after `write` or `discard`. */
export interface EngineBatch {
  /** The bytes are copied before this returns. A later change of the same key in the batch wins. */
  put(key: Uint8Array, value: Uint8Array): void
  delete(key: Uint8Array): void
  /** Number of changes so far. */
  readonly count: number
  /**
   * Applies the batch atomically. With `sync`, it and all earlier batches are durable at `done`.
   * Without, a power loss may drop the newest batches, but never one in the middle. One write at a
   * time per engine. An empty batch does nothing, even with `sync`.
   */
  write(options: { readonly sync: boolean }, done: Completion): void
  discard(): void
}

/** A point-in-time view of the engine. Must be closed; several readers may use it. */
export interface EngineSnapshot {
  close(): void
}

/** Iterates over a range in key order, as of its creation. One `next` at a time. Must be closed. */
export interface EngineIterator {
  /** Up to `entriesMax` further entries; fewer only near the end, none at the end. */
  next(entriesMax: number, done: CompletionWith<readonly EngineEntry[]>): void
  /** Safe to call more than once. A `next` in flight still completes. */
  close(): void
}

/** The backend's contents as an etcd database file, generated as it is read. Must be closed. */
export interface DatabaseFile {
  /** Length of the whole file. */
  readonly bytes: number
  /** The next part; undefined at the end. One call at a time. */
  next(): Promise<Uint8Array | undefined>
  close(): void
}

export interface KeyValueEngine {
  /** The segment files in the engine's directory. They are renamed and removed with it. */
  readonly segmentFiles: SegmentFiles
  /** Bytes that the engine's files took in addition to their contents when it was opened. */
  readonly overheadBytes: number
  /** The value, or undefined if the key is absent. Synchronous; the caller owns the bytes. */
  get(key: Uint8Array): Uint8Array | undefined
  batch(): EngineBatch
  iterator(range: EngineRange, options?: { readonly snapshot?: EngineSnapshot }): EngineIterator
  /** Its first read verifies the files, as `verify` does. */
  snapshot(): EngineSnapshot
  /**
   * Checks the checksums of the engine's own files, which `get` and plain iterators do not. Fails
   * with UnreadableStore if one is wrong, and so does every write from then on.
   */
  verify(done: Completion): void
  /** Bytes that the range takes on disk, excluding the memtable. Cheap. */
  approximateSize(range: EngineRange, done: CompletionWith<number>): void
  /** Verifies the files, then rewrites the range without dead entries. Other work continues. */
  compactRange(range: EngineRange, done: Completion): void
  /**
   * Waits for operations in flight, then releases all resources. Later calls fail through their
   * callback, or throw if they have none.
   */
  close(done: Completion): void
}

/** A set of named engines, each in its own directory under one parent. */
export interface KeyValueEngines {
  /** Opens the named engine; creates it when absent. */
  open(name: string, done: CompletionWith<KeyValueEngine | undefined>): void
  /** Names present, in order. */
  list(done: CompletionWith<readonly string[]>): void
  /** Renames a closed engine durably; the target must be absent. */
  rename(from: string, to: string, done: Completion): void
  /** Removes a closed engine durably; succeeds when it is absent. */
  destroy(name: string, done: Completion): void
  /** Free space of the disk that holds the engines. */
  freeBytes(): number
}
