import type { ByteString } from './byte-string.js'
import { type DifferentLine, differenceOf } from './line-difference.js'
import { bestForm, hasForm, type ValueForm, valueIn } from './value-forms.js'

/** Diffs two values in a format that both support and that reveals the change. */
export function valueDifference(before: ByteString, after: ByteString): DifferentLine[] {
  const best = bestForm(after)
  // JSON is pretty-printed first, so that a changed field is one line.
  const forms: readonly ValueForm[] = bestForm(before) === best ? [best, 'text'] : ['text']
  for (const form of forms) {
    if (!hasForm(form, before) || !hasForm(form, after)) continue
    const lines = differenceOf(valueIn(form, before) ?? '', valueIn(form, after) ?? '')
    // A format may hide the change: whitespace in JSON, or `managedFields` in a Kubernetes object.
    if (lines.some(({ kind }) => kind !== 'same')) return lines
  }
  return differenceOf(valueIn('hex', before) ?? '', valueIn('hex', after) ?? '')
}
