import {
  constants,
  fdatasync,
  ftruncateSync,
  openSync,
  read,
  readdirSync,
  readSync,
  statSync,
  writev,
} from 'node:fs'
import { mkdir, open, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { SlabAllocator } from '../../base/bytes/slab.js'
import { failureText } from '../../base/failure-text.js'
import { failpoint } from '../../base/fault-injection/failpoints.js'
import { noSpaceError } from '../../base/no-space.js'
import type { FileSpan, SegmentFiles } from '../../ports/segment-files.js'
import { CorruptSegment, UnreadableSegment } from '../../store/segments/corrupt-segment.js'
import { DescriptorCache } from './descriptor-cache.js'
import { DirectReader } from './direct-reader.js'
import { ReadBudget } from './read-budget.js'
import { statPath } from './stat-path.js'
import { syncDirectory } from './sync-directory.js'

type Done = (failure: Error | undefined) => void
type ReadDone = (failure: Error | undefined, bytes: Uint8Array) => void

/** The directory of the segments, within that of their engine. */
const SEGMENTS_DIRECTORY = 'segments'
const SEGMENT_BYTES = 64 * 1024 * 1024
const NAME = /^(\d{8,10})\.seg$/
/**
 * `readMany` yields to the event loop after this long, which matters if the files are not cached.
 */
const READ_QUANTUM_MS = 1
/** Threads for `readMany` once the read budget is spent. The WAL needs the same thread pool. */
const POOL_READS_MAX = 2
const SMALL_READ_BYTES = 4096
const smallReads = new SlabAllocator()
const NOTHING = new Uint8Array(0)

/** The name of a segment's file. */
const segmentName = (id: number): string => `${String(id).padStart(8, '0')}.seg`

export interface SegmentDirectoryOptions {
  /** Default: 64 MiB, or ETCD_TEST_SEGMENT_BYTES. */
  readonly segmentBytes?: number | undefined
  /** `sync` does nothing (--unsafe-no-fsync). */
  readonly unsafeNoFsync?: boolean | undefined
  /** Opens the files for reading only, which also works on a read-only file system. */
  readonly isReadOnly?: boolean | undefined
}

/** The segment files of one backend, in a directory that is created with the first of them. */
export class SegmentDirectory implements SegmentFiles {
  readonly segmentBytes: number
  /** Delays the removal of files, if set. */
  retention: { removeSegment(bytes: number, remove: () => void): void } | undefined
  readonly #directory: string
  readonly #isSyncDisabled: boolean
  readonly #descriptors: DescriptorCache
  /** Files with unsynced writes. They stay open, so that `sync` sees a failed writeback. */
  readonly #dirty = new Set<number>()
  /** Files whose names are not durable yet. */
  readonly #unnamed = new Set<number>()
  /** Files are removed one at a time, because freeing their blocks delays WAL writes. */
  #removals: Promise<void> = Promise.resolve()
  readonly #direct = new DirectReader()
  readonly #readBudget = new ReadBudget()
  /** At most one per `readMany` in progress. */
  readonly #queuedReads: (() => void)[] = []
  #poolReadCount = 0
  #inFlightCount = 0
  #onIdle: (() => void) | undefined
  #closed: Promise<void> | undefined

  constructor(engineDirectory: string, options: SegmentDirectoryOptions = {}) {
    this.#directory = join(engineDirectory, SEGMENTS_DIRECTORY)
    this.segmentBytes =
      options.segmentBytes ?? (Number(process.env.ETCD_TEST_SEGMENT_BYTES) || SEGMENT_BYTES)
    this.#isSyncDisabled = options.unsafeNoFsync === true
    const flags = options.isReadOnly === true ? constants.O_RDONLY : constants.O_RDWR
    this.#descriptors = new DescriptorCache((id) => openSync(this.pathOf(id), flags))
  }

  pathOf(id: number): string {
    return join(this.#directory, segmentName(id))
  }

  list(): ReadonlyMap<number, number> {
    const sizes = new Map<number, number>()
    if (statPath(this.#directory) === undefined) return sizes
    for (const name of readdirSync(this.#directory)) {
      const digits = NAME.exec(name)?.[1]
      if (digits !== undefined)
        sizes.set(Number(digits), statSync(join(this.#directory, name)).size)
    }
    return sizes
  }

  create(id: number, done: Done): void {
    const end: Done = (error) => {
      this.#endOperation()
      done(error && this.#failure('create', id, error))
    }
    this.#inFlightCount++
    // Call back outside the promise's job, where an exception of the caller would become a
    // rejection.
    this.#create(id).then(
      () => setImmediate(end, undefined),
      (error: Error) => setImmediate(end, error),
    )
  }

  async #create(id: number): Promise<void> {
    this.#assertOpen()
    await mkdir(this.#directory, { recursive: true, mode: 0o700 })
    await (await open(this.pathOf(id), 'w', 0o600)).close()
    this.#unnamed.add(id)
  }

  truncate(id: number, bytes: number): void {
    this.#attempt('truncate', id, () => ftruncateSync(this.#descriptors.get(id), bytes))
  }

  get isReadBudgetSpent(): boolean {
    return this.#readBudget.isSpent
  }

  readSync(span: FileSpan): Uint8Array {
    const bytes =
      span.length <= SMALL_READ_BYTES ? smallReads.allocate(span.length) : unzeroed(span.length)
    const length = this.#readInto(span, bytes, 0)
    return length === span.length ? bytes : bytes.subarray(0, length)
  }

  tryRead(span: FileSpan, into: Uint8Array, at: number): boolean {
    if (this.#readBudget.waitedMs >= READ_QUANTUM_MS) return false
    try {
      return this.#readInto(span, into, at) === span.length
    } catch {
      // The caller repeats the read with a method that reports the error.
      return false
    }
  }

  #readInto({ id, offset, length }: FileSpan, target: Uint8Array, start: number): number {
    try {
      this.#assertOpen()
      const startedMs = performance.now()
      const descriptor = this.#descriptors.get(id)
      let at = 0
      for (let count = -1; count !== 0 && at < length; at += count) {
        count = readSync(descriptor, target, start + at, length - at, offset + at)
      }
      this.#readBudget.onRead(at, performance.now() - startedMs)
      return at
    } catch (error) {
      throw this.#readFailure(id, offset, error)
    }
  }

  read({ id, offset, length, isUncached }: FileSpan, done: ReadDone, buffer?: Uint8Array): void {
    const bytes = buffer !== undefined && buffer.length >= length ? buffer : unzeroed(length)
    let at = 0
    const readRest = (descriptor: number, end: Done): void =>
      read(descriptor, bytes, at, length - at, offset + at, (error, count) => {
        at += error === null ? count : 0
        if (error !== null || count === 0 || at === length) end(error ?? undefined)
        else readRest(descriptor, end)
      })
    const readDevice = (descriptor: number, end: Done): void => {
      this.#direct.read(this.pathOf(id), offset, bytes.subarray(0, length)).then(
        (count) => {
          at = count ?? 0
          // Call back outside the promise's job, where an exception of the caller would become a
          // rejection.
          setImmediate(() => (count === undefined ? readRest(descriptor, end) : end(undefined)))
        },
        (error: Error) => setImmediate(end, error),
      )
    }
    this.#run('read', id, isUncached === true ? readDevice : readRest, (failure) =>
      done(failure && this.#readFailure(id, offset, failure.cause), bytes.subarray(0, at)),
    )
  }

  readMany(spans: readonly FileSpan[], done: ReadDone): void {
    const bytes = unzeroed(spans.reduce((sum, { length }) => sum + length, 0))
    let [next, filled] = [0, 0]
    /** Returns whether all spans were read, or a file ended early. */
    const readSome = (): boolean => {
      const deadlineMs = performance.now() + READ_QUANTUM_MS
      for (let span = spans[next]; span !== undefined; span = spans[++next]) {
        if (performance.now() > deadlineMs || this.isReadBudgetSpent) return false
        const count = this.#readInto(span, bytes, filled)
        filled += count
        if (count < span.length) break
      }
      return true
    }
    const readInPool = (span: FileSpan): void =>
      this.#readQueued(span, bytes.subarray(filled), (failure, { length }) => {
        filled += length
        const following = length < span.length ? undefined : spans[++next]
        if (failure !== undefined) done(failure, NOTHING)
        else if (following === undefined) done(undefined, bytes.subarray(0, filled))
        else readInPool(following)
      })
    const step = (): void => {
      const span = spans[next]
      if (span !== undefined && this.isReadBudgetSpent) {
        readInPool(span)
        return
      }
      try {
        setImmediate(readSome() ? () => done(undefined, bytes.subarray(0, filled)) : step)
      } catch (failure) {
        setImmediate(() => done(failure as Error, NOTHING))
      }
    }
    step()
  }

  /** Like `read`, with at most POOL_READS_MAX in flight. */
  #readQueued(span: FileSpan, buffer: Uint8Array, done: ReadDone): void {
    const onRead: ReadDone = (failure, bytes) => {
      this.#poolReadCount--
      this.#queuedReads.shift()?.()
      done(failure, bytes)
    }
    const start = (): void => {
      this.#poolReadCount++
      this.read(span, onRead, buffer)
    }
    if (this.#poolReadCount < POOL_READS_MAX) start()
    else this.#queuedReads.push(start)
  }

  write(id: number, chunks: readonly Uint8Array[], offset: number, done: Done): void {
    const writeAll = (descriptor: number, end: Done): void => {
      if (failpoint('diskNoSpace')) throw noSpaceError('ENOSPC: no space left on device')
      if (!this.#dirty.has(id)) this.#descriptors.acquire(id)
      this.#dirty.add(id)
      writeChunks(descriptor, chunks, offset, end)
    }
    this.#run('write', id, writeAll, done)
  }

  sync(id: number, done: Done): void {
    const sync = (descriptor: number, end: Done): void => {
      const onSynced = (error: Error | null): void => {
        if (this.#dirty.delete(id)) this.#descriptors.release(id)
        if (error !== null || !this.#unnamed.delete(id) || this.#isSyncDisabled) {
          end(error ?? undefined)
        } else this.#syncNames().then(() => end(undefined), end)
      }
      if (this.#isSyncDisabled) setImmediate(onSynced, null)
      else fdatasync(descriptor, onSynced)
    }
    this.#run('sync', id, sync, done)
  }

  /** The parent too, because the directory itself may be new. */
  async #syncNames(): Promise<void> {
    await syncDirectory(this.#directory)
    await syncDirectory(dirname(this.#directory))
  }

  remove(id: number): void {
    // After a close, the directory's name may belong to another backend.
    if (this.#closed !== undefined) return
    if (this.#dirty.delete(id)) this.#descriptors.release(id)
    this.#unnamed.delete(id)
    // Closed first, so that the thread pool frees the blocks, which can take many milliseconds.
    this.#descriptors.evict(id)
    if (this.retention === undefined) this.#unlink(id)
    else this.retention.removeSegment(statPath(this.pathOf(id))?.size ?? 0, () => this.#unlink(id))
  }

  #unlink(id: number): void {
    if (this.#closed !== undefined) return
    this.#inFlightCount++
    // A file that cannot be removed is found again at the next start.
    const end = (): void => this.#endOperation()
    this.#removals = this.#removals.then(() => rm(this.pathOf(id), { force: true })).then(end, end)
  }

  /** Waits for the operations in flight, and closes the files. */
  close(): Promise<void> {
    this.#closed ??= new Promise<void>((resolve) => {
      this.#onIdle = resolve
      if (this.#inFlightCount === 0) resolve()
    }).then(() => this.#descriptors.close())
    return this.#closed
  }

  /** Runs an asynchronous operation on a file, which stays open until the operation ends. */
  #run(
    operation: string,
    id: number,
    start: (descriptor: number, end: Done) => void,
    done: Done,
  ): void {
    let isAcquired = false
    const end: Done = (error) => {
      if (isAcquired) this.#descriptors.release(id)
      this.#endOperation()
      done(error && this.#failure(operation, id, error))
    }
    this.#inFlightCount++
    try {
      this.#assertOpen()
      const descriptor = this.#descriptors.acquire(id)
      isAcquired = true
      start(descriptor, end)
    } catch (error) {
      setImmediate(end, error as Error)
    }
  }

  #endOperation(): void {
    if (--this.#inFlightCount === 0) this.#onIdle?.()
  }

  #attempt(operation: string, id: number, work: () => void): void {
    try {
      this.#assertOpen()
      work()
    } catch (error) {
      throw this.#failure(operation, id, error)
    }
  }

  #assertOpen(): void {
    if (this.#closed !== undefined) throw new Error('the backend is closed')
  }

  #readFailure(id: number, offset: number, cause: unknown): Error {
    const { code, syscall } = cause as NodeJS.ErrnoException
    const path = this.pathOf(id)
    if (code === 'ENOENT') return new CorruptSegment(path, 0, 'the file is missing')
    if (syscall === 'read') return new UnreadableSegment(path, offset, failureText(cause))
    return this.#failure('read', id, cause)
  }

  #failure(operation: string, id: number, cause: unknown): Error {
    return new Error(`store: cannot ${operation} ${this.pathOf(id)}: ${failureText(cause)}`, {
      cause,
    })
  }
}

function unzeroed(length: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer, 0, length)
}

function writeChunks(
  descriptor: number,
  chunks: readonly Uint8Array[],
  offset: number,
  done: Done,
): void {
  writev(descriptor, chunks, offset, (error, written) => {
    const rest = error === null ? withoutFirst(chunks, written) : []
    if (rest.length === 0) done(error ?? undefined)
    else if (written === 0) done(new Error('nothing was written'))
    else writeChunks(descriptor, rest, offset + written, done)
  })
}

/** The chunks without their first `bytes`. */
function withoutFirst(chunks: readonly Uint8Array[], bytes: number): readonly Uint8Array[] {
  let skipped = bytes
  for (const [at, chunk] of chunks.entries()) {
    if (skipped < chunk.length) return [chunk.subarray(skipped), ...chunks.slice(at + 1)]
    skipped -= chunk.length
  }
  return []
}
