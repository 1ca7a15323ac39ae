import type { Metrics } from '../../api/ops/metrics.js'
import type { OpsSource } from '../../api/ops/ops-routes.js'
import type { ConsoleStatus } from '../../base/console-status.js'
import { DaemonError } from '../../base/errors.js'
import type { InactiveReason } from '../../base/health-state.js'
import { SERVER_VERSION } from '../../base/version.js'
import { formatVersion, reportedStorageVersion } from '../../core/membership/cluster-version.js'
import type { Member } from '../../member/member.js'
import type { Log } from '../../ports/log.js'
import { debugVars } from './debug-vars.js'

/** Adapts a member to the operational HTTP endpoints: health, version and metrics. */
export const createOpsSource = (member: Member, metrics: Metrics, log: Log): OpsSource =>
  createEarlyOpsSource({ currentMember: () => member }, metrics, log, [])

interface ProbedServer {
  /** Undefined while no member runs. */
  readonly currentMember: () => Member | undefined
  /** Undefined while clients are served. */
  readonly inactiveReason?: () => InactiveReason | undefined
}

/** The other voters, if an anonymous caller may list the members. */
function publicVoters(member: Member, reason: InactiveReason | undefined): ConsoleStatus['voters'] {
  const own = member.membership.member(member.id)
  // A member that is still catching up may not know yet that authentication is enabled.
  const isAuthKnown =
    reason === undefined || (reason === 'waiting_for_quorum' && Boolean(own?.clientUrls.length))
  if (!isAuthKnown || member.auth.isEnabled) return []
  return member.membership
    .votingMembers()
    .filter(({ id, name }) => id !== member.id && name !== '')
    .map(({ name, clientUrls }) => ({ name, clientUrls }))
}

const READ_CHECK = 'linearizable_read'
/** The readiness checks that fail during every normal start or join. */
const STARTUP_CHECKS = [READ_CHECK, 'non_learner']

/**
 * The source for health checks and metrics of a server that may have no running member. Such a
 * server is live but not ready, like a member without a leader. A failure of one of the
 * `startupChecks` is not logged as a warning until that check has passed once.
 */
export function createEarlyOpsSource(
  { currentMember, inactiveReason = () => undefined }: ProbedServer,
  metrics: Metrics,
  log: Log,
  startupChecks: readonly string[] = STARTUP_CHECKS,
): OpsSource {
  const neverPassed = new Set(startupChecks)
  return {
    serverVersion: SERVER_VERSION,
    clusterVersion: () => {
      const version = currentMember()?.membership.version
      return version === undefined ? 'not_decided' : formatVersion(version)
    },
    storageVersion: () =>
      formatVersion(reportedStorageVersion(currentMember()?.membership.version)),
    metricsText: () => metrics.text(),
    debugVars: () => {
      const member = currentMember()
      return member === undefined ? {} : debugVars(member)
    },
    consoleStatus: (user) => {
      const member = currentMember()
      const reason = inactiveReason()
      const voters = member === undefined ? [] : publicVoters(member, reason)
      const isLearner = member?.isLearner === true
      const isPublic =
        user !== undefined && reason === undefined && member?.auth.isEnabled === false
      const hasNoPassword = isPublic ? member.auth.user(user)?.noPassword : undefined
      return { inactiveReason: reason, isLearner, hasNoPassword, voters }
    },
    onHealthChecked: (isHealthy, output) => {
      metrics.add(isHealthy ? 'etcd_server_health_success' : 'etcd_server_health_failures')
      if (!isHealthy) log.warn('/health error', { output, 'status-code': 503 })
    },
    onUnhealthy: (line, fields) => log.warn(line, fields),
    onChecked: (type, name, isHealthy) => {
      const status = isHealthy ? 'success' : 'error'
      metrics.set('etcd_server_healthcheck', isHealthy ? 1 : 0, { type, name })
      metrics.add('etcd_server_healthchecks_total', 1, { type, name, status })
      const level = neverPassed.has(name) ? 'info' : 'warn'
      if (!isHealthy) log[level]('Health check error', { path: `/${type}`, reason: name })
      // Until it has caught up, a joining member may not know that it is a learner.
      else if (name === READ_CHECK || !neverPassed.has(READ_CHECK)) neverPassed.delete(name)
    },
    activeAlarms: () =>
      (currentMember()?.alarms.list(0n as never, 'NONE') ?? []).map(({ kind }) => kind),
    hasLeader: () => (currentMember()?.leaderId ?? 0n) !== 0n,
    healthState: () => inactiveReason() ?? currentMember()?.health.state ?? 'starting',
    isLearner: () => currentMember()?.isLearner === true,
    probeRead: (kind) =>
      new Promise((resolve, reject) => {
        const member = currentMember()
        if (member === undefined) {
          if (kind === 'serializable') resolve()
          else reject(new DaemonError('NO_LEADER'))
          return
        }
        // Installing a snapshot can take long, and a restart would only repeat it.
        if (kind === 'serializable' && member.isInstallingSnapshot) return resolve()
        const finish = (code: Parameters<Parameters<Member['linearize']>[0]>[0]): void => {
          if (code !== undefined) reject(new DaemonError(code))
          else if (!member.isServing) reject(new DaemonError('STOPPED'))
          else {
            member.store.counts.ranges++
            // While a large entry is applied, counting the keys would visit all of them.
            const allowance = { keys: 1, bytes: Number.POSITIVE_INFINITY }
            // As in etcd, the probe reads no value, so its cost does not depend on the data.
            const query = { key: '\0', end: '\0', limit: 1, isKeysOnly: true }
            member.store.rangeWithin(query, allowance)
            resolve()
          }
        }
        if (kind === 'serializable') finish(undefined)
        else member.linearize(finish)
      }),
  }
}
