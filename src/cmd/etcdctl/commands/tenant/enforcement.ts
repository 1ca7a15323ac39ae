import { shellWord } from '../../../../base/format/shell-word.js'
import { METHODS } from '../../../../client/methods.js'
import { listed } from '../../../../diagnosis/examination.js'
import { MemberMetrics } from '../../../../diagnosis/member-metrics.js'
import type { Member } from '../../../../wire/rpc.js'
import { fetchMetrics } from '../../metrics/fetch.js'
import type { Session } from '../../session/session.js'

/** Kept short: the tenant already exists, and a member may be down. */
const TIMEOUT_MS_MAX = 2000

/** The metrics at each URL, by member id. An endpoint may differ from its member's URLs. */
async function metricsById(session: Session, members: readonly Member[]) {
  const { endpoints, tls } = await session.settings()
  const timeoutMs = Math.min(TIMEOUT_MS_MAX, session.flags.number('command-timeout'))
  const urls = new Set([...endpoints, ...members.flatMap(({ clientURLs }) => clientURLs)])
  const pages = await Promise.all(
    Array.from(urls, (url) => fetchMetrics(url, { tls, timeoutMs }).catch(() => '')),
  )
  const all = pages.map((page) => new MemberMetrics(page))
  return new Map(all.map((one) => [one.samples('etcd_server_id')[0]?.labels.server_id, one]))
}

/** Warns about members that store tenants without enforcing their limits, as etcd does. */
export async function warnIfNotEnforced(session: Session): Promise<void> {
  const warn = (text: string): void => session.console.err(`Warning: ${text}\n`)
  const list = await session
    .call(METHODS.memberList, { linearizable: false })
    .catch(() => undefined)
  if (list === undefined) {
    warn('could not list the members to check that all of them enforce tenant limits')
    return
  }
  const started = list.members.filter(({ name }) => name !== '')
  const metrics = await metricsById(session, started)
  const namesWith = (hasExtensions: boolean | undefined): string =>
    listed(
      started
        .filter(({ ID }) => metrics.get(ID.toString(16))?.hasExtensions === hasExtensions)
        .map(({ name }) => shellWord(name)),
    )
  const [etcd, unknown] = [namesWith(false), namesWith(undefined)]
  if (etcd !== '')
    warn(`etcd does not enforce tenant limits, so requests to ${etcd} are not limited`)
  if (unknown !== '')
    warn(`could not check that tenant limits are enforced by ${unknown}: no metrics are available`)
}
