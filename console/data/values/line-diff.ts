/** A line-by-line diff of two texts. */
import { diffArrays } from 'diff'

export interface DiffLine {
  readonly kind: 'same' | 'removed' | 'added'
  readonly text: string
}

/** Most added and removed lines to search for. The time grows with the square of this number. */
const EDITS_MAX = 3000

/** Texts that differ in too many lines are shown as one removal followed by one addition. */
export function diffText(before: string, after: string): DiffLine[] {
  const [oldLines, newLines] = [before.split('\n'), after.split('\n')]
  const changes = diffArrays(oldLines, newLines, { maxEditLength: EDITS_MAX })
  if (changes === undefined) return [...lines('removed', oldLines), ...lines('added', newLines)]
  return changes.flatMap(({ added, removed, value }) => {
    if (added) return lines('added', value)
    return lines(removed ? 'removed' : 'same', value)
  })
}

const lines = (kind: DiffLine['kind'], texts: readonly string[]): DiffLine[] =>
  texts.map((text) => ({ kind, text }))
