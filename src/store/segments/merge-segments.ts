import type { Steps } from '../../base/scheduling/steps.js'
import type { Segment } from './segment.js'
import type { Merge, SegmentSet } from './segment-set.js'
import { SegmentWriter } from './segment-writer.js'

/** The output is synced at this interval, so that a WAL write never waits for much of it. */
const SYNC_BYTES = 4 * 1024 * 1024

type Check = (outputBytes: number) => void

/**
 * Copies the live rows of adjacent sealed segments into a new, durable segment, which no list names
 * yet. `check` is called between blocks with the size of the output so far, and may throw to
 * abandon the merge. Throws CorruptSegment, or the error of a failed write.
 */
export function* mergeSegments(
  set: SegmentSet,
  inputs: readonly Segment[],
  check: Check,
): Steps<Merge> {
  if (inputs.every(({ liveBytes }) => liveBytes === 0)) return { inputs, output: undefined }
  const output = set.newSegment()
  try {
    const writer = SegmentWriter.create(output)
    for (const input of inputs) yield* copyRows(input, writer, check)
    // A compaction may have deleted all rows before they were copied.
    if (output.table.count > 0) {
      output.index = yield* writer.seal()
      output.rowCount = output.table.count
      return { inputs, output }
    }
  } catch (error) {
    output.discard()
    throw error
  }
  output.discard()
  return { inputs, output: undefined }
}

function* copyRows(input: Segment, writer: SegmentWriter, check: Check): Steps {
  const until = input.rowCount
  const buffer = input.blockBuffer()
  let block = input.firstLiveBlock({ from: 0, until })
  while (block !== undefined) {
    const { rows } = yield* input.readBlock(block, input.deleted, buffer)
    for (const row of rows) writer.add(row)
    yield* writer.unsyncedBytes >= SYNC_BYTES ? writer.sync() : writer.write()
    check(writer.segment.table.offset(writer.segment.table.count))
    block = input.firstLiveBlock({ from: block.until, until })
  }
}
