import { writeFile } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { failureText } from '../base/failure-text.js'
import type { ClusterId } from '../base/ids.js'
import { CommandFailure } from '../cli/command-failure.js'
import { withProgress } from '../cli/progress-line.js'
import { statPath } from '../platform/fs/stat-path.js'
import type { Log } from '../ports/log.js'
import { decodeSnapshotFile } from '../store/snapshot/snapshot-file.js'
import type { Snapshot } from '../wire/raftpb.js'
import { BackupDecoder, IdentityError, IdentityFileError } from './backup-decoder.js'
import type { BackupTarget } from './backup-target.js'
import { CorruptBackupError } from './checksum.js'
import {
  type BackupFiles,
  formatNamePrefix,
  groupBackupFiles,
  type LogName,
  type NamePrefix,
  type PositionName,
  parseBackupName,
  parseNamePrefix,
  positionOf,
} from './file-names.js'
import { isObjectStore, openTarget } from './open-target.js'
import { snapshotMismatch } from './snapshot-mismatch.js'
import type { ChainEnds } from './timelines.js'
import { decodeLogFile } from './wal-archive-format.js'

export const isDirectory = (path: string): boolean => statPath(path)?.isDirectory() === true

interface BackupSelection {
  /** The backup directory or object store prefix. */
  readonly location: string
  /** The backup file, if the path names one. */
  readonly store?: string
  /** The member or chain, if the path ends in their file name prefix. */
  readonly only?: NamePrefix | undefined
}

/** Splits a path into the backup location and the selection within it. */
export function splitPath(path: string): BackupSelection {
  const [address = '', query] = isObjectStore(path) ? path.split('?', 2) : [path]
  const name = basename(address)
  const isStore = parseBackupName(name)?.kind === 'store'
  const only = parseNamePrefix(name)
  if ((!isStore && only === undefined) || isDirectory(path)) return { location: path }
  const directory = dirname(address)
  const location = query === undefined ? directory : `${directory}?${query}`
  return isStore ? { location, store: name } : { location, only }
}

/** The reverse of `splitPath`. */
export function pathInLocation(location: string, selection: NamePrefix | string): string {
  const [address = '', query] = isObjectStore(location) ? location.split('?', 2) : [location]
  const name = typeof selection === 'string' ? selection : formatNamePrefix(selection)
  return `${address.replace(/\/+$/, '')}/${name}${query === undefined ? '' : `?${query}`}`
}

interface ReaderOptions {
  readonly identityFiles?: readonly string[] | undefined
  readonly log: Log
  /** For a member that repairs itself: its WAL shows whether the listed files are recent enough. */
  readonly acceptsIncompleteListing?: boolean
}

/** The files of a backup location. Remembers those that turn out to be unusable. */
export class BackupReader {
  readonly location: string
  readonly files: BackupFiles
  /** The stored size of each file, bytes. */
  readonly sizes: ReadonlyMap<string, number>
  readonly #target: BackupTarget
  readonly #decoder: BackupDecoder
  readonly #log: Log
  readonly #unusable = new Map<string, string>()
  readonly #needsKey = new Map<string, string>()

  private constructor(
    location: string,
    sizes: ReadonlyMap<string, number>,
    parts: { readonly target: BackupTarget; readonly decoder: BackupDecoder; readonly log: Log },
  ) {
    this.location = location
    this.sizes = sizes
    this.files = groupBackupFiles([...sizes.keys()])
    this.#target = parts.target
    this.#decoder = parts.decoder
    this.#log = parts.log
  }

  /** Lists the location, and keeps it open while `work` runs. */
  static async use<Result>(
    location: string,
    { identityFiles, log, acceptsIncompleteListing }: ReaderOptions,
    work: (reader: BackupReader) => Promise<Result>,
  ): Promise<Result> {
    if (!isObjectStore(location) && !isDirectory(location))
      throw new CommandFailure(`${location} is not a backup directory`)
    const decoder = new BackupDecoder(identityFiles)
    const target = await openTarget(location)
    try {
      const sizes = await target.sizes(acceptsIncompleteListing ? () => undefined : undefined)
      return await work(new BackupReader(location, sizes, { target, decoder, log }))
    } finally {
      target.close()
      await decoder.close()
    }
  }

  /** The problem of each file that could not be read so far, by name. */
  get unusable(): ReadonlyMap<string, string> {
    return this.#unusable
  }

  /** The part of `unusable` that no given identity decrypts. These files may be intact. */
  get needsKey(): ReadonlyMap<string, string> {
    return this.#needsKey
  }

  /** The path that names a file of the location, or selects a member or chain. */
  pathOf(selection: NamePrefix | string): string {
    return pathInLocation(this.location, selection)
  }

  /** The content of a start file. Like the other reads, undefined if the file is unusable. */
  chainEnds(name: string): Promise<ChainEnds | undefined> {
    return this.#parsed(name, (content) => JSON.parse(content.toString()).seen as ChainEnds)
  }

  /** The content of a position file. */
  position({ name, index }: PositionName): Promise<Snapshot | undefined> {
    return this.#parsed(name, (content) => {
      const snapshot = decodeSnapshotFile(content)
      if (snapshot.metadata.index === index) return snapshot
      throw new CorruptBackupError(name, `it is the position at entry ${snapshot.metadata.index}`)
    })
  }

  /** The content of a WAL archive file: exactly the entries that its name promises. */
  archived(
    { name, first, last }: LogName,
    cluster?: ClusterId,
  ): Promise<ReturnType<typeof decodeLogFile> | undefined> {
    return this.#parsed(name, (content) => {
      const file = decodeLogFile(content, { name, cluster })
      const { entries } = file
      const isInOrder = entries.every(({ entry }, at) => entry.index === first + at)
      if (isInOrder && entries.length === last - first + 1) return file
      throw new CorruptBackupError(name, `it does not contain the entries ${first} to ${last}`)
    })
  }

  /**
   * Copies a snapshot to `path`, decoded and verified, so that the bytes used are the bytes
   * checked. Returns false if the snapshot is unusable. Throws if the copy cannot be written.
   */
  async fetch(name: string, path: string): Promise<boolean> {
    const stored = withProgress(
      'reading the snapshot',
      this.sizes.get(name),
      this.#target.read(name),
    )
    const content = this.#decoder.content(stored, name)
    const reject = (error: unknown): void => this.#reject(name, error)
    async function* untilUnusable(): AsyncGenerator<Buffer> {
      try {
        yield* content
      } catch (error) {
        reject(error)
      }
    }
    await writeFile(path, untilUnusable(), { mode: 0o600 })
    if (this.#unusable.has(name)) return false
    const position = positionOf(name, this.files)
    try {
      const mismatch = position && snapshotMismatch(path, position)
      if (mismatch !== undefined) throw new Error(`${name} ${mismatch}`)
    } catch (error) {
      reject(error)
    }
    return !this.#unusable.has(name)
  }

  async #parsed<Content>(
    name: string,
    parse: (content: Buffer) => Content,
  ): Promise<Content | undefined> {
    if (this.#unusable.has(name)) return undefined
    try {
      return parse(await this.#decoder.read(this.#target.read(name), name))
    } catch (error) {
      this.#reject(name, error)
      return undefined
    }
  }

  #reject(name: string, error: unknown): void {
    if (error instanceof IdentityFileError) throw error
    const text = failureText(error)
    const problem = text.startsWith(name) ? text : `${name} cannot be read: ${text}`
    this.#unusable.set(name, problem)
    if (error instanceof IdentityError) this.#needsKey.set(name, problem)
    else this.#log.warn('cannot use a backup file', { error: problem })
  }
}
