import { countText } from '../../../src/base/format/count-text.js'
import { visibleText } from '../../../src/base/format/visible-text.js'
import {
  busiestGroups,
  type ClientGroup,
  librariesOf,
} from '../../../src/diagnosis/client-groups.js'
import { rateText, sizeText } from '../../data/format-numbers.js'
import { readClients } from '../../member/clients-reader.js'
import { h, row, table } from '../../page/elements.js'
import { emptyBox, type ViewOptions } from '../../page/view.js'
import { membersCard } from './members-card.js'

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
const HINT = 'Rates cover the last 5 to 10 seconds. “etcdctl clients” lists all clients.'

/** The busiest clients of all members. */
export const createClientsCard = (options: ViewOptions): HTMLElement =>
  membersCard(options, {
    title: TITLE,
    subject: 'clients',
    label: 'Show clients',
    read: (member) => readClients(options.page.calls, member, options.signal),
    show(reports) {
      const groups = busiestGroups(reports)
      if (groups.length === 0) return [emptyBox('No client is active.')]
      return [table(TITLE, COLUMNS, groups.map(groupRow)), h('p', { class: 'weak' }, HINT)]
    },
  })

function groupRow(group: ClientGroup): HTMLElement {
  const { user, host, perSecond, watches } = group
  // A member remembers a client for a while after its program has exited.
  const clients = group.clients.filter((one) => one.connections > 0 || one.perSecond.calls > 0)
  const subjects = new Set(clients.flatMap(({ certificate }) => certificate?.subject ?? []))
  return row(
    user === '' ? h('span', { class: 'weak' }, 'anonymous') : visibleText(user),
    h('span', { class: 'code' }, host),
    rateText(perSecond.calls),
    rateText(perSecond.writes),
    sizeText(perSecond.readBytes),
    sizeText(perSecond.writtenBytes),
    countText(watches),
    visibleText(librariesOf({ ...group, clients }).join(', ')),
    visibleText([...subjects].join('; ')),
  )
}
