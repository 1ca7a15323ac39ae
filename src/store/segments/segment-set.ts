import { mark } from '../../base/fault-injection/buggify.js'
import { invariant } from '../../base/invariant.js'
import { type Steps, startSteps } from '../../base/scheduling/steps.js'
import type { NewValue, Row } from '../../core/mvcc/rows.js'
import type { EngineBatch } from '../../ports/key-value-engine.js'
import type { SegmentFiles } from '../../ports/segment-files.js'
import type { SpaceGate } from '../../ports/space-gate.js'
import type { LoadedSegments } from './load-segments.js'
import { type SealedIndex, Segment } from './segment.js'
import { deleteSegment, putDeletedChunk, putSegment } from './segment-list.js'
import { SegmentWriter } from './segment-writer.js'

/** Adjacent sealed segments, and the durable segment with their live rows, if they had any. */
export interface Merge {
  readonly inputs: readonly Segment[]
  readonly output: Segment | undefined
}

/** What one batch changes, apart from appending rows. */
export interface SegmentChanges {
  /** The rows to delete: main and sub revisions in alternation. */
  readonly deletions: readonly number[]
  readonly merges: readonly Merge[]
}

/** The location of a row. */
export interface RowLocation {
  readonly segment: Segment
  readonly position: number
}

/**
 * The segments of a backend, in revision order. They change in three steps per batch: `append`
 * makes rows durable, `commit` makes all changes visible and adds them to the engine's batch, and
 * `onDurable` removes the files that are no longer listed.
 *
 * A deletion is recorded in the list, atomically with the rest of the batch, and a merge drops only
 * deleted rows. A tombstone therefore never disappears before the older rows of its key.
 */
export class SegmentSet {
  readonly files: SegmentFiles
  /** Read-only outside this class. */
  segments: readonly Segment[] = []
  /** Size of all records, including deleted ones. Read-only outside this class. */
  storedBytes = 0
  readonly #space: SpaceGate | undefined
  #writer: SegmentWriter | undefined
  #nextId: number | undefined
  /** Files that the next durable batch makes obsolete. */
  #unlisted: Segment[] = []
  /** Whether the open segment may have bytes after its valid end, left by a crash. */
  #hasTail = false
  /** The segments that `append` has changed, each with its index if it was sealed. */
  readonly #appended = new Map<Segment, SealedIndex | undefined>()

  /** With `space`, `append` waits while the disk is full. */
  constructor(files: SegmentFiles, space?: SpaceGate) {
    this.files = files
    this.#space = space
  }

  /** Adopts the segments that a start has found. Call this once, before any change. */
  restore({ segments, writer, unlistedIds, nextId }: LoadedSegments): void {
    invariant(this.#nextId === undefined, 'the segments are restored once')
    this.segments = segments
    this.storedBytes = segments.reduce((sum, segment) => sum + segment.storedBytes, 0)
    this.#writer = writer
    this.#hasTail = writer !== undefined
    this.#nextId = nextId
    this.#unlisted = unlistedIds.map((id) => new Segment(this.files, id))
  }

  /** Whether files are waiting for a durable batch before they can be removed. */
  get hasUnlistedFiles(): boolean {
    return this.#unlisted.length > 0
  }

  /** The first row at or after a revision, even a deleted one; undefined if there is none. */
  seek(main: number, sub: number): RowLocation | undefined {
    const { segments } = this
    let low = 0
    let high = segments.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const { table, rowCount } = segments[middle] as Segment
      if (table.isBefore(rowCount - 1, main, sub)) low = middle + 1
      else high = middle
    }
    const segment = segments[low]
    return segment && { segment, position: segment.table.lowerBound(main, sub) }
  }

  /** The row of a revision; undefined if it does not exist or is deleted. */
  find(main: number, sub: number): RowLocation | undefined {
    const found = this.seek(main, sub)
    if (found === undefined) return undefined
    const { segment, position } = found
    const isSame = segment.table.main(position) === main && segment.table.sub(position) === sub
    return isSame && !segment.deleted.has(position) ? found : undefined
  }

