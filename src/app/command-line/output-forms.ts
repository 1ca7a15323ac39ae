import { CommandFailure, EXIT } from './command-failure.js'
import type { FlagValues } from './flag.js'

/** The values of `--write-out`. */
export const FORMS = ['fields', 'json', 'protobuf', 'simple', 'table'] as const
export type Form = (typeof FORMS)[number]

/** The format selected by `--write-out`. */
export function formOf(values: FlagValues): Form {
  const given = values.text('write-out')
  const form = FORMS.find((one) => one === given)
  if (form === undefined) throw new CommandFailure('unsupported output format', EXIT.badFeature)
  return form
}

/** The error for a command that does not support this format. */
export const unsupported = (form: Form): CommandFailure =>
  new CommandFailure(`${form} not supported as output format`, EXIT.badFeature)
