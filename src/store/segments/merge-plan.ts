import type { Segment } from './segment.js'
import { INDEX_BYTES_MAX } from './segment-index.js'

/** What the plan needs to know of a segment. */
export type SegmentSizes = Pick<
  Segment,
  'garbageBytes' | 'garbageCount' | 'index' | 'liveBytes' | 'rowCount'
>

/** A segment with at most this share of the full size is merged with its neighbours. */
const SMALL_SHARE = 1 / 8
/** The open segment is sealed for a merge only if that frees this share of the full size. */
const OPEN_GARBAGE_SHARE = 1 / 16

/** Whether a merge of the segment would write no more bytes than it frees. */
export const isMostlyGarbage = ({ garbageBytes, liveBytes }: SegmentSizes): boolean =>
  garbageBytes >= liveBytes

/** Whether it is worth sealing the open segment early, so that it can be merged. */
export const isWorthSealing = (open: SegmentSizes, segmentBytes: number): boolean =>
  isMostlyGarbage(open) && open.garbageBytes >= segmentBytes * OPEN_GARBAGE_SHARE

const liveIndexBytes = ({ garbageCount, index, rowCount }: SegmentSizes): number =>
  (index?.bytes ?? 0) * (1 - garbageCount / rowCount)

/** Approximate size of the segment that a merge of these would write. */
export const mergedBytes = (inputs: readonly SegmentSizes[]): number =>
  inputs.reduce((sum, input) => sum + input.liveBytes + liveIndexBytes(input), 0)

/**
 * Chooses adjacent sealed segments whose live rows fit into one segment and into `budgetBytes`;
 * none if no such merge is useful. Segments without live rows come first, because they free space
 * without a write.
 */
export function planMerge<Each extends SegmentSizes>(
  segments: readonly Each[],
  segmentBytes: number,
  isWasteful: (segment: Each) => boolean,
  budgetBytes = Number.POSITIVE_INFINITY,
): readonly Each[] {
  const sealed = segments.filter(({ index }) => index !== undefined)
  const isEmpty = (at: number): boolean => sealed[at]?.liveBytes === 0
  /** The share of a full segment that the live rows would take, by data or by index. */
  const shares = sealed.map((each) =>
    Math.max(each.liveBytes / segmentBytes, liveIndexBytes(each) / INDEX_BYTES_MAX),
  )
  const fits = (from: number, until: number): boolean =>
    mergedBytes(sealed.slice(from, until)) <= budgetBytes
  const shareAt = (at: number): number => shares[at] ?? Number.POSITIVE_INFINITY
  const isSmall = (at: number): boolean => shareAt(at) <= SMALL_SHARE
  const isUseful = (at: number): boolean => isSmall(at) || isWasteful(sealed[at] as Each)

  let from = sealed.findIndex((_, at) => isEmpty(at))
  let until = from + 1
  if (from >= 0) {
    while (isEmpty(until)) until++
    return sealed.slice(from, until)
  }
  from = sealed.findIndex(
    (each, at) =>
      (isWasteful(each) && fits(at, at + 1)) ||
      (isSmall(at) && isSmall(at + 1) && fits(at, at + 2)),
  )
  if (from < 0) return []
  until = from + 1
  let share = shareAt(from)
  while (share + shareAt(until) <= 1 && isUseful(until) && fits(from, until + 1))
    share += shareAt(until++)
  while (share + shareAt(from - 1) <= 1 && isUseful(from - 1) && fits(from - 1, until))
    share += shareAt(--from)
  return sealed.slice(from, until)
}
