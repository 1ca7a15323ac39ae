import type { DiskFile } from '../../../../src/ports/disk.js'
import type { FileSpan, SegmentFiles } from '../../../../src/ports/segment-files.js'
import type { SimulatedDisk } from './disk.js'

type Done = (failure: Error | undefined) => void
type ReadDone = (failure: Error | undefined, bytes: Uint8Array) => void

export const segmentPath = (directory: string, id: number): string => `${directory}/${id}.seg`

function concatenated(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const chunk of chunks) {
    bytes.set(chunk, at)
    at += chunk.length
  }
  return bytes
}

/** Segment files in a directory of a simulated disk, which tears or loses whatever was not synced. */
export class SimulatedSegmentFiles implements SegmentFiles {
  readonly segmentBytes: number
  readonly #disk: SimulatedDisk
  readonly #directory: string
  readonly #defer: (task: () => void) => void
  /** Files whose names are not durable yet. */
  readonly #unnamed = new Set<number>()
  isClosed = false

  constructor(options: {
    readonly disk: SimulatedDisk
    readonly directory: string
    readonly segmentBytes: number
    readonly defer: (task: () => void) => void
  }) {
    this.#disk = options.disk
    this.#directory = options.directory
    this.segmentBytes = options.segmentBytes
    this.#defer = options.defer
  }

  pathOf(id: number): string {
    return segmentPath(this.#directory, id)
  }

  list(): ReadonlyMap<number, number> {
    const ids = this.#disk
      .list(this.#directory)
      .filter((name) => name.endsWith('.seg'))
      .map((name) => Number.parseInt(name, 10))
    return new Map(ids.map((id) => [id, this.#disk.stat(this.pathOf(id))?.bytes ?? 0]))
  }

  create(id: number, done: Done): void {
    const create = (): void => {
      this.#open(id, true).close()
      this.#unnamed.add(id)
    }
    this.#later(create, done)
  }

  truncate(id: number, bytes: number): void {
    this.#use(id, (file) => file.truncate(bytes))
  }

  readSync({ id, offset, length }: FileSpan): Uint8Array {
    this.#open(id).close()
    const bytes = new Uint8Array(length)
    return bytes.subarray(0, this.#disk.readInto(this.pathOf(id), offset, bytes))
  }

  tryRead(span: FileSpan, into: Uint8Array, at: number): boolean {
    try {
      const bytes = this.readSync(span)
      into.set(bytes, at)
      return bytes.length === span.length
    } catch {
      return false
    }
  }

  read(span: FileSpan, done: ReadDone, buffer?: Uint8Array): void {
    const fits = buffer !== undefined && buffer.length >= span.length
    // A caller that still uses the buffer's previous contents reads garbage.
    if (fits) buffer.fill(0xaa, 0, span.length)
    this.readMany([span], (failure, bytes) => {
      if (fits) buffer.set(bytes)
      done(failure, fits ? buffer.subarray(0, bytes.length) : bytes)
    })
  }

  /** Reads at the latest moment, so that a file that is removed too early fails the read. */
  readMany(spans: readonly FileSpan[], done: ReadDone): void {
    let bytes: Uint8Array = new Uint8Array(0)
    const read = (): void => {
      bytes = concatenated(spans.map((span) => this.readSync(span)))
    }
    this.#later(read, (failure) => done(failure, bytes))
  }

  write(id: number, chunks: readonly Uint8Array[], offset: number, done: Done): void {
    this.#later(() => this.#use(id, (file) => file.writeSync(concatenated(chunks), offset)), done)
  }

  sync(id: number, done: Done): void {
    const sync = (): void => {
      this.#use(id, (file) => file.sync())
      if (this.#unnamed.delete(id)) this.#disk.syncDirectory(this.#directory)
    }
    this.#later(sync, done)
  }

  remove(id: number): void {
    const path = this.pathOf(id)
    if (!this.isClosed && this.#disk.stat(path) !== undefined) this.#disk.remove(path)
  }

  #later(work: () => void, done: Done): void {
    this.#defer(() => {
      let failure: Error | undefined
      try {
        work()
      } catch (error) {
        failure = error as Error
      }
      done(failure)
    })
  }

  #use(id: number, work: (file: DiskFile) => void): void {
    const file = this.#open(id)
    try {
      work(file)
    } finally {
      file.close()
    }
  }

  #open(id: number, create = false): DiskFile {
    if (this.isClosed) throw new Error('the backend is closed')
    return this.#disk.open(this.pathOf(id), { create, isDurable: false })
  }
}
