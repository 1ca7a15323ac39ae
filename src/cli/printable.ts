import { isBytes } from '../base/any-realm.js'
import { textFromBytes } from '../base/bytes/byte-text.js'
import type { Console } from './console.js'
import { type OutputFormat, unsupportedFormat } from './output-format.js'
import { type Table, tableText } from './table.js'

/**
 * The result of a command, with one renderer for each `--write-out` format that it supports.
 * Strings include their final newline. `isHex` requests hexadecimal ids.
 */
export interface Printable {
  readonly simple: () => string
  readonly fields?: (isHex: boolean) => string
  readonly json?: (isHex: boolean) => string
  readonly table?: () => Table
  readonly protobuf?: () => Uint8Array
}

/** Prints a result. Throws a CommandFailure if it does not support the format. */
export function printResult(
  console: Pick<Console, 'out'>,
  result: Printable,
  format: OutputFormat,
  isHex = false,
): void {
  const written = result[format]?.(isHex)
  if (written === undefined) throw unsupportedFormat(format)
  if (typeof written === 'string') console.out(written)
  else console.out(isBytes(written) ? textFromBytes(written) : tableText(written))
}

/** One line of `--write-out=fields`: `"Name" : value`. */
export const fieldLine = (name: string, value: unknown): string => `"${name}" : ${value}\n`