  /** A segment without a file, with an id that no other has. */
  newSegment(): Segment {
    invariant(this.#nextId !== undefined, 'the segments are restored before they change')
    return new Segment(this.files, this.#nextId++)
  }

  /**
   * Writes rows that are newer than all others, and makes them durable. With `seals`, the open
   * segment is then sealed even if it is not full. With `isTransient`, a row is used only until the
   * next one is requested.
   */
  *append(rows: Iterable<Row<NewValue>>, seals: boolean, isTransient = false): Steps {
    let sealing: Steps | undefined
    try {
      for (const row of rows) {
        const writer = this.#openWriter()
        writer.add(row, isTransient)
        if (writer.isFull) {
          if (sealing !== undefined) yield* sealing
          sealing = startSteps(this.#seal(writer))
          // A bulk load fills the next segment while the disk syncs this one.
          if (!isTransient) yield* sealing
        } else if (writer.isWriteDue) yield* writer.write()
      }
    } finally {
      if (sealing !== undefined) yield* sealing
    }
    if (this.#writer === undefined) return
    if (seals) yield* this.#seal(this.#openWriter())
    else yield* this.#writer.sync()
  }

  #openWriter(): SegmentWriter {
    this.#writer ??= SegmentWriter.create(this.newSegment())
    this.#writer.space = this.#space
    const { segment } = this.#writer
    if (this.#hasTail) this.files.truncate(segment.id, segment.recordsEnd)
    this.#hasTail = false
    // Only the first row of a batch, or a seal without rows, finds no uncommitted row.
    if (segment.table.count === segment.rowCount) this.#appended.set(segment, undefined)
    return this.#writer
  }

  *#seal(writer: SegmentWriter): Steps {
    this.#writer = undefined
    this.#appended.set(writer.segment, yield* writer.seal())
    mark('segments/sealed')
  }

  /** Makes the appended rows readable, applies `changes`, and records both in `batch`. */
  commit(batch: EngineBatch, { deletions, merges }: SegmentChanges): void {
    const unsyncedBytes = this.#writer?.unsyncedBytes ?? 0
    invariant(unsyncedBytes === 0, 'rows are durable before the segment list names them')
    for (const [segment, index] of this.#appended) this.#publish(batch, segment, index)
    this.#appended.clear()
    const changedChunks = new Map<Segment, Set<number>>()
    for (let at = 0; at < deletions.length; at += 2) {
      const found = this.find(deletions[at] as number, deletions[at + 1] as number)
      invariant(found !== undefined, 'a row in the key index is in a segment, and deleted once')
      const { segment, position } = found
      const chunks = changedChunks.get(segment) ?? new Set()
      changedChunks.set(segment, chunks.add(segment.deleted.add(position)))
      segment.countGarbage(position)
    }
    for (const [segment, chunks] of changedChunks) {
      for (const number of chunks) putDeletedChunk(batch, segment, number)
    }
    for (const merge of merges) this.#replace(batch, merge)
  }

  #publish(batch: EngineBatch, segment: Segment, index: SealedIndex | undefined): void {
    invariant(segment.index === undefined, 'a sealed segment does not change')
    if (segment.rowCount === 0) {
      const isNewest = this.seek(segment.table.main(0), segment.table.sub(0)) === undefined
      invariant(isNewest, 'segments are appended in revision order')
      this.segments = [...this.segments, segment]
    }
    this.storedBytes -= segment.storedBytes
    segment.rowCount = segment.table.count
    segment.index = index
    this.storedBytes += segment.storedBytes
    putSegment(batch, segment)
  }

  #replace(batch: EngineBatch, { inputs, output }: Merge): void {
    const first = this.segments.indexOf(inputs[0] as Segment)
    const areAdjacent = inputs.every((input, at) => this.segments[first + at] === input)
    invariant(areAdjacent, 'a merge replaces adjacent segments')
    const areSealed = inputs.every(({ index }) => index !== undefined)
    invariant(areSealed, 'only sealed segments are merged')
    mark(output === undefined ? 'segments/dropped' : 'segments/merged')
    if (output !== undefined) {
      this.#copyDeletions(inputs, output)
      putSegment(batch, output)
      for (const number of output.deleted.chunks.keys()) putDeletedChunk(batch, output, number)
    }
    const liveBytes = inputs.reduce((sum, input) => sum + input.liveBytes, 0)
    invariant(liveBytes === (output?.liveBytes ?? 0), 'a merge keeps every live row')
    for (const input of inputs) {
      deleteSegment(batch, input)
      this.storedBytes -= input.storedBytes
      this.#unlisted.push(input)
    }
    this.storedBytes += output?.storedBytes ?? 0
    this.segments = this.segments.toSpliced(first, inputs.length, ...(output ? [output] : []))
  }

  /** Deletes the rows of a merge's output that were deleted after they had been copied. */
  #copyDeletions(inputs: readonly Segment[], output: Segment): void {
    if (inputs.reduce((sum, input) => sum + input.liveBytes, 0) === output.storedBytes) return
    mark('segments/deleted-during-merge')
    const { table } = output
    for (let position = 0; position < output.rowCount; position++) {
      if (this.find(table.main(position), table.sub(position)) !== undefined) continue
      output.deleted.add(position)
      output.countGarbage(position)
    }
  }

  /** The last commit is durable in the engine, so no restart needs the files that it unlisted. */
  onDurable(): void {
    for (const segment of this.#unlisted) segment.discard()
    this.#unlisted = []
  }

  /** Drops all segments from memory, and leaves their files. No row is found afterwards. */
  discardTables(): void {
    this.segments = []
  }

  /** Frees the write buffer. No batch may be in flight. */
  releaseBuffer(): void {
    this.#writer?.releaseBuffer()
  }
}
