/** Renders the result of `etcdctl clients`. Users, libraries and certificates are escaped. */
import { goDuration } from '../../../../base/format/go-duration.js'
import { humanSize } from '../../../../base/format/human-size.js'
import { visibleJson, visibleText } from '../../../../base/format/visible-text.js'
import type { Printable } from '../../../../cli/printable.js'
import { groupThrottles, throttleText } from '../../../../diagnosis/check-throttles.js'
import {
  type ClientActivity,
  type ClientGroup,
  type GroupedClient,
  rateText,
} from '../../../../diagnosis/client-groups.js'
import { alignedLines } from '../../output/aligned-lines.js'
import type { ClientList, ClientLists } from './client-lists.js'

interface Report extends ClientLists {
  readonly groups: readonly ClientGroup[]
  readonly isComplete: boolean
}

/** The columns of `loadCells`. Bytes are read and written by the client. */
export const LOAD_COLUMNS = [
  'user',
  'host',
  'calls/s',
  'writes/s',
  'read/s',
  'written/s',
  'watches',
]
const COLUMNS = [...LOAD_COLUMNS, 'keep-alives', 'connections', 'age']

const spanText = (ms: number): string => goDuration(Math.floor(ms / 1000) * 1000)
const timeText = (ms: number): string => new Date(ms).toISOString().replace('.000', '')

/** The cells that `top` shows too. */
export const loadCells = (
  { user, host }: ClientGroup,
  { perSecond, watches }: ClientActivity,
): readonly string[] => [
  user || '(anonymous)',
  host,
  rateText(perSecond.calls),
  rateText(perSecond.writes),
  humanSize(Math.round(perSecond.readBytes)),
  humanSize(Math.round(perSecond.writtenBytes)),
  String(watches),
]

const ageText = ({ ageMs, goneMs }: ClientActivity): string =>
  goneMs > 0 ? `left ${spanText(goneMs)} ago` : spanText(ageMs)

const cellsOf = (group: ClientGroup, activity: ClientActivity): readonly string[] => [
  ...loadCells(group, activity),
  String(activity.keepAliveStreams),
  String(activity.connections),
  ageText(activity),
]

function clientLine(client: GroupedClient): string {
  const { member, address, library, certificate, goneMs, perSecond } = client
  const facts = [
    `${address} to ${member}`,
    `${rateText(perSecond.calls)} calls/s`,
    ...(goneMs > 0 ? [ageText(client)] : []),
    library || 'unknown library',
    ...(certificate === undefined
      ? []
      : [
          `certificate ${certificate.subject}`,
          `issuer ${certificate.issuer}`,
          `expires ${timeText(certificate.notAfterMs)}`,
        ]),
  ]
  return `  ${facts.join('; ')}`
}

function coverageLine({ name, completeMs, dropped }: ClientList): string {
  const span = spanText(completeMs)
  if (dropped === 0) return `${name} remembers all clients since its start, ${span} ago.`
  const limit = `it has dropped ${dropped} at its limit`
  return completeMs === 0
    ? `${name} does not list all connected clients: ${limit}.`
    : `${name} remembers all clients of only the last ${span}: ${limit}.`
}

function footerLines({ lists, unlisted }: Report): readonly string[] {
  const windows = [...new Set(lists.map(({ windowMs }) => Math.ceil(windowMs / 1000)))]
  const [least, most] = [Math.min(...windows), Math.max(...windows)]
  const period = least === most ? `${most}s` : `${least}s to ${most}s`
  const names = lists.map(({ name }) => name)
  return [
    ...groupThrottles(lists).map((group) => throttleText(group, names)),
    ...(lists.length === 0 ? [] : [`Rates are averages of the last ${period}.`]),
    ...lists.map(coverageLine),
    ...unlisted.map(({ name, failure }) => `${name} is not listed: ${failure}.`),
  ]
}

function simpleText(report: Report): string {
  const { groups } = report
  const [titles = '', ...rows] = alignedLines(
    COLUMNS,
    groups.map((group) => cellsOf(group, group)),
  )
  const body = groups.flatMap(({ clients }, at) => [rows[at] ?? '', ...clients.map(clientLine)])
  const table = groups.length === 0 ? ['No clients found.'] : [titles, ...body]
  return `${[...table, '', ...footerLines(report)].map(visibleText).join('\n')}\n`
}

function tableRow(group: ClientGroup, client: GroupedClient): readonly string[] {
  const { member, address, library, certificate } = client
  const { subject = '', issuer = '' } = certificate ?? {}
  const expiry = certificate === undefined ? '' : timeText(certificate.notAfterMs)
  return [...cellsOf(group, client), member, address, library, subject, issuer, expiry]
}

const rounded = (rate: number): number => Math.round(rate * 100) / 100

const activityJson = ({ perSecond, ...activity }: ClientActivity): object => ({
  callsPerSecond: rounded(perSecond.calls),
  writesPerSecond: rounded(perSecond.writes),
  readBytesPerSecond: rounded(perSecond.readBytes),
  writtenBytesPerSecond: rounded(perSecond.writtenBytes),
  watches: activity.watches,
  keepAliveStreams: activity.keepAliveStreams,
  connections: activity.connections,
  ageSeconds: activity.connections > 0 ? activity.ageMs / 1000 : undefined,
  lastSeenSecondsAgo: activity.goneMs / 1000,
})

function clientJson(client: GroupedClient): object {
  const { member, address, library, certificate } = client
  const { notAfterMs = 0, ...facts } = certificate ?? {}
  const shown = certificate && { ...facts, expires: timeText(notAfterMs) }
  return { member, address, library, certificate: shown, ...activityJson(client) }
}

const reportJson = ({ groups, lists, unlisted, isComplete }: Report): object => ({
  groups: groups.map((group) => ({
    user: group.user,
    host: group.host,
    ...activityJson(group),
    clients: group.clients.map(clientJson),
  })),
  members: [
    ...lists.map(({ name, windowMs, completeMs, dropped }) => ({
      name,
      rateSeconds: windowMs / 1000,
      completeSeconds: completeMs / 1000,
      dropped,
    })),
    ...unlisted,
  ],
  throttles: groupThrottles(lists),
  isComplete,
})

/** The report in each output format. The table has one row for each client of each member. */
export const clientsReport = (report: Report): Printable => ({
  simple: () => simpleText(report),
  table: () => ({
    header: [...COLUMNS, 'member', 'address', 'library', 'subject', 'issuer', 'expires'],
    rows: report.groups.flatMap((group) =>
      group.clients.map((client) => tableRow(group, client).map(visibleText)),
    ),
  }),
  json: () => `${visibleJson(reportJson(report))}\n`,
})

/** What a table cannot hold: how far back each member sees. */
export const coverageText = (report: Report): string =>
  `${footerLines(report).map(visibleText).join('\n')}\n`
