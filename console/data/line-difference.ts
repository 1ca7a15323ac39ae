/** A line-by-line diff of two texts. */
import { diffArrays } from 'diff'

export interface DifferentLine {
  readonly kind: 'same' | 'removed' | 'added'
  readonly text: string
}

/** Most added and removed lines to search for. The time grows with the square of this number. */
const EDITS_MAX = 3000

/** Texts that differ in too many lines are shown as one removal followed by one addition. */
export function differenceOf(before: string, after: string): DifferentLine[] {
  const [oldLines, newLines] = [before.split('\n'), after.split('\n')]
  const changes = diffArrays(oldLines, newLines, { maxEditLength: EDITS_MAX })
  if (changes === undefined) return [...lines('removed', oldLines), ...lines('added', newLines)]
  return changes.flatMap(({ added, removed, value }) => {
    if (added) return lines('added', value)
    return lines(removed ? 'removed' : 'same', value)
  })
}

const lines = (kind: DifferentLine['kind'], texts: readonly string[]): DifferentLine[] =>
  texts.map((text) => ({ kind, text }))
