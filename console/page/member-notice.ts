import type { ConsoleStatus } from '../../src/base/console-status.js'
import type { InactiveReason } from '../../src/base/health-state.js'
import { QUORUM_REMEDY } from '../../src/diagnosis/check-members.js'
import { consoleUrl } from '../data/cluster/console-url.js'
import { h, link, paragraph, present } from './elements.js'

const NO_RESPONSE = 'This member is not responding. Retrying…'
const USE_ANOTHER = ' If it was stopped or removed, use another member:'
const INACTIVE: Readonly<Record<InactiveReason, string>> = {
  starting: 'This member is starting: it is reading its data, joining its cluster or catching up.',
  repairing: 'This member is repairing its data. Its server log shows the progress.',
  waiting_for_quorum: `This member has started, and is waiting for a quorum. If that lasts, ${QUORUM_REMEDY}.`,
  stopping: 'This member is shutting down.',
}
const LEARNER =
  'This member is a learner, and serves the console only after its promotion. Use the console of a voter.'
const NO_VOTERS =
  'With authentication enabled, only a signed-in user may list the members, and a learner signs nobody in. Open /console/ at any other client URL that you use with etcdctl.'

/**
 * Explains why the member cannot serve the console, and where to go. Empty if it can. `others` are
 * the other voters as last listed, for a member that does not respond.
 */
export function memberNotice(
  status: ConsoleStatus | undefined,
  others: ConsoleStatus['voters'],
): (Node | string)[] {
  const links = (status?.voters ?? others).map(({ name, clientUrls }) => {
    const url = consoleUrl(clientUrls)
    return h('li', {}, url === undefined ? name : link(`Console of ${name}`, url + location.hash))
  })
  const list = links.length > 0 && h('ul', { 'aria-label': 'Other voters' }, ...links)
  if (status === undefined) return present([paragraph(NO_RESPONSE, list && USE_ANOTHER), list])
  const { inactiveReason, isLearner } = status
  if (inactiveReason === undefined && !isLearner) return []
  const isInactive = inactiveReason !== undefined
  return present([
    paragraph(isInactive ? INACTIVE[inactiveReason] : LEARNER),
    isInactive && paragraph('The page continues when the member serves clients.'),
    list,
    links.length === 0 && !isInactive && paragraph(NO_VOTERS),
  ])
}
