/** Reads CSV files as spreadsheets and people save them. */
import Papa from 'papaparse'

const SEPARATORS = [',', ';', '\t'] as const
type Separator = (typeof SEPARATORS)[number]
/** Excel's optional first line that declares the separator. */
const SEPARATOR_LINE = /^sep=([,;\t])\r?\n/i
/** The first line ends with a lone CR, as in files from Excel for Mac. */
const ENDS_LINES_WITH_CR = /^[^\r\n]*\r(?!\n)/

/** The first line that has more than separators and blanks. */
const HEADER_LINE = /^.*?[^\s,;].*/m

interface CsvRow {
  /** The 1-based line on which the row starts. */
  readonly line: number
  readonly cells: readonly string[]
}

/** A file's column names and rows. */
interface CsvTable {
  readonly columns: readonly string[]
  readonly rows: readonly CsvRow[]
  /** The header has spaces after its separators, so they were ignored in the whole file. */
  readonly isPadded: boolean
}

/**
 * Parses a CSV file. The header line must contain the column `needed`, which is also how the
 * separator is detected. Errors name the offending line.
 */
export function readCsv(text: string, needed: string): CsvTable {
  const [given = '', named] = SEPARATOR_LINE.exec(text) ?? []
  const body = text.slice(given.length)
  const firstLine = given === '' ? 1 : 2
  const candidates = named === undefined ? SEPARATORS : [named as Separator]
  const [header = ''] = HEADER_LINE.exec(body) ?? []
  for (const separator of candidates) {
    const columns = columnsOf(withoutPadding(header, separator), separator)
    if (!columns.includes(needed)) continue
    const isPadded = header.includes(separator) && !new RegExp(`${separator}[^ ]`).test(header)
    const table = isPadded ? withoutPadding(body, separator) : body
    const rows = parseRows(table, separator, firstLine).slice(1)
    for (const { line, cells } of rows) {
      if (cells.slice(columns.length).some((cell) => cell !== '')) {
        throw new Error(
          `Line ${line} has more cells than the header has columns. Put cells that contain “${separator}” in quotes.`,
        )
      }
    }
    return { columns, rows, isPadded }
  }
  throw new Error(
    `Line ${firstLine} has no column “${needed}”. The header must name the columns: key, value and, if some values are base64, encoding.`,
  )
}

/** Tolerates misplaced quotes, which are expected while the separator is only a guess. */
function columnsOf(header: string, separator: Separator): string[] {
  const [names = []] = Papa.parse<string[]>(header, { delimiter: separator }).data
  return names.map((name) => name.trim().toLowerCase())
}

/** Removes the spaces after each separator, except inside quoted cells. */
function withoutPadding(text: string, separator: Separator): string {
  const cellStart = new RegExp(`(?:(${separator}) *|^(?="))("[^"]*(?:""[^"]*)*")?`, 'gm')
  return text.replace(cellStart, '$1$2')
}

/** The rows that are not blank. `firstLine` is the line number at which `text` starts. */
function parseRows(text: string, separator: Separator, firstLine: number): CsvRow[] {
  const rows: CsvRow[] = []
  let line = firstLine
  let start = 0
  Papa.parse<string[]>(text, {
    delimiter: separator,
    // The parser takes one line ending per file. With LF, a file may mix LF and CRLF.
    newline: ENDS_LINES_WITH_CR.test(text) ? '\r' : '\n',
    step({ data, errors: [error], meta: { cursor } }) {
      const source = text.slice(start, cursor)
      const cells = withoutLineEnding(data, source)
      if (error !== undefined) throw quoteError(error, line)
      if (cells.some((cell) => /^ +"/.test(cell)) && hasIndentedQuote(source, separator))
        throw new Error(`Line ${line} has a space between “${separator}” and a quote.`)
      if (cells.some((cell) => cell.trim() !== '')) rows.push({ line, cells })
      line += source.match(/\r\n|\n|\r/g)?.length ?? 0
      start = cursor
    },
  })
  return rows
}

/** Whether a cell of this row starts with spaces and a quote, without being in quotes itself. */
function hasIndentedQuote(row: string, separator: Separator): boolean {
  const cellStart = new RegExp(`(?:^|${separator})(?:"[^"]*(?:""[^"]*)*"|( +"))`, 'g')
  return [...row.matchAll(cellStart)].some(([, indented]) => indented !== undefined)
}

/** The parser leaves the CR of a CRLF in the last cell, unless that cell is quoted. */
function withoutLineEnding(cells: readonly string[], source: string): readonly string[] {
  const last = cells.at(-1) ?? ''
  const hasLineEnding = last.endsWith('\r') && !/\r"\s*$/.test(source)
  return hasLineEnding ? [...cells.slice(0, -1), last.slice(0, -1)] : cells
}

function quoteError({ code }: Papa.ParseError, line: number): Error {
  return new Error(
    code === 'MissingQuotes'
      ? `The quote that opens in line ${line} is never closed.`
      : `Line ${line} has text after a closing quote. ` +
          'Put the whole cell in quotes, and double each quote inside it.',
  )
}
