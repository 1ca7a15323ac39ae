import type { Console } from './console.js'
import { OutputBuffer } from './output-buffer.js'
import { type OutputFormat, unsupportedFormat } from './output-format.js'
import { type Table, tableText } from './table.js'

/**
 * Output with its final newline: a string, or a function that writes it. Use a function for keys,
 * values, and anything else that grows with the data.
 */
export type Output = string | ((out: OutputBuffer) => void)

/**
 * The result of a command, with one renderer for each `--write-out` format that it supports.
 * `isHex` requests hexadecimal ids.
 */
export interface Printable {
  readonly simple: () => Output
  readonly fields?: (isHex: boolean) => Output
  readonly json?: (isHex: boolean) => Output
  readonly table?: () => Table
  readonly protobuf?: () => Output
}

/** Prints a result. Throws a CommandFailure if it does not support the format. */
export function printResult(
  console: Pick<Console, 'out'>,
  result: Printable,
  format: OutputFormat,
  isHex = false,
): void {
  const output = result[format]?.(isHex)
  if (output === undefined) throw unsupportedFormat(format)
  printOutput(console, typeof output === 'object' ? tableText(output) : output)
}

/** A watch prints many small outputs, so each console keeps its buffer. */
const buffers = new WeakMap<Pick<Console, 'out'>, OutputBuffer>()

/** Prints all of the output before it returns. */
export function printOutput(console: Pick<Console, 'out'>, output: Output): void {
  if (typeof output === 'string') {
    console.out(output)
    return
  }
  const out = buffers.get(console) ?? new OutputBuffer((chunk) => console.out(chunk))
  buffers.set(console, out)
  try {
    output(out)
  } finally {
    out.flush()
  }
}

/** Appends one output to another. */
export function writeOutput(out: OutputBuffer, output: Output): void {
  if (typeof output === 'string') out.text(output)
  else output(out)
}

/** Collects output of a limited size in memory. */
export function outputBytes(output: Output): Uint8Array {
  const chunks: Uint8Array[] = []
  const out = new OutputBuffer((chunk) => chunks.push(new Uint8Array(chunk)))
  writeOutput(out, output)
  out.flush()
  return Buffer.concat(chunks)
}

/** One line of `--write-out=fields`: `"Name" : value`. */
export const fieldLine = (name: string, value: unknown): string => `"${name}" : ${value}\n`
