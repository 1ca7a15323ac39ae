/** `etcdctl clients throttle` and `unthrottle`. */
import { visibleJson, visibleText } from '../../../../base/format/visible-text.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { groupThrottles, throttleText } from '../../../../diagnosis/check-throttles.js'
import { listed } from '../../../../diagnosis/examination.js'
import { ThrottleRequest, ThrottleResponse } from '../../../../wire/overviewpb.js'
import type { Session } from '../../session/session.js'
import { askCluster } from './client-lists.js'

const THROTTLE = {
  path: '/overviewpb.Overview/Throttle',
  request: ThrottleRequest,
  response: ThrottleResponse,
}
const UNSUPPORTED = 'it runs etcd or release 2.0.0, which cannot throttle clients'

function limitOf({ flags }: Session): { callsPerSecond: number; durationMs: number } {
  if (!flags.isGiven('calls-per-second')) throw badArguments('--calls-per-second is required')
  const durationMs = Math.ceil(flags.number('for'))
  if (durationMs <= 0) throw badArguments('--for must be positive')
  return { callsPerSecond: flags.number('calls-per-second'), durationMs }
}

export async function runThrottle(session: Session, isLifting: boolean): Promise<void> {
  const [kind, name, ...more] = session.args
  if ((kind !== 'user' && kind !== 'host') || !name || more.length > 0)
    throw badArguments('the arguments must be "user <name>" or "host <IP address>"')
  const request = { [kind]: name, ...(isLifting ? {} : limitOf(session)) }
  const { lists, unlisted } = await askCluster(session, (lister, members) =>
    lister.ask(members, { method: THROTTLE, request, unsupported: UNSUPPORTED }),
  )
  const failures = unlisted.filter(({ failure }) => !isLifting || failure !== UNSUPPORTED)
  const throttles = groupThrottles(lists)
  const names = lists.map((list) => list.name)
  const matched = lists.flatMap((list) => (list.matched ? [list.name] : []))
  const lines = throttles.map((group) => throttleText(group, names))
  if (isLifting && matched.length > 0)
    lines.unshift(`Lifted the throttle of the ${kind} ${name} on ${listed(matched)}.`)
  session.print({
    simple: () => lines.map((line) => `${visibleText(line)}\n`).join(''),
    json: () => `${visibleJson({ throttles, failures })}\n`,
  })
  const warn = (line: string): void => session.console.err(`${visibleText(line)}\n`)
  const unmatched = isLifting ? 'was not throttled' : 'is not among the recent clients'
  if (lists.length > 0 && matched.length === 0) warn(`Warning: the ${kind} ${name} ${unmatched}.`)
  for (const one of failures) warn(`Error: ${one.name} did not confirm the change: ${one.failure}`)
  if (failures.length > 0) throw new CommandFailure('')
}
