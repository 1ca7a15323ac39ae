/** A hunk's header in the default output of `diff`: the old lines, the action and the new lines. */
const HEADER = /^(\d+)(?:,\d+)?([acd])\d+(?:,\d+)?$/

/** Returns NEW, given OLD and the output of `diff OLD NEW`. Throws if `diff` is not for `old`. */
export function applyDiff(old, diff) {
  const oldLines = old.split('\n')
  const newLines = []
  let at = 0
  for (const line of diff.split('\n')) {
    const [, first, action] = HEADER.exec(line) ?? []
    if (first !== undefined) {
      const start = action === 'a' ? Number(first) : Number(first) - 1
      newLines.push(...oldLines.slice(at, start))
      at = start
    } else if (line.startsWith('>')) newLines.push(line.slice(2))
    else if (line.startsWith('<') && line.slice(2) === oldLines[at]) at++
    else if (line !== '---' && line !== '')
      throw new Error(`the diff does not apply at line ${at + 1}: ${line}`)
  }
  return [...newLines, ...oldLines.slice(at)].join('\n')
}
