import { closeSync } from 'node:fs'
import { failureKind } from '../../base/system-error.js'

/** Idle descriptors are closed beyond this number. It fits the reserve of the descriptor budget. */
const DESCRIPTORS_MAX = 32

interface OpenFile {
  readonly descriptor: number
  userCount: number
}

/** Keeps the most recently opened files open, so that most reads need no `open`. */
export class DescriptorCache {
  readonly #open: (id: number) => number
  /** Oldest first. */
  readonly #files = new Map<number, OpenFile>()

  constructor(open: (id: number) => number) {
    this.#open = open
  }

  /** A descriptor that is valid until the next call. Throws if the file cannot be opened. */
  get(id: number): number {
    return this.#fileOf(id).descriptor
  }

  /** A descriptor that is valid until `release`. Throws if the file cannot be opened. */
  acquire(id: number): number {
    const file = this.#fileOf(id)
    file.userCount++
    return file.descriptor
  }

  release(id: number): void {
    const file = this.#files.get(id)
    if (file !== undefined) file.userCount--
  }

  /** Closes a file, unless it is in use. */
  evict(id: number): void {
    const file = this.#files.get(id)
    if (file === undefined || file.userCount > 0) return
    this.#files.delete(id)
    closeSync(file.descriptor)
  }

  /** Closes all files. No operation may be in flight. */
  close(): void {
    for (const { descriptor } of this.#files.values()) closeSync(descriptor)
    this.#files.clear()
  }

  #fileOf(id: number): OpenFile {
    const known = this.#files.get(id)
    if (known !== undefined) return known
    for (const oldest of this.#files.keys()) {
      if (this.#files.size < DESCRIPTORS_MAX) break
      this.evict(oldest)
    }
    const file = { descriptor: this.#openOrMakeRoom(id), userCount: 0 }
    this.#files.set(id, file)
    return file
  }

  /**
   * Opens a file. A failed read is fatal, so if the process has no free descriptor, the idle cached
   * descriptors are closed first.
   */
  #openOrMakeRoom(id: number): number {
    try {
      return this.#open(id)
    } catch (error) {
      if (failureKind(error) !== 'NO_DESCRIPTORS') throw error
      for (const other of this.#files.keys()) this.evict(other)
      return this.#open(id)
    }
  }
}
