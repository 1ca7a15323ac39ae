import { countOf } from '../../../src/base/format/count-text.js'
import { nameOfKey } from '../../../src/base/format/key-name.js'
import { writeAddress } from '../../data/address.js'
import { latencyText } from '../../data/format-numbers.js'
import { rangeKind, rangeText } from '../../data/keys/key-range.js'
import {
  readSlowRequests,
  type SlowRequest,
  type SlowRequestsOutcome,
} from '../../member/overview-reader.js'
import { button, type Child, h, link, row, table } from '../../page/elements.js'
import { emptyBox, fill, type ViewOptions } from '../../page/view.js'

const SHOWN_MAX = 50

interface NamedMember {
  readonly id: string
  readonly name: string
}

const REASONS: Readonly<Record<SlowRequestsOutcome, string>> = {
  UNREACHABLE: 'is not responding',
  NOT_OFFERED: 'does not record slow requests: it runs etcd',
  NOT_SHARED:
    'shows its slow requests only in its own console, because the peers do not use mutual TLS',
}

/** The slowest requests of all members, loaded on demand. */
export function createSlowestCard(options: ViewOptions): {
  readonly element: HTMLElement
  /** Sets the members to query. */
  offer(members: readonly NamedMember[]): void
} {
  const { page, signal } = options
  const region = h('div')
  let members: readonly NamedMember[] = []
  const load = async (): Promise<readonly Child[]> => {
    const pending = members.map(async (member) => ({
      member,
      response: await readSlowRequests(page.calls, member.id, signal),
    }))
    const responses = await Promise.all(pending)
    const notes = responses.flatMap(({ member, response }) =>
      typeof response === 'string'
        ? [h('p', { class: 'note' }, `${member.name} ${REASONS[response]}.`)]
        : [],
    )
    const requests = responses
      .flatMap(({ member, response }) =>
        typeof response === 'string' ? [] : response.map((request) => ({ ...request, member })),
      )
      .sort((one, other) => other.tookSeconds - one.tookSeconds)
    if (requests.length === 0)
      return [...notes, emptyBox('No requests were recorded in the last hour.')]
    return [...notes, slowestTable(requests.slice(0, SHOWN_MAX))]
  }
  const show = button('Show', () => {
    show.textContent = 'Refresh'
    void fill({ ...options, region, load })
  })
  const element = h(
    'section',
    { class: 'card' },
    h('div', { class: 'bar title' }, h('h2', {}, 'Slowest requests of the last hour'), show),
    region,
  )
  return {
    element,
    offer(current) {
      members = current
    },
  }
}

const slowestTable = (
  requests: readonly (SlowRequest & { readonly member: NamedMember })[],
): HTMLElement =>
  table(
    'Slowest requests',
    ['Latency', 'Request', 'Keys', 'Time', 'Member'],
    requests.map((request) =>
      row(
        latencyText(request.tookSeconds),
        [typeText(request), request.hasFailed && h('span', { class: 'mark bad' }, 'failed')],
        keysOf(request),
        new Date(request.endedMs).toTimeString().slice(0, 8),
        request.member.name,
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
  if (isTruncated) return [h('span', attributes, `${nameOfKey(key)}…`), ' (truncated)', more]
  const kind = rangeKind(key, end)
  const text = rangeText(key, end)
  if (kind === 'key') return [link(text, writeAddress('keys', { key }), attributes), more]
  if (kind === 'prefix')
    return [link(text, writeAddress('keys', { prefix: key }), attributes), more]
  return [h('span', attributes, text), more]
}
