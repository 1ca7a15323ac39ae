/** Tables with borders, as etcd's tools draw them since 3.7. */

export interface Table {
  readonly header: readonly string[]
  readonly rows: readonly (readonly string[])[]
  /** Left-aligns the first column, which holds names. By default all cells are right-aligned. */
  readonly isNamed?: boolean
}

function centred(text: string, width: number): string {
  const before = Math.floor((width - text.length) / 2)
  return text.padStart(text.length + before).padEnd(width)
}

export function tableText({ header, rows, isNamed = false }: Table): string {
  const titles = header.map((title) => title.replaceAll('_', ' ').toUpperCase())
  const widths = titles.map((title, at) =>
    rows.reduce((width, row) => Math.max(width, row[at]?.length ?? 0), title.length),
  )
  const border = (left: string, cross: string, right: string): string =>
    `${left}${widths.map((width) => '─'.repeat(width + 2)).join(cross)}${right}\n`
  const line = (cells: readonly string[]): string =>
    `│${cells.map((cell) => ` ${cell} `).join('│')}│\n`
  const cellOf = (row: readonly string[], width: number, at: number): string =>
    isNamed && at === 0 ? (row[at] ?? '').padEnd(width) : (row[at] ?? '').padStart(width)
  return [
    border('┌', '┬', '┐'),
    line(titles.map((title, at) => centred(title, widths[at] ?? 0))),
    rows.length === 0 ? '' : border('├', '┼', '┤'),
    ...rows.map((row) => line(widths.map((width, at) => cellOf(row, width, at)))),
    border('└', '┴', '┘'),
  ].join('')
}
