import { countText } from '../../../src/base/format/count-text.js'
import { visibleText } from '../../../src/base/format/visible-text.js'
import {
  busiestGroups,
  type ClientGroup,
  librariesOf,
} from '../../../src/diagnosis/client-groups.js'
import { rateText, sizeText } from '../../data/format-numbers.js'
import { type ClientsOutcome, readClients } from '../../member/clients-reader.js'
import { button, type Child, h, row, table } from '../../page/elements.js'
import { emptyBox, fill, type ViewOptions } from '../../page/view.js'

const TITLE = 'Busiest clients'
const COLUMNS = [
  'User',
  'Host',
  'Calls/s',
  'Writes/s',
  'Read/s',
  'Written/s',
  'Watches',
  'Library',
  'Certificate',
]
const REASONS: Readonly<Record<ClientsOutcome, string>> = {
  UNREACHABLE: 'is not responding',
  NOT_OFFERED: 'does not list its clients: it runs etcd',
  NOT_SHARED: 'shows its clients only in its own console, because the peers do not use mutual TLS',
}

type Members = readonly Readonly<{ id: string; name: string }>[]

/** The busiest clients of the current members, loaded on demand because they need the root role. */
export function createClientsCard(options: ViewOptions, membersNow: () => Members): HTMLElement {
  const { page, signal } = options
  const region = h('div')
  const load = async (): Promise<readonly Child[]> => {
    const members = membersNow()
    const results = await Promise.all(members.map((one) => readClients(page.calls, one, signal)))
    const notes = results.map(
      (result, at) =>
        typeof result === 'string' &&
        h('p', { class: 'note' }, `${members[at]?.name} ${REASONS[result]}.`),
    )
    const groups = busiestGroups(results.filter((result) => typeof result !== 'string'))
    if (groups.length === 0) return [...notes, emptyBox('No client is active.')]
    const hint = 'Rates cover the last 5 to 10 seconds. “etcdctl clients” lists all clients.'
    return [...notes, table(TITLE, COLUMNS, groups.map(groupRow)), h('p', { class: 'weak' }, hint)]
  }
  const show = button('Show clients', () => {
    show.textContent = 'Refresh clients'
    void fill({ ...options, region, load })
  })
  const title = h('div', { class: 'bar title' }, h('h2', {}, TITLE), show)
  return h('section', { class: 'card' }, title, region)
}

function groupRow(group: ClientGroup): HTMLElement {
  const { user, host, perSecond, watches, clients } = group
  const subjects = new Set(clients.flatMap(({ certificate }) => certificate?.subject ?? []))
  return row(
    user === '' ? h('span', { class: 'weak' }, 'anonymous') : visibleText(user),
    h('span', { class: 'code' }, host),
    rateText(perSecond.calls),
    rateText(perSecond.writes),
    sizeText(perSecond.readBytes),
    sizeText(perSecond.writtenBytes),
    countText(watches),
    visibleText(librariesOf(group).join(', ')),
    visibleText([...subjects].join('; ')),
  )
}
