import { bytesFromLatin1, latin1FromBytes } from '../../../../src/base/bytes/latin1.js'
import { SlabAllocator } from '../../../../src/base/bytes/slab.js'
import type {
  Completion,
  CompletionWith,
  EngineBatch,
  EngineEntry,
  EngineIterator,
  EngineRange,
  EngineSnapshot,
  KeyValueEngine,
  KeyValueEngines,
} from '../../../../src/ports/key-value-engine.js'
import type { BackendDirectories } from '../../../../src/server/recovery/inspect-backend.js'

import { LIVE } from '../../../../src/store/backend/engine-names.js'
import { diskError, SimulatedDisk } from './disk.js'
import { changesToFormatOne } from './format-one.js'
import type { Change } from './level-files.js'
import { Prng } from './prng.js'
import { damageSegment, type SegmentDamage } from './segment-damage.js'
import { SimulatedSegmentFiles, segmentPath } from './segment-files.js'
import { apply, LEVEL_DIRECTORY, type StoreDamage, StoredEngine } from './stored-engine.js'

const slabs = new SlabAllocator()

/** Runs a task later: the simulator's event queue, or setImmediate in plain tests. */
export type Defer = (task: () => void) => void

/**
 * An engine's contents at one time, and the number of readers. It is immutable while it has
 * readers.
 */
interface Content {
  readonly values: Map<string, Uint8Array>
  holders: number
}

/** Where the engines keep their segment files, and the size at which those are sealed. */
export interface SegmentStorage {
  /** Default: a disk of their own, which `crash`, `powerLoss` and `wipe` affect too. */
  readonly disk?: SimulatedDisk
  readonly segmentBytes?: number
}

const SEGMENT_BYTES = 16 * 1024

const CLOSED = 'the engine is closed'

const nameOf = latin1FromBytes
const keyOf = bytesFromLatin1

/**
 * Engines in memory that keep LevelDB's contract: atomic batches, those without sync lost as a suffix on power loss,
 * snapshots, iterators over the state at their creation.
 */
export class SimulatedEngines implements KeyValueEngines {
  readonly #defer: Defer
  readonly #commitsEarly: () => boolean
  /** Has the segment files. */
  readonly disk: SimulatedDisk
  readonly #ownsDisk: boolean
  readonly #segmentBytes: number
  #directoryCount = 0
  readonly #stored = new Map<string, StoredEngine>()
  readonly #open = new Map<string, SimulatedEngine>()
  /** The number of processes that used these engines and exited. */
  #generation = 0
  /** The next batch write fails, and it is unknown whether it took effect. */
  failsNextWrite = false
  /** Snapshots and iterators that are still open; zero when idle. */
  openHandles = 0
  /** Set while a segment file is corrupt: see `damageSegment`. */
  revertSegmentDamage: (() => void) | undefined

  /**
   * `commitsEarly` decides for each batch whether it is visible, to readers and after a crash, as
   * soon as it is submitted and long before its completion, because an engine writes in its own
   * thread.
   */
  constructor(
    defer: Defer,
    commitsEarly: () => boolean = () => false,
    { disk, segmentBytes = SEGMENT_BYTES }: SegmentStorage = {},
  ) {
    const timing = { latencyUs: () => 0, complete: (_: number, task: () => void) => defer(task) }
    this.disk = disk ?? new SimulatedDisk(timing, new Prng(1))
    this.#ownsDisk = disk === undefined
    this.#segmentBytes = segmentBytes
    this.#defer = defer
    this.#commitsEarly = commitsEarly
  }

