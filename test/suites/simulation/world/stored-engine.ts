import type { Disk } from '../../../../src/ports/disk.js'
import { SimulatedDisk } from './disk.js'
import {
  type Change,
  type Changes,
  type LevelContent,
  readLevelFiles,
  writeLevelFiles,
} from './level-files.js'
import { Prng } from './prng.js'

/** What can damage an engine's files between two runs of a member. */
export const STORE_DAMAGES = ['store-bit-flip', 'store-bad-page', 'store-cut-file'] as const
export type StoreDamage = (typeof STORE_DAMAGES)[number]

export const LEVEL_DIRECTORY = '/leveldb'
const PAGE_BYTES = 4096
/** The maximum number of batches in the log. One more flushes them to tables. */
const LOGGED_MAX = 100

type Content = Map<string, Uint8Array>

export function apply(content: Content, changes: Changes): void {
  for (const [key, value] of changes) {
    if (value === undefined) content.delete(key)
    else content.set(key, value)
  }
}

/**
 * The contents of one engine's directory: durable data, and batches that a power loss may drop. It
 * is written to files only from a corruption until the next open, because always writing files
 * would be too slow.
 */
export class StoredEngine {
  /** The contents of the tables before the last log was flushed. */
  readonly #rows: Content = new Map()
  /** The batches of the last flush. */
  #lastLayer: Changes[] = []
  /** Synced batches since, oldest first. */
  #logged: Changes[] = []
  /** Unsynced batches, oldest first. A power loss drops a suffix of them. */
  #unsynced: Changes[] = []
  #files: SimulatedDisk | undefined
  /** Where its segment files are on the member's disk. */
  readonly directory: string

  constructor(directory = '/segments') {
    this.directory = directory
  }

  write(changes: Changes, sync: boolean): void {
    this.#unsynced.push(changes)
    if (sync) this.#sync(this.#unsynced.length)
  }

  /** Drops the last `lose(count)` unsynced batches. */
  powerLoss(lose: (unsyncedCount: number) => number): void {
    this.#sync(this.#unsynced.length - lose(this.#unsynced.length))
    this.#unsynced = []
  }

  #sync(count: number): void {
    for (const changes of this.#unsynced.splice(0, count)) this.#logged.push(changes)
    if (this.#logged.length > LOGGED_MAX) this.#makeTables()
  }

  #makeTables(): void {
    if (this.#logged.length === 0) return
    for (const changes of this.#lastLayer) apply(this.#rows, changes)
    this.#lastLayer = this.#logged
    this.#logged = []
  }

  /** All entries, as LevelDB reads them when the engine is opened. */
  open(): Content {
    if (this.#files !== undefined) this.#readFiles(this.#files)
    this.#makeTables()
    return this.#content()
  }

  #content(): Content {
    const content = new Map(this.#rows)
    for (const changes of [...this.#lastLayer, ...this.#logged, ...this.#unsynced])
      apply(content, changes)
    return content
  }

  #readFiles(files: SimulatedDisk): void {
    const found = readLevelFiles(files, LEVEL_DIRECTORY)
    this.#files = undefined
    this.#rows.clear()
    for (const [key, value] of found) this.#rows.set(key, value)
    this.#lastLayer = []
    this.#logged = []
  }

  get hasFiles(): boolean {
    return this.#files !== undefined
  }

  /** The files that recovery inspects and repairs. */
  files(): Disk {
    return this.#files ?? this.intactFiles()
  }

  /** The content as tables, without any damage. */
  intactFiles(): Disk {
    return levelDisk({ layers: [[...this.#content()]], logs: [[]] })
  }

  /** Writes tables and logs, from which the next `open` reads. Recovery can roll these back. */
  writeFiles(prng: Prng): SimulatedDisk {
    this.#sync(this.#unsynced.length)
    const logged = prng.below(this.#logged.length + 1)
    this.#files = levelDisk({
      layers: [[...this.#rows], [...merged(this.#lastLayer)]],
      logs: [this.#logged.slice(0, logged), this.#logged.slice(logged)],
    })
    return this.#files
  }

  /** Changes values in a way that no checksum detects, as a bug or a memory error would. */
  alter(change: (value: Uint8Array) => Uint8Array | undefined): void {
    const altered: Change[] = []
    for (const [key, value] of this.open()) {
      const other = change(value)
      if (other !== undefined) altered.push([key, other])
    }
    this.write(altered, true)
  }

  /** Corrupts a file of a closed engine. Returns false if the engine is empty. */
  damage(kind: StoreDamage, prng: Prng): boolean {
    this.#sync(this.#unsynced.length)
    if (this.#rows.size + this.#lastLayer.length + this.#logged.length === 0) return false
    const files = this.writeFiles(prng)
    const found = files.list(LEVEL_DIRECTORY).map((name) => {
      const path = `${LEVEL_DIRECTORY}/${name}`
      return { path, bytes: files.read(path) }
    })
    // Picks the larger of two, so that larger files are corrupted more often.
    const [one, other] = [prng.pick(found), prng.pick(found)]
    const { path, bytes } = one.bytes.length > other.bytes.length ? one : other
    if (bytes.length === 0) return false
    const at = prng.below(bytes.length)
    switch (kind) {
      case 'store-bit-flip':
        files.overwrite(path, at, Uint8Array.of((bytes[at] ?? 0) ^ (1 << prng.below(8))))
        break
      case 'store-bad-page': {
        const page = Uint8Array.from({ length: PAGE_BYTES }, () => prng.below(256))
        files.overwrite(path, at - (at % PAGE_BYTES), page)
        break
      }
      case 'store-cut-file': {
        const file = files.open(path, { create: false, isDurable: true })
        file.truncate(at)
        file.sync()
      }
    }
    return true
  }
}

function levelDisk(content: LevelContent): SimulatedDisk {
  const disk = new SimulatedDisk({ latencyUs: () => 0, complete: () => undefined }, new Prng(1))
  writeLevelFiles(disk, LEVEL_DIRECTORY, content)
  return disk
}

/** The last change of each key. */
function merged(batches: readonly Changes[]): Map<string, Uint8Array | undefined> {
  const last = new Map<string, Uint8Array | undefined>()
  for (const changes of batches) for (const [key, value] of changes) last.set(key, value)
  return last
}
