/** Renders one frame of `top` as text. */
import { visibleText } from '../../../../base/format/visible-text.js'
import type { HotPrefixes } from './hot-prefixes.js'
import { rowOf, TOP_COLUMNS } from './rows.js'
import type { Sample } from './sample.js'

export interface Poll {
  readonly samples: readonly Sample[]
  readonly hot: HotPrefixes | undefined
  readonly names: ReadonlyMap<bigint, string>
}

const PREFIXES_MAX = 10

const lineOf = (cells: readonly string[], widths: readonly number[]): string =>
  cells
    .map((cell, at) => cell.padEnd(widths[at] ?? 0))
    .join('  ')
    .trimEnd()

const shownKey = (key: string): string => (key === '' ? '(no prefix)' : key)

/** The cluster summary line. */
function headLine({ samples, names }: Poll): string {
  const known = samples.flatMap(({ status }) => status ?? [])
  const leader = known.find((one) => one.leader !== 0n)?.leader
  const most = (numbers: readonly number[]): number => Math.max(0, ...numbers)
  const members = Math.max(names.size, samples.length)
  const asked = samples.length < members ? `, ${samples.length} polled (--cluster polls all)` : ''
  const led =
    leader === undefined ? 'no leader' : `leader ${names.get(leader) || leader.toString(16)}`
  const revision = most(known.map(({ header }) => header?.revision ?? 0))
  const term = most(known.map(({ raftTerm }) => raftTerm))
  const alarms = [...new Set(known.flatMap(({ errors }) => errors))].join(', ')
  return (
    `${members} member${members === 1 ? '' : 's'}${asked}; ${led}; term ${term}; ` +
    `revision ${revision}${alarms === '' ? '' : `; ${alarms}`}`
  )
}

function hotLines(hot: HotPrefixes | undefined): readonly string[] {
  if (hot === undefined) return []
  const { writes, prefixes, failure } = hot
  if (failure !== '') return ['', `Most written prefixes are not known: ${failure}`]
  if (writes === 0) return ['', 'No writes']
  const rows = prefixes
    .slice(0, PREFIXES_MAX)
    .map(
      ([prefix, count]) =>
        `${String(Math.round((100 * count) / writes)).padStart(4)}%  ${shownKey(prefix)}`,
    )
  return ['', `Most written prefixes, of ${writes} writes`, ...rows]
}

/** The lines of a frame. The second is the table header. Keys and names are escaped. */
export function frameLines(now: Poll, before: Poll | undefined): readonly string[] {
  const rows = now.samples.map((sample) => {
    const earlier = before?.samples.find(({ endpoint }) => endpoint === sample.endpoint)
    return rowOf(sample, earlier, now.names).map(visibleText)
  })
  const titles = TOP_COLUMNS.map((title) => title.toUpperCase())
  const widths = titles.map((title, at) =>
    Math.max(title.length, ...rows.map((row) => row[at]?.length ?? 0)),
  )
  const hasCalls = now.samples.some(
    ({ metrics }) => metrics?.histograms.grpc_server_handling_seconds !== undefined,
  )
  const hint = 'P99 CALL requires members to run with --metrics=extensive.'
  return [
    headLine(now),
    ...[titles, ...rows].map((cells) => lineOf(cells, widths)),
    ...hotLines(now.hot),
    ...(hasCalls ? [] : ['', hint]),
  ].map(visibleText)
}
