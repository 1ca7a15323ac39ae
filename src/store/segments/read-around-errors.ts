import { isBytes } from '../../base/any-realm.js'
import { type Steps, wait } from '../../base/scheduling/steps.js'
import type { FileSpan, SegmentFiles } from '../../ports/segment-files.js'
import { CorruptSegment, UnreadableSegment } from './corrupt-segment.js'

/** The unit in which a read fails. */
const PAGE_BYTES = 4096

/** The part of a file from `error.offset` to `end` could not be read. */
export interface ReadFault {
  readonly error: CorruptSegment
  readonly end: number
}

export interface PartialRead {
  /** As long as the span, with zeros in place of the faults. */
  readonly bytes: Uint8Array
  readonly faults: readonly ReadFault[]
}

/** The error that explains why a range of the file is corrupt, if a read of it failed. */
export const faultIn = (
  faults: readonly ReadFault[],
  offset: number,
  end: number,
): CorruptSegment | undefined =>
  faults.find((fault) => fault.error.offset < end && fault.end > offset)?.error

/**
 * Reads as much of a span as the disk returns. Checksums then decide whether anything of value is
 * missing. Throws errors that say nothing about the contents, such as a closed backend.
 */
export function* readAroundErrors(
  files: SegmentFiles,
  span: FileSpan,
  buffer?: Uint8Array,
): Steps<PartialRead> {
  const whole = yield* tryRead(files, span, buffer)
  if (isBytes(whole) && whole.length === span.length) {
    return { bytes: whole, faults: [] }
  }
  const { id } = span
  const bytes = new Uint8Array(span.length)
  const faults: ReadFault[] = []
  const spanEnd = span.offset + span.length
  for (let offset = span.offset, end = 0; offset < spanEnd; offset = end) {
    end = Math.min(spanEnd, offset - (offset % PAGE_BYTES) + PAGE_BYTES)
    const page = yield* tryRead(files, { ...span, offset, length: end - offset })
    if (page instanceof UnreadableSegment) {
      faults.push({ error: page, end })
      continue
    }
    bytes.set(page, offset - span.offset)
    if (offset + page.length === end) continue
    end = spanEnd
    const error = new CorruptSegment(files.pathOf(id), offset + page.length, TRUNCATED)
    faults.push({ error, end })
  }
  return { bytes, faults }
}

const TRUNCATED = 'the file is truncated'

function* tryRead(
  files: SegmentFiles,
  span: FileSpan,
  buffer?: Uint8Array,
): Steps<Uint8Array | UnreadableSegment> {
  try {
    return yield* wait<Uint8Array>((done) => files.read(span, done, buffer))
  } catch (error) {
    if (error instanceof UnreadableSegment) return error
    throw error
  }
}