  open(name: string, done: CompletionWith<KeyValueEngine | undefined>): void {
    this.#defer(() => {
      if (this.#open.has(name)) {
        done(new Error(`engine ${name} is open already`), undefined)
        return
      }
      const stored = this.#stored.get(name) ?? this.#create()
      this.#stored.set(name, stored)
      let values: Map<string, Uint8Array>
      try {
        values = stored.open()
      } catch (error) {
        done(error as Error, undefined)
        return
      }
      const generation = this.#generation
      const storage = { disk: this.disk, segmentBytes: this.#segmentBytes }
      const engine = new SimulatedEngine(
        { stored, values, storage },
        this.#defer,
        this.#commitsEarly,
        {
          onClose: () => this.#open.delete(name),
          takeFailure: () => {
            const fails = this.failsNextWrite
            this.failsNextWrite = false
            return fails
          },
          // Handles that a process left open were released when it exited.
          count: (change) => {
            if (generation === this.#generation) this.openHandles += change
          },
        },
      )
      this.#open.set(name, engine)
      done(undefined, engine)
    })
  }

  /** An engine keeps its directory for life, so renaming it moves no file. */
  #create(): StoredEngine {
    const directory = `/segments-${++this.#directoryCount}`
    this.disk.makeDirectory(directory)
    this.disk.syncDirectory('/')
    return new StoredEngine(directory)
  }

  freeBytes(): number {
    return this.disk.usage().freeBytes
  }

  list(done: CompletionWith<readonly string[]>): void {
    this.#defer(() => done(undefined, [...this.#stored.keys()].sort()))
  }

  rename(from: string, to: string, done: Completion): void {
    this.#defer(() => {
      const stored = this.#stored.get(from)
      if (stored === undefined || this.#stored.has(to) || this.#open.has(from)) {
        done(new Error(`cannot rename ${from} to ${to}`))
        return
      }
      this.#stored.delete(from)
      this.#stored.set(to, stored)
      done(undefined)
    })
  }

  destroy(name: string, done: Completion): void {
    this.#defer(() => {
      if (this.#open.has(name)) {
        done(new Error(`engine ${name} is open`))
        return
      }
      const directory = this.#stored.get(name)?.directory
      if (directory !== undefined) this.disk.removeTree(directory)
      this.#stored.delete(name)
      done(undefined)
    })
  }

  /**
   * The engines as one process sees them. Once it has exited, its calls do nothing and its
   * callbacks never run.
   */
  ofProcess(): KeyValueEngines {
    const generation = this.#generation
    const isAlive = (): boolean => generation === this.#generation
    return {
      open: (name, done) => isAlive() && this.open(name, done),
      list: (done) => isAlive() && this.list(done),
      rename: (from, to, done) => isAlive() && this.rename(from, to, done),
      destroy: (name, done) => isAlive() && this.destroy(name, done),
      freeBytes: () => this.freeBytes(),
    }
  }

  /** The engines as recovery sees them. Reading them takes no simulated time. */
  directories(): BackendDirectories {
    return {
      names: () => [...this.#stored.keys()].filter((name) => name.startsWith(LIVE)).sort(),
      open: (name) => {
        const stored = this.#stored.get(name) as StoredEngine
        const segmentFiles = new SimulatedSegmentFiles({
          disk: this.disk,
          directory: stored.directory,
          segmentBytes: this.#segmentBytes,
          defer: (task) => queueMicrotask(task),
        })
        return {
          disk: stored.files(),
          directory: LEVEL_DIRECTORY,
          segmentFiles,
          close: async () => undefined,
        }
      },
    }
  }

  /** The process exits: the engines are closed, and written data stays. */
  crash(): void {
    this.#generation++
    for (const engine of this.#open.values()) engine.kill()
    this.#open.clear()
    this.openHandles = 0
  }

  /** The machine is replaced by an empty one. */
  wipe(): void {
    this.crash()
    this.#stored.clear()
    this.revertSegmentDamage = undefined
    if (this.#ownsDisk) this.disk.wipe()
  }

  /** The machine loses power: each engine loses its last `lose(count)` unsynced batches. */
  powerLoss(lose: (unsyncedCount: number) => number): void {
    this.crash()
    if (this.#ownsDisk) this.disk.powerLoss()
    for (const stored of this.#stored.values()) stored.powerLoss(lose)
  }

  /** Rewrites the live backend of a stopped member in data format 1. False if it has no segments. */
  rewriteInFormatOne(): boolean {
    const stored = this.#stored.get(LIVE)
    if (stored === undefined) return false
    const { directory } = stored
    const read = (id: number): Uint8Array => this.disk.read(segmentPath(directory, id))
    const changes = changesToFormatOne(stored.open(), read)
    if (changes.length === 0) return false
    stored.write(changes, true)
    for (const name of this.disk.list(directory)) this.disk.remove(`${directory}/${name}`)
    return true
  }

  /** Changes values of a stopped member. The next start migrates them, which gives them valid checksums. */
  alter(change: (value: Uint8Array) => Uint8Array | undefined): void {
    this.rewriteInFormatOne()
    this.#stored.get(LIVE)?.alter(change)
  }

  /** Corrupts a file of the engine that the next start opens. Only for machines that are off. */
  damage(kind: StoreDamage, prng: Prng): boolean {
    return this.#stored.get(LIVE)?.damage(kind, prng) === true
  }

  /** The same for a segment file. */
  damageSegment(kind: SegmentDamage, prng: Prng): boolean {
    const stored = this.#stored.get(LIVE)
    // No power loss may bring back a deleted row after a scrub has skipped it.
    if (stored?.hasFiles === false) stored.writeFiles(prng)
    const earlier = this.revertSegmentDamage
    const revert = stored && damageSegment(this.disk, stored.directory, kind, prng)
    if (revert === undefined) return false
    this.revertSegmentDamage = () => {
      revert()
      earlier?.()
    }
    return true
  }
}

class SimulatedSnapshot implements EngineSnapshot {
  readonly content: Content
  readonly #onClose: () => void
  #isOpen = true

  constructor(content: Content, onClose: () => void) {
    this.content = content
    this.#onClose = onClose
  }

  close(): void {
    if (this.#isOpen) this.#onClose()
    this.#isOpen = false
  }
}

interface Handles {
  readonly onClose: () => void
  /** Whether this write is the one that fails. */
  readonly takeFailure: () => boolean
  readonly count: (change: 1 | -1) => void
}

class SimulatedEngine implements KeyValueEngine {
  readonly segmentFiles: SimulatedSegmentFiles
  readonly overheadBytes = 0
  readonly #stored: StoredEngine
  readonly #defer: Defer
  readonly #commitsEarly: () => boolean
  readonly #handles: Handles
  /** All written data. Copied on write while it has readers. */
  #content: Content
  /** Its keys in order. No caller retains this array. */
  #sorted: string[] | undefined
  #isDead = false
  #isClosed = false
  #isWriting = false

  constructor(
    {
      stored,
      values,
      storage,
    }: {
      readonly stored: StoredEngine
      readonly values: Content['values']
      readonly storage: Required<SegmentStorage>
    },
    defer: Defer,
    commitsEarly: () => boolean,
    handles: Handles,
  ) {
    this.#stored = stored
    this.#commitsEarly = commitsEarly
    this.#handles = handles
    // A dead engine completes nothing.
    this.#defer = (task) =>
      defer(() => {
        if (!this.#isDead) task()
      })
    this.#content = { values, holders: 0 }
    const { directory } = stored
    this.segmentFiles = new SimulatedSegmentFiles({ ...storage, directory, defer: this.#defer })
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#assertOpen()
    return this.#content.values.get(nameOf(key))
  }

  batch(): EngineBatch {
    this.#assertOpen()
    const changes: Change[] = []
    return {
      get count() {
        return changes.length
      },
      put: (key, value) => {
        changes.push([nameOf(key), slabs.copy(value)])
      },
      delete: (key) => {
        changes.push([nameOf(key), undefined])
      },
      write: (options, done) => this.#write(changes, options.sync, done),
      discard: () => {
        changes.length = 0
      },
    }
  }

  iterator(
    range: EngineRange,
    options: { readonly snapshot?: EngineSnapshot } = {},
  ): EngineIterator {
    this.#assertOpen()
    const { snapshot } = options
    const content = snapshot instanceof SimulatedSnapshot ? snapshot.content : this.#content
    content.holders++
    const start = nameOf(range.start)
    const end = nameOf(range.end)
    const sorted = this.#namesOf(content)
    const names = sorted.slice(lowerBound(sorted, start), lowerBound(sorted, end))
    let at = 0
    let isOpen = true
    this.#handles.count(1)
    return {
      next: (entriesMax, done) => {
        if (this.#isClosed) {
          this.#defer(() => done(new Error(CLOSED), []))
          return
        }
        const entries: EngineEntry[] = names.slice(at, at + entriesMax).map((name) => ({
          key: keyOf(name),
          value: content.values.get(name) ?? new Uint8Array(0),
        }))
        at += entries.length
        this.#defer(() => done(undefined, entries))
      },
      close: () => {
        if (!isOpen) return
        isOpen = false
        content.holders--
        this.#handles.count(-1)
      },
    }
  }

  snapshot(): EngineSnapshot {
    this.#assertOpen()
    const content = this.#content
    content.holders++
    this.#handles.count(1)
    return new SimulatedSnapshot(content, () => {
      content.holders--
      this.#handles.count(-1)
    })
  }

  approximateSize(range: EngineRange, done: CompletionWith<number>): void {
    const start = nameOf(range.start)
    const end = nameOf(range.end)
    let bytes = 0
    for (const [name, value] of this.#content.values) {
      if (name >= start && name < end) bytes += name.length + value.length
    }
    this.#defer(() => done(undefined, bytes))
  }

  verify(done: Completion): void {
    this.#defer(() => done(undefined))
  }

  compactRange(_range: EngineRange, done: Completion): void {
    this.#defer(() => done(undefined))
  }

  close(done: Completion): void {
    this.#isClosed = true
    this.segmentFiles.isClosed = true
    this.#defer(() => {
      this.#handles.onClose()
      done(undefined)
    })
  }

  kill(): void {
    this.#isDead = true
    this.segmentFiles.isClosed = true
  }

  /** As in LevelDB, using a closed engine is an error. */
  #assertOpen(): void {
    if (this.#isClosed) throw new Error(CLOSED)
  }

  #write(changes: readonly Change[], sync: boolean, done: Completion): void {
    if (this.#isWriting) throw new Error('one write at a time per engine')
    this.#isWriting = true
    const isEarly = this.#commitsEarly()
    const fails = this.#handles.takeFailure()
    const commit = (): void => {
      if (changes.length > 0) this.#commit([...changes], sync)
    }
    if (isEarly) commit()
    this.#defer(() => {
      this.#isWriting = false
      if (fails) {
        done(diskError('IO', 'the engine'))
        return
      }
      if (!isEarly) commit()
      done(undefined)
    })
  }

  #commit(changes: readonly Change[], sync: boolean): void {
    if (this.#content.holders > 0)
      this.#content = { values: new Map(this.#content.values), holders: 0 }
    this.#sorted = this.#resorted(changes)
    apply(this.#content.values, changes)
    this.#stored.write(changes, sync)
  }

  /**
   * The sorted keys after a small batch's additions and deletions; undefined if a full sort is as
   * cheap.
   */
  #resorted(changes: readonly Change[]): string[] | undefined {
    const sorted = this.#sorted
    if (sorted === undefined || changes.length > SMALL_BATCH_CHANGES) return undefined
    for (const [name, value] of changes) {
      const at = lowerBound(sorted, name)
      const isThere = sorted[at] === name
      if (value !== undefined && !isThere) sorted.splice(at, 0, name)
      else if (value === undefined && isThere) sorted.splice(at, 1)
    }
    return sorted
  }

  #namesOf(content: Content): readonly string[] {
    if (content !== this.#content) return [...content.values.keys()].sort()
    this.#sorted ??= [...content.values.keys()].sort()
    return this.#sorted
  }
}

/** Up to this many changes, the sorted keys are updated instead of sorted again. */
const SMALL_BATCH_CHANGES = 32

/** The index of the first key that is not below `bound`. */
function lowerBound(sorted: readonly string[], bound: string): number {
  let low = 0
  let high = sorted.length
  while (low < high) {
    const middle = (low + high) >> 1
    if ((sorted[middle] ?? '') < bound) low = middle + 1
    else high = middle
  }
  return low
}
