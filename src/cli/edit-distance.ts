/**
 * Levenshtein distance: the number of insertions, deletions and substitutions between two words.
 */
export function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, at) => at)
  for (let at = 0; at < from.length; at++) {
    const next = [at + 1]
    for (let column = 0; column < to.length; column++) {
      const isSame = from.charAt(at) === to.charAt(column)
      const [across = 0, above = 0, left = 0] = [row[column], row[column + 1], next[column]]
      next.push(isSame ? across : Math.min(across, above, left) + 1)
    }
    row = next
  }
  return row[to.length] ?? 0
}
