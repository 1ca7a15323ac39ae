import { isError } from '../../base/any-realm.js'
import { crc32c } from '../../base/bytes/crc32c.js'
import type { SpooledBytes } from '../../base/bytes/large-bytes.js'
import type { LogIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { Clock } from '../../ports/clock.js'
import type { Disk, DiskDone, DiskError, DiskFile } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import type { Snapshot } from '../../wire/raftpb.js'
import { bytesInFile } from './read-snapshot-file.js'
import { decodeSnapshotFile, type LargeSnapshot, snapshotFileParts } from './snapshot-file.js'
import { parseDatabaseName, parseSnapshotName, snapshotName } from './snapshot-name.js'
import type { SpareSnapshot } from './spare-snapshot.js'

/** Temporary files, which are removed at startup. */
export const UNFINISHED = /^(tmp|db\.tmp)/
/** Other expected files: databases, temporary files, and snapshots renamed as broken. */
const EXPECTED = /^(db|tmp.*|db\.tmp.*|.*\.snap\.db|.*\.broken)$/

interface SnapshotFilesOptions {
  readonly disk: Disk
  /** `member/snap`, without a trailing slash. */
  readonly directory: string
  readonly log?: Log
  readonly observer?: SnapshotFileObserver
  /** Keeps a copy of the newest snapshot, to replace its file if that is lost. */
  readonly spare?: SpareSnapshot
}

/** Receives the durations of the phases of a save, in ms. */
export interface SnapshotFileObserver {
  readonly clock: Pick<Clock, 'monotonicMs'>
  saved(took: Readonly<{ encodingMs: number; writingMs: number }>): void
}

/** The snapshot files of one member. At most one save is in flight. */
export class SnapshotFiles {
  readonly #disk: Disk
  readonly #directory: string
  readonly #log: Log | undefined
  readonly #observer: SnapshotFileObserver | undefined
  readonly #spare: SpareSnapshot | undefined
  #spoolCount = 0
  #isSaving = false
  #onIdle: (() => void) | undefined

  constructor(options: SnapshotFilesOptions) {
    this.#disk = options.disk
    this.#directory = options.directory
    this.#log = options.log
    this.#observer = options.observer
    this.#spare = options.spare
  }

  /** Creates the directory if it is missing, and removes temporary files. Returns their names. */
  prepare(): readonly string[] {
    this.#disk.makeDirectory(this.#directory)
    const unfinished = this.#disk.list(this.#directory).filter((name) => UNFINISHED.test(name))
    for (const name of unfinished) {
      this.#log?.info('found and removed an unfinished file', { name })
      this.#disk.removeTree(this.#path(name))
    }
    return unfinished
  }

  /**
   * Writes a snapshot file, which is durable at `done`. It is written under a temporary name and
   * then renamed, so a file with a snapshot's name is always complete. The index must be above 0.
   */
  save(snapshot: LargeSnapshot, done: (error: DiskError | undefined) => void): void {
    invariant(!this.#isSaving, 'one snapshot is saved at a time')
    invariant(snapshot.metadata.index > 0, 'an empty snapshot is not saved')
    const name = snapshotName(snapshot.metadata)
    const unfinished = this.#path(`tmp.${name}`)
    let file: DiskFile
    try {
      file = this.#disk.open(unfinished, { create: true, isDurable: true, isLazy: true })
    } catch (error) {
      done(asDiskError(error))
      return
    }
    this.#isSaving = true
    const nowMs = (): number => this.#observer?.clock.monotonicMs() ?? 0
    const startedMs = nowMs()
    const parts = snapshotFileParts(snapshot)
    const first = parts.next()
    const encodedMs = nowMs()
    const finish: DiskDone = (failure) => {
      this.#isSaving = false
      if (failure === undefined) {
        const took = { encodingMs: encodedMs - startedMs, writingMs: nowMs() - encodedMs }
        this.#observer?.saved(took)
      }
      done(failure)
      if (!this.#isSaving) this.#onIdle?.()
    }
    const onRenamed: DiskDone = (failure) => {
      if (failure === undefined) this.#disk.syncDirectoryAsync(this.#directory, finish)
      else {
        this.#removeUnfinished(unfinished)
        finish(failure)
      }
    }
    writeParts(file, parts, first, 0, (writeError) => {
      let failure = writeError
      try {
        file.close()
      } catch (error) {
        failure ??= asDiskError(error)
      }
      if (failure !== undefined) onRenamed(failure)
      else this.#disk.renameAsync(unfinished, this.#path(name), onRenamed)
    })
  }

  /**
   * Writes the data of a received snapshot to a temporary file, which is not durable. Leaves no
   * file if it rejects.
   */
  async spool(chunks: AsyncIterable<Uint8Array>): Promise<SpooledBytes> {
    const disk = this.#disk
    const path = this.#path(`tmp.received.${++this.#spoolCount}`)
    const discard = (): void => this.#removeUnfinished(path, 'discard')
    let [length, crc] = [0, 0]
    // A member that repairs itself may have lost the directory.
    disk.makeDirectory(this.#directory)
    const file = disk.open(path, { create: true, isDurable: false, isLazy: true })
    try {
      try {
        for await (const chunk of chunks) {
          const failure = await new Promise((done) => file.write(chunk, length, done))
          if (failure !== undefined) throw failure
          length += chunk.length
          crc = crc32c(chunk, 0, chunk.length, crc)
        }
      } finally {
        file.close()
      }
    } catch (error) {
      discard()
      throw error
    }
    return { ...bytesInFile(disk, path, { start: 0, length, crc }), discard }
  }

  /** Resolves once no save is in flight. A shutdown must leave no write pending. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isSaving) this.#onIdle = resolve
      else resolve()
    })
  }

  /** Snapshot file names, newest first. Warns about unexpected files. */
  list(): readonly string[] {
    const names: string[] = []
    for (const name of this.#disk.list(this.#directory)) {
      if (parseSnapshotName(name) !== undefined) names.push(name)
      else if (!EXPECTED.test(name)) {
        this.#log?.warn('found unexpected non-snap file; skipping', { path: name })
      }
    }
    return names.reverse()
  }

  /** Reads one file; throws SnapshotError, or DiskError. */
  read(name: string): Snapshot {
    return decodeSnapshotFile(this.#disk.read(this.#path(name)))
  }

  /** Updates the spare copy, once the WAL has the snapshot's record. A failure is only logged. */
  writeSpare(snapshot: LargeSnapshot, done: () => void): void {
    invariant(!this.#isSaving, 'one snapshot is saved at a time')
    const finish: DiskDone = (failure) => {
      this.#isSaving = false
      if (failure !== undefined)
        this.#log?.warn('failed to write the spare copy of a snap file', { error: failure.message })
      done()
      if (!this.#isSaving) this.#onIdle?.()
    }
    let failure: DiskError | undefined
    try {
      this.#isSaving = this.#spare?.write(snapshot, finish) ?? false
    } catch (error) {
      failure = asDiskError(error)
    }
    if (!this.#isSaving) finish(failure)
  }

  /**
   * Removes the oldest snapshots while there are more than `filesMax` (0 keeps all), and the
   * databases received with snapshots older than the oldest one kept. `recordedIndex` is the index
   * of the newest snapshot that the WAL has a record of. Newer snapshots are kept and not counted,
   * because recovery after a crash starts from the recorded one. Returns the removed names. Throws
   * DiskError.
   */
  purge(filesMax: number, recordedIndex: LogIndex): readonly string[] {
    const names = this.list().filter(
      (name) => (parseSnapshotName(name)?.index ?? 0) <= recordedIndex,
    )
    const kept = filesMax === 0 ? names : names.slice(0, filesMax)
    const oldest = kept.at(-1)
    const oldestIndex = oldest === undefined ? undefined : parseSnapshotName(oldest)?.index
    const databases = this.#disk.list(this.#directory).filter((name) => {
      const index = parseDatabaseName(name)
      return index !== undefined && oldestIndex !== undefined && index < oldestIndex
    })
    const removed = [...names.slice(kept.length), ...databases]
    for (const name of removed) this.#disk.discard(this.#path(name))
    return removed
  }

  #removeUnfinished(path: string, how: 'discard' | 'remove' = 'remove'): void {
    try {
      if (this.#disk.stat(path) !== undefined) this.#disk[how](path)
    } catch (error) {
      this.#log?.warn('failed to remove an unfinished snap file', {
        path,
        error: asDiskError(error).message,
      })
    }
  }

  #path(name: string): string {
    return `${this.#directory}/${name}`
  }
}

/**
 * Writes the parts consecutively from `offset`, and stops at the first failure. Each is produced
 * when the one before it is written.
 */
function writeParts(
  file: DiskFile,
  parts: Iterator<Uint8Array, void>,
  { value: part }: IteratorResult<Uint8Array, void>,
  offset: number,
  done: DiskDone,
): void {
  if (part === undefined) {
    done(undefined)
    return
  }
  file.write(part, offset, (failure) => {
    if (failure !== undefined) done(failure)
    else writeParts(file, parts, parts.next(), offset + part.length, done)
  })
}

/** Rethrows anything other than a DiskError, because that is a bug. */
function asDiskError(error: unknown): DiskError {
  if (isError(error) && error.name === 'DiskError') return error as DiskError
  throw error
}
