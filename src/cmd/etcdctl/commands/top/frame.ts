/** Renders one frame of `top` as text. */
import { visibleText } from '../../../../base/format/visible-text.js'
import type { Member } from '../../../../wire/rpc.js'
import { alignedLines } from '../../output/aligned-lines.js'
import type { ClientLists } from '../clients/client-lists.js'
import { clientLines } from './busiest-clients.js'
import type { HotPrefixes } from './hot-prefixes.js'
import { callLatencies, roleOf, rowOf, TOP_COLUMNS } from './rows.js'
import type { Sample } from './sample.js'

export interface Poll {
  readonly samples: readonly Sample[]
  readonly hot: HotPrefixes | undefined
  /** The busiest clients, or why they are not known. Undefined if they were not requested. */
  readonly clients?: ClientLists | string | undefined
  /** The last member list that could be read; empty if there was none. */
  readonly members: readonly Member[]
  /** Whether `--cluster` was given. */
  readonly isCluster: boolean
}

const PREFIXES_MAX = 10

const shownKey = (key: string): string => (key === '' ? '(no prefix)' : key)

/** The cluster summary line. */
function headLine({ samples, members }: Poll): string {
  const { length } = members
  const polled = samples.length < length ? `, ${samples.length} polled` : ''
  const count =
    length === 0 ? 'member list unknown' : `${length} member${length === 1 ? '' : 's'}${polled}`
  const known = samples.flatMap(({ status }) => status ?? [])
  if (known.length === 0) return `${count}; no endpoint reports its status`
  const [newest] = known
    .filter(({ leader }) => leader !== 0n)
    .sort((a, b) => b.raftTerm - a.raftTerm)
  const name = members.find(({ ID }) => ID === newest?.leader)?.name
  const led = newest === undefined ? 'no leader' : `leader ${name || newest.leader.toString(16)}`
  const revision = Math.max(...known.map(({ header }) => header?.revision ?? 0))
  const term = Math.max(...known.map(({ raftTerm }) => raftTerm))
  // The role column shows which members have no leader.
  const errors = known.flatMap((one) => one.errors).filter((text) => !text.endsWith('no leader'))
  return [count, led, `term ${term}`, `revision ${revision}`, ...new Set(errors)].join('; ')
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

/** The table rows of a poll. */
export const rowsOf = (now: Poll, before: Poll | undefined): readonly (readonly string[])[] =>
  now.samples.map((sample) => {
    const earlier = before?.samples.find(({ endpoint }) => endpoint === sample.endpoint)
    return rowOf(sample, earlier, now.members)
  })

function hintLines({ samples, members, isCluster }: Poll): readonly string[] {
  const measured = samples.filter(({ metrics }) => metrics !== undefined)
  const hasProblem = samples.some((one) => one.status === undefined || roleOf(one) === 'no leader')
  const hints = [
    ...(hasProblem ? ['Run `etcdctl doctor` for a diagnosis.'] : []),
    ...(!isCluster && samples.length < members.length ? ['--cluster polls all members.'] : []),
    ...(measured.length > 0 && measured.every(({ metrics }) => callLatencies(metrics)?.size === 0)
      ? ['P99 CALL requires members to run with --metrics=extensive.']
      : []),
  ]
  return hints.length === 0 ? [] : ['', ...hints]
}

/** The lines of a frame. The second is the table header. Keys and names are escaped. */
export function frameLines(now: Poll, before: Poll | undefined): readonly string[] {
  return [
    headLine(now),
    ...alignedLines(TOP_COLUMNS, rowsOf(now, before)),
    ...clientLines(now.clients),
    ...hotLines(now.hot),
    ...hintLines(now),
  ].map(visibleText)
}
