import type { Steps } from '../../base/scheduling/steps.js'
import type { Segment } from './segment.js'
import type { SegmentSet } from './segment-set.js'
import { SegmentView } from './segment-view.js'

/**
 * One pass over the segments that exist at its start: yields, for each chunk, the steps that verify
 * it. Nothing is pinned between chunks, and segments that were merged meanwhile are skipped.
 */
export function* scrubChunks(set: Pick<SegmentSet, 'segments'>): Generator<Steps<unknown>> {
  for (const segment of set.segments) yield* chunksOf(segment)
}

function* chunksOf(segment: Segment): Generator<Steps<unknown>> {
  for (const chunk of new SegmentView(segment, { isUncached: true }).fileChunks()) {
    if (segment.isObsolete) return
    yield chunk
  }
}
