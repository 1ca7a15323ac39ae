import { humanSize } from '../../../base/format/human-size.js'
import { visibleText } from '../../../base/format/visible-text.js'
import { tableText } from '../../../cli/table.js'
import type { KeyUse, PrefixUse, StoreUse } from './usage.js'

/** Longer names are truncated to keep the table narrow. */
const NAME_MAX = 60

/** Escapes and truncates a key, so that it fits on one line. */
function shown(name: string): string {
  const plain = visibleText(name.replaceAll('\\', '\\\\'))
  return plain.length <= NAME_MAX ? plain : `${plain.slice(0, NAME_MAX - 1)}…`
}

const share = (part: number, whole: number): string =>
  `${whole === 0 ? 0 : Math.round((part / whole) * 100)}%`

/** A table of the report. Empty tables are omitted. */
export interface Section {
  readonly title: string
  readonly columns: readonly string[]
  readonly rows: readonly (readonly string[])[]
  /** The relative length of each row's bar in the HTML chart. */
  readonly weights: readonly number[]
}

const sectionText = ({ title, columns, rows }: Section): string =>
  rows.length === 0 ? '' : `\n${title}\n${tableText({ header: columns, rows, isNamed: true })}`

const keyRow = ({ key, revisions, bytes, currentBytes }: KeyUse): readonly string[] => [
  shown(key),
  humanSize(currentBytes),
  String(revisions),
  humanSize(bytes),
]
const KEY_COLUMNS = ['key', 'now', 'revisions', 'all revisions']

/** Totals of the whole store. */
export function factsOf(use: StoreUse): readonly (readonly [name: string, text: string])[] {
  const { bytes, currentBytes, leases } = use
  return [
    ['revision', String(use.revision)],
    ['compacted up to', use.compactRevision < 0 ? 'never' : String(use.compactRevision)],
    ['keys', String(use.keys)],
    ['deleted keys', `${use.deletedKeys} (${use.tombstones} tombstones)`],
    ['revisions kept', String(use.revisions)],
    ['size', humanSize(bytes)],
    ['of that current', `${humanSize(currentBytes)} (${share(currentBytes, bytes)})`],
    ['leases', `${leases.count}, with ${leases.keys} keys`],
  ]
}

/** The sections of the report, with at most `top` rows each. */
export function sectionsOf(use: StoreUse, top: number): readonly Section[] {
  const { bytes, kubernetes } = use
  const groups = (title: string, what: string, all: readonly PrefixUse[], none = ''): Section => {
    const shownOnes = all.slice(0, top)
    return {
      title,
      columns: [what, 'keys', 'revisions', 'now', 'all revisions', 'share'],
      rows: shownOnes.map((one) => [
        one.prefix === '' ? none : shown(one.prefix),
        String(one.keys),
        String(one.revisions),
        humanSize(one.currentBytes),
        humanSize(one.bytes),
        share(one.bytes, bytes),
      ]),
      weights: shownOnes.map((one) => one.bytes),
    }
  }
  const sizes = use.sizes.filter(({ keys }) => keys > 0)
  const held = use.leases.top.filter(({ keys }) => keys > 0)
  return [
    groups('Space by prefix', 'prefix', use.prefixes, '(no prefix)'),
    groups('Kubernetes resources', 'resource', kubernetes.resources),
    groups('Kubernetes namespaces', 'namespace', kubernetes.namespaces),
    {
      title: 'Size of keys',
      columns: ['size', 'keys', 'together'],
      rows: sizes.map(({ upToBytes, keys, bytes: together }) => [
        upToBytes === undefined ? 'larger' : `up to ${humanSize(upToBytes)}`,
        String(keys),
        humanSize(together),
      ]),
      weights: sizes.map(({ keys }) => keys),
    },
    {
      title: 'Largest keys',
      columns: KEY_COLUMNS,
      rows: use.largest.map(keyRow),
      weights: use.largest.map(({ currentBytes }) => currentBytes),
    },
    {
      title: 'Keys with the most revisions',
      columns: KEY_COLUMNS,
      rows: use.mostRevised.map(keyRow),
      weights: use.mostRevised.map(({ revisions }) => revisions),
    },
    {
      title: 'Leases with the most keys',
      columns: ['lease', 'ttl', 'keys'],
      rows: held.map(({ id, ttl, keys }) => [id, `${ttl}s`, String(keys)]),
      weights: held.map(({ keys }) => keys),
    },
  ]
}

/** The report as text tables. */
export const usageText = (use: StoreUse, top: number): string =>
  factsOf(use)
    .map(([name, text]) => `${`${name}:`.padEnd(18)}${text}\n`)
    .join('') + sectionsOf(use, top).map(sectionText).join('')

/** How one prefix changed from an earlier store to a later one. */
export interface Growth {
  readonly prefix: string
  readonly keys: number
  readonly revisions: number
  readonly bytes: number
}

/** What changed between two stores, the largest change first. */
export function growthBetween(earlier: StoreUse, later: StoreUse): readonly Growth[] {
  const before = new Map(earlier.prefixes.map((one) => [one.prefix, one]))
  const nothing = { keys: 0, revisions: 0, bytes: 0, currentBytes: 0 }
  const gone = earlier.prefixes.filter(
    ({ prefix }) => !later.prefixes.some((one) => one.prefix === prefix),
  )
  const all: readonly PrefixUse[] = [
    ...later.prefixes,
    ...gone.map(({ prefix }) => ({ prefix, ...nothing })),
  ]
  return all
    .map((now) => {
      const { keys, revisions, bytes } = before.get(now.prefix) ?? nothing
      const { prefix } = now
      return {
        prefix,
        keys: now.keys - keys,
        revisions: now.revisions - revisions,
        bytes: now.bytes - bytes,
      }
    })
    .filter(({ keys, revisions, bytes }) => keys !== 0 || revisions !== 0 || bytes !== 0)
    .sort((a, b) => Math.abs(b.bytes) - Math.abs(a.bytes))
}

const signed = (count: number, text = String(Math.abs(count))): string =>
  count === 0 ? '0' : `${count < 0 ? '-' : '+'}${text}`

export function growthSection(growth: readonly Growth[], top: number): Section {
  const largest = growth.slice(0, top)
  return {
    title: 'Change by prefix',
    columns: ['prefix', 'keys', 'revisions', 'size'],
    rows: largest.map(({ prefix, keys, revisions, bytes }) => [
      prefix === '' ? '(no prefix)' : shown(prefix),
      signed(keys),
      signed(revisions),
      signed(bytes, humanSize(Math.abs(bytes))),
    ]),
    weights: largest.map(({ bytes }) => bytes),
  }
}

export const growthText = (growth: readonly Growth[], top: number): string =>
  growth.length === 0 ? '\nNothing changed.\n' : sectionText(growthSection(growth, top))
