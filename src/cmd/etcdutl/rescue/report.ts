import { shellWord } from '../../../base/format/shell-word.js'
import { visibleJson, visibleText } from '../../../base/format/visible-text.js'
import { idToHex } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'
import type { Printable } from '../../../cli/printable.js'
import { entryText } from './entry-text.js'
import type { Loss } from './loss.js'
import { coverageOf, type Missing, missingIn, type Survivor } from './survivor.js'

/** Lost writes and lines of damage listed per directory. The rest are only counted. */
const NAMED_MAX = 5

export interface Unreadable {
  readonly dataDir: string
  readonly why: string
}

export interface Findings {
  /** The newest first; at least one. */
  readonly survivors: readonly Survivor[]
  readonly unreadable: readonly Unreadable[]
  /** The command that creates a new cluster; undefined if this run already does. */
  readonly rescueCommand: string | undefined
  /** What the new cluster lacks; undefined if this run creates none. */
  readonly loss: Loss | undefined
}

const nameOf = ({ id, members }: Survivor): string =>
  members.find((member) => member.id === id)?.name || idToHex(id)

const counted = (count: number, one: string, more = `${one}s`): string =>
  `${count} ${count === 1 ? one : more}`

/** `put /a; put /b; and 7 more`. */
function writesText({ count, entries }: Missing): string {
  const texts = entries.flatMap((entry) => entryText(entry) ?? [])
  const hidden = count - entries.length
  const left = texts.length - NAMED_MAX
  return [
    ...texts.slice(0, NAMED_MAX),
    ...(left > 0 ? [`and ${left} more`] : []),
    ...(hidden > 0 ? [`and ${hidden} that only its snapshot has`] : []),
  ].join('; ')
}

/** For each other survivor, the entries that are lost by choosing this one. */
function lossesOf(survivor: Survivor, others: readonly Survivor[]) {
  return others
    .filter((other) => other !== survivor)
    .map((other) => ({ other, missing: missingIn(survivor, other) }))
    .filter(({ missing }) => missing.count > 0)
}

function lossText(survivor: Survivor, all: readonly Survivor[]): string {
  if (all.length === 1) return ''
  const losses = lossesOf(survivor, all)
  if (losses.length === 0) return '  loses nothing that the others have\n'
  return losses
    .map(({ other, missing }) => {
      const writes = writesText(missing)
      return (
        `  loses ${counted(missing.count, 'entry', 'entries')} of ${shellWord(other.dataDir)}, ` +
        `${missing.committed} of them surely committed${writes === '' ? '' : `: ${writes}`}\n`
      )
    })
    .join('')
}

const sizeOf = ({ backends: [newest] }: Survivor) => ({
  revision: newest?.revision ?? 0,
  keys: newest?.keyCount ?? 0,
})

function damageText({ damage }: Survivor): string {
  const left = damage.length - NAMED_MAX
  return [
    ...damage.slice(0, NAMED_MAX),
    ...(left > 0 ? [`and ${left} more; -w json lists all`] : []),
  ]
    .map((line) => `  damage: ${visibleText(line)}\n`)
    .join('')
}

function survivorText(survivor: Survivor): string {
  const { applied, dataDir } = survivor
  const { keys, revision } = sizeOf(survivor)
  const { index, term } = survivor.end
  const unapplied = index - applied
  const more = unapplied > 0 ? `, and ${unapplied} unapplied WAL entries` : ''
  return (
    `${shellWord(dataDir)}: member ${shellWord(nameOf(survivor))}, term ${term}, entry ${index}, ` +
    `revision ${revision} with ${counted(keys, 'key')}${more}\n`
  )
}

/** The newest directory of each member. An older copy must never start. */
const restartable = (newest: Survivor, survivors: readonly Survivor[]): readonly Survivor[] =>
  survivors.filter(
    (one) =>
      one.damage.length === 0 &&
      newest.members.some(({ id }) => id === one.id) &&
      survivors.find(({ id }) => id === one.id) === one,
  )

/** What the directories amount to, and the one thing to do next. */
function recommendation(newest: Survivor, { survivors, rescueCommand }: Findings): string {
  const { here, isQuorum, voters } = coverageOf(newest, survivors)
  const share = `These are ${here} of ${voters} voters`
  if (!isQuorum) {
    const loss = `${share}. Writes that only the others had are lost with any choice.\n`
    if (rescueCommand === undefined) return loss
    const next = 'If the data of the others cannot be recovered, create a new cluster:'
    return `${loss}${next}\n  ${rescueCommand}\n`
  }
  if (!coverageOf(newest, restartable(newest, survivors)).isQuorum) {
    const corrupt = `${share}, but too few are intact to restart the cluster.\n`
    if (rescueCommand === undefined) return corrupt
    return `${corrupt}If the members do not run, create a new cluster from what is intact:\n  ${rescueCommand}\n`
  }
  const whole = `${share}, a quorum: they have every acknowledged write.\n`
  if (rescueCommand === undefined) return whole
  const directories = restartable(newest, survivors).map(({ dataDir }) => shellWord(dataDir))
  return `${whole}No new cluster is needed. Restart with the old flags on: ${directories.join(' ')}\n`
}

export function reportOf(findings: Findings): Printable {
  const { loss, survivors, unreadable } = findings
  const [newest] = survivors
  invariant(newest !== undefined, 'there is a directory to report on')
  const simple = (): string =>
    [
      ...survivors.map(
        (one) => `${survivorText(one)}${damageText(one)}${lossText(one, survivors)}`,
      ),
      ...unreadable.map(
        ({ dataDir, why }) => `${shellWord(dataDir)} cannot be read: ${visibleText(why)}\n`,
      ),
      `\nThe newest is ${shellWord(newest.dataDir)}. ${recommendation(newest, findings)}`,
      loss?.text() ?? '',
    ].join('')
  const rows = survivors.map((one) => {
    const { index, term } = one.end
    const lost = Math.max(0, ...lossesOf(one, survivors).map(({ missing }) => missing.count))
    const numbers = [term, index, one.applied, sizeOf(one).revision, sizeOf(one).keys, lost]
    return [one.dataDir, nameOf(one), ...numbers.map(String)].map(visibleText)
  })
  const header = ['directory', 'member', 'term', 'entry', 'applied', 'revision', 'keys', 'loses']
  const json = (): string => {
    const directories = survivors.map((one) => ({
      dataDir: one.dataDir,
      name: nameOf(one),
      memberId: idToHex(one.id),
      term: one.end.term,
      index: one.end.index,
      applied: one.applied,
      ...sizeOf(one),
      damage: one.damage,
      lacks: lossesOf(one, survivors).map(({ other, missing }) => ({
        of: other.dataDir,
        entries: missing.count,
        committed: missing.committed,
        writes: missing.entries.flatMap((entry) => entryText(entry) ?? []),
      })),
    }))
    const voters = coverageOf(newest, survivors)
    return `${visibleJson({ newest: newest.dataDir, voters, directories, unreadable, loss })}\n`
  }
  return { simple, json, table: () => ({ header, rows, isNamed: true }) }
}
