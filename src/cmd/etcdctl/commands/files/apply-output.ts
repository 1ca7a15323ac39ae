/** Prints the difference and the result of `etcdctl apply`. */
import { diffLines } from 'diff'
import { toBase64 } from '../../../../base/bytes/byte-string.js'
import { yamlEntry } from '../../../../key-restore/files/yaml-entry.js'
import type { Session } from '../../session/session.js'
import type { ApplyPlan, Change } from './plan.js'

/** With more differing lines, comparing takes too long, and both values are shown whole. */
const EDITS_MAX = 500
const OUTPUT_LENGTH_MAX = 64 * 1024

/** Prints the lines that would differ between YAML exports before and after the changes. */
export function printDifference({ console }: Session, changes: readonly Change[]): void {
  let text = ''
  for (const change of changes) {
    text += differenceOf(change)
    if (text.length < OUTPUT_LENGTH_MAX) continue
    console.out(text)
    text = ''
  }
  console.out(text)
}

function differenceOf({ key, before, wanted }: Change): string {
  const old = before === undefined ? '' : yamlEntry({ key, value: before })
  const next = wanted === undefined ? '' : yamlEntry({ key, value: wanted.value })
  const hasBlocks = isMultiline(old) && isMultiline(next)
  const parts = hasBlocks ? diffLines(old, next, { maxEditLength: EDITS_MAX }) : undefined
  if (parts === undefined) return marked('-', old) + marked('+', next)
  return parts
    .map(({ added, removed, value }) => marked(added ? '+' : removed ? '-' : ' ', value))
    .join('')
}

const isMultiline = (lines: string): boolean => lines.indexOf('\n') < lines.length - 1

const marked = (sign: string, lines: string): string =>
  lines && `${sign} ${isMultiline(lines) ? lines.replace(/\n(?!$)/g, `\n${sign} `) : lines}`

/** `revisions` are those of the transactions, in ascending order; undefined = a dry run. */
export function printResult(
  session: Session,
  plan: ApplyPlan,
  revisions: readonly number[] | undefined,
): void {
  const { changes, unchanged, leased } = plan
  const created = changes.filter(({ before }) => before === undefined).length
  const deleted = changes.filter(({ wanted }) => wanted === undefined).length
  const counts = { created, changed: changes.length - created - deleted, deleted, unchanged }
  const base64 = (bytes: string | undefined) => bytes && toBase64(bytes)
  session.print({
    simple() {
      const summary = Object.entries(counts).map(([name, count]) => `${count} ${name}`)
      return `${headingOf(revisions)}: ${summary.join(', ')}.\n`
    },
    json() {
      const listed = changes.map(({ key, before, wanted }) => ({
        key: base64(key),
        before: base64(before),
        after: base64(wanted?.value),
      }))
      const result = { dryRun: revisions === undefined, revisions: revisions ?? [], ...counts }
      return `${JSON.stringify({ ...result, leased: leased.map(base64), changes: listed })}\n`
    },
  })
}

function headingOf(revisions: readonly number[] | undefined): string {
  if (revisions === undefined) return 'Dry run'
  const { length, 0: first } = revisions
  if (length < 2) return length === 0 ? 'No difference' : `Applied at revision ${first}`
  return `Applied in ${length} transactions, from revision ${first} to ${revisions.at(-1)}`
}
