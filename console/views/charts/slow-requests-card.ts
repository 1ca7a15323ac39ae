import { countOf } from '../../../src/base/format/count-text.js'
import { writeAddress } from '../../data/address.js'
import { latencyText, timeText } from '../../data/format-numbers.js'
import { rangeKind, rangeText } from '../../data/keys/key-range.js'
import { shownName } from '../../data/keys/shown-name.js'
import { readSlowRequests, type SlowRequest } from '../../member/overview-reader.js'
import { type Child, h, link, row, table } from '../../page/elements.js'
import { emptyBox, type ViewOptions } from '../../page/view.js'
import { membersCard } from './members-card.js'

const SHOWN_MAX = 50

/** The slowest requests of all members. */
export const createSlowestCard = (options: ViewOptions): HTMLElement =>
  membersCard(options, {
    title: 'Slowest requests of the last hour',
    subject: 'slow requests',
    label: 'Show',
    async read({ id, name }) {
      const found = await readSlowRequests(options.page.calls, id, options.signal)
      return typeof found === 'string' ? found : found.map((one) => ({ ...one, member: name }))
    },
    show(reports) {
      const requests = reports.flat().sort((one, other) => other.tookSeconds - one.tookSeconds)
      if (requests.length === 0) return [emptyBox('No requests were recorded in the last hour.')]
      return [slowestTable(requests.slice(0, SHOWN_MAX))]
    },
  })

const slowestTable = (requests: readonly (SlowRequest & { member: string })[]): HTMLElement =>
  table(
    'Slowest requests',
    ['Latency', 'Request', 'Keys', 'Time', 'Member'],
    requests.map((request) =>
      row(
        latencyText(request.tookSeconds),
        [typeText(request), request.hasFailed && h('span', { class: 'mark bad' }, 'failed')],
        keysOf(request),
        timeText(request.endedMs),
        request.member,
      ),
    ),
  )

function typeText({ type, operations }: SlowRequest): string {
  if (operations === 0) return `${type} `
  const name = type === 'ReadonlyTxn' ? 'Read-only Txn' : type
  return `${name} with ${countOf(operations, 'operation')} `
}

/** The request's key range, as a link where possible. */
function keysOf({ key, end, isTruncated, operations }: SlowRequest): Child[] {
  const attributes = { class: 'code' }
  const more = operations > 1 ? ' and others' : ''
  if (isTruncated) return [h('span', attributes, `${shownName(key)}…`), ' (truncated)', more]
  const kind = rangeKind(key, end)
  const text = rangeText(key, end)
  if (kind === 'key') return [link(text, writeAddress('keys', { key }), attributes), more]
  if (kind === 'prefix')
    return [link(text, writeAddress('keys', { prefix: key }), attributes), more]
  return [h('span', attributes, text), more]
}
