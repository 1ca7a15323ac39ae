import { visibleText } from '../../../base/format/visible-text.js'

/** A table without borders: the line of titles, then one line per row. Cells are escaped. */
export function alignedLines(
  columns: readonly string[],
  rows: readonly (readonly string[])[],
): readonly string[] {
  const titles = columns.map((title) => title.toUpperCase())
  const all = [titles, ...rows.map((cells) => cells.map(visibleText))]
  const widths = titles.map((_, at) =>
    all.reduce((width, cells) => Math.max(width, cells[at]?.length ?? 0), 0),
  )
  return all.map((cells) =>
    cells
      .map((cell, at) => cell.padEnd(widths[at] ?? 0))
      .join('  ')
      .trimEnd(),
  )
}
