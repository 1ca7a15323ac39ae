import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { type DiffLine, diffText } from './line-diff.js'
import { bestFormat, formatValue, supportsFormat, type ValueFormat } from './value-formats.js'

/** Diffs two values in a format that both support and that reveals the change. */
export function diffValues(before: ByteString, after: ByteString): DiffLine[] {
  const best = bestFormat(after)
  // JSON is pretty-printed first, so that a changed field is one line.
  const forms: readonly ValueFormat[] = bestFormat(before) === best ? [best, 'text'] : ['text']
  for (const form of forms) {
    if (!supportsFormat(form, before) || !supportsFormat(form, after)) continue
    const lines = diffText(formatValue(form, before) ?? '', formatValue(form, after) ?? '')
    // A format may hide the change: whitespace in JSON, or `managedFields` in a Kubernetes object.
    if (lines.some(({ kind }) => kind !== 'same')) return lines
  }
  return diffText(formatValue('hex', before) ?? '', formatValue('hex', after) ?? '')
}
