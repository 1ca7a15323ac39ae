import type { ByteString } from '../../data/byte-string.js'
import type { DiffLine } from '../../data/values/line-diff.js'
import { diffValues } from '../../data/values/value-diff.js'
import { h } from '../../page/elements.js'

/** Unchanged lines shown around each change. */
const CONTEXT_LINES = 3
const LINES_MAX = 2000
const MARKS = { same: '  ', removed: '- ', added: '+ ' } as const

/** Shows a line diff from `before` to `after`. */
export function diffBox(before: ByteString, after: ByteString): HTMLElement {
  if (before === after) return h('p', { class: 'state' }, 'There is no difference.')
  const lines = diffValues(before, after)
  const shown = lines.map((line, at) => isNear(lines, at) || line.kind !== 'same')
  const box = h('pre', { class: 'difference', tabindex: 0, 'aria-label': 'Difference' })
  let wasShown = true
  for (const [at, { kind, text }] of lines.slice(0, LINES_MAX).entries()) {
    if (shown[at] === true) {
      const tag = kind === 'removed' ? 'del' : kind === 'added' ? 'ins' : 'span'
      box.append(h(tag, {}, `${MARKS[kind]}${text}\n`))
    } else if (wasShown) box.append(h('span', { class: 'gap' }, '  …\n'))
    wasShown = shown[at] === true
  }
  if (lines.length > LINES_MAX) box.append(h('span', { class: 'gap' }, '  … and more'))
  return box
}

const isNear = (lines: readonly DiffLine[], at: number): boolean =>
  lines
    .slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1)
    .some(({ kind }) => kind !== 'same')
