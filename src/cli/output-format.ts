import { CommandFailure, EXIT } from './command-failure.js'
import type { FlagValues } from './flag.js'

/** The values of `--write-out`. */
export const OUTPUT_FORMATS = ['fields', 'json', 'protobuf', 'simple', 'table'] as const
export type OutputFormat = (typeof OUTPUT_FORMATS)[number]

/** The format selected by `--write-out`. */
export function outputFormatOf(values: FlagValues): OutputFormat {
  const given = values.text('write-out')
  const form = OUTPUT_FORMATS.find((one) => one === given)
  if (form === undefined) throw new CommandFailure('unsupported output format', EXIT.badFeature)
  return form
}

/** The error for a command that does not support this format. */
export const unsupportedFormat = (form: OutputFormat): CommandFailure =>
  new CommandFailure(`${form} not supported as output format`, EXIT.badFeature)
