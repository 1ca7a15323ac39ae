import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import type { DiffLine } from '../../data/values/line-diff.js'
import { diffValues } from '../../data/values/value-diff.js'
import { h } from '../../page/elements.js'

/** Unchanged lines shown around each change. */
const CONTEXT_LINES = 3
/** Counts the lines that are shown, so that a change at the end of a long value is not hidden. */
const LINES_MAX = 2000
const MARKS = { same: '  ', removed: '- ', added: '+ ' } as const

/** Shows a line diff from `before` to `after`. */
export function diffBox(before: ByteString, after: ByteString): HTMLElement {
  if (before === after) return h('p', { class: 'state' }, 'The values are identical.')
  const lines = diffValues(before, after)
  const shown = lines.map((line, at) => isNear(lines, at) || line.kind !== 'same')
  const box = h('pre', { class: 'difference', tabindex: 0, 'aria-label': 'Difference' })
  let wasShown = true
  let count = 0
  for (const [at, { kind, text }] of lines.entries()) {
    if (shown[at] === true && ++count > LINES_MAX) break
    if (shown[at] === true) {
      const tag = kind === 'removed' ? 'del' : kind === 'added' ? 'ins' : 'span'
      box.append(h(tag, {}, `${MARKS[kind]}${text}\n`))
    } else if (wasShown) box.append(h('span', { class: 'gap' }, '  …\n'))
    wasShown = shown[at] === true
  }
  if (count > LINES_MAX)
    box.append(h('span', { class: 'gap' }, '  … further changes are not shown'))
  return box
}

const isNear = (lines: readonly DiffLine[], at: number): boolean =>
  lines
    .slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1)
    .some(({ kind }) => kind !== 'same')
