/** Writes CSV files that a spreadsheet opens without running a cell as a formula. */
import Papa from 'papaparse'

/**
 * A cell that a spreadsheet would run as a formula. Leading apostrophes match too, so that escaping
 * is reversible.
 */
const FORMULA = /^'*[=+\-@\t\r]/

const escapeFormula = (text: string): string => (FORMULA.test(text) ? `'${text}` : text)

/** One RFC 4180 record with its line ending. A formula is escaped with a leading apostrophe. */
export const csvLine = (...cells: readonly string[]): string =>
  `${Papa.unparse([cells.map(escapeFormula)])}\r\n`

/** The original text of a cell that `csvLine` wrote. */
export const unescapeFormula = (cell: string): string =>
  cell.startsWith("'") && FORMULA.test(cell) ? cell.slice(1) : cell
