import type { ConsoleStatus } from '../../src/base/console-status.js'
import type { InactiveReason } from '../../src/base/health-state.js'
import { QUORUM_REMEDY } from '../../src/diagnosis/check-members.js'
import { consoleUrl } from '../data/cluster/console-url.js'
import { h, link, present } from './elements.js'

const NO_RESPONSE = 'This member is not responding. Retrying…'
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

/** Explains why the member cannot serve the console, and where to go. Empty if it can. */
export function memberNotice(status: ConsoleStatus | undefined): (Node | string)[] {
  if (status === undefined) return [h('p', {}, NO_RESPONSE)]
  const { inactiveReason, isLearner, voters } = status
  if (inactiveReason === undefined && !isLearner) return []
  const links = voters.map(({ name, clientUrls }) => {
    const url = consoleUrl(clientUrls)
    return h('li', {}, url === undefined ? name : link(`Console of ${name}`, url + location.hash))
  })
  const isInactive = inactiveReason !== undefined
  return present([
    h('p', {}, isInactive ? INACTIVE[inactiveReason] : LEARNER),
    isInactive && h('p', {}, 'The page continues when the member serves clients.'),
    links.length > 0 && h('ul', { 'aria-label': 'Other voters' }, ...links),
    links.length === 0 && !isInactive && h('p', {}, NO_VOTERS),
  ])
}
