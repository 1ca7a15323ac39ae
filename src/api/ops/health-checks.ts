import { DaemonError } from '../../base/errors.js'
import {
  describeUnhealthy,
  type HealthState,
  type InactiveReason,
} from '../../base/health-state.js'

export type AlarmKind = 'NOSPACE' | 'CORRUPT'

type CheckEndpoint = 'livez' | 'readyz'

/** What the health endpoints need from the member. */
export interface HealthSource {
  /** Kinds of the alarms that are active anywhere in the cluster. */
  activeAlarms(): readonly AlarmKind[]
  hasLeader(): boolean
  healthState(): HealthState | InactiveReason
  isLearner(): boolean
  /** Undefined unless requests depend on the audit log. */
  readonly isAuditBlocked?: (() => boolean) | undefined
  /** Reports why `/health` failed, with etcd's log message. */
  onUnhealthy(line: string, fields?: Readonly<Record<string, string>>): void
  /** Called after each `/health` request with the response body. */
  onHealthChecked(isHealthy: boolean, body: string): void
  /** One check of `livez` or `readyz` has run. */
  onChecked(endpoint: CheckEndpoint, check: string, isHealthy: boolean): void
  /** Reads one key from the MVCC store; rejects if the read fails. */
  probeRead(kind: 'linearizable' | 'serializable'): Promise<void>
}

/** The result of `/health`. */
interface HealthResult {
  readonly isHealthy: boolean
  /** '' when healthy. */
  readonly reason: string
}

/**
 * `/health` as in etcd 3.5: checks alarms, the leader, the health state, and then a read.
 * @param excluded alarm kinds to ignore
 * @param serializable checks this member only, and needs no leader
 */
export async function checkHealth(
  source: HealthSource,
  excluded: ReadonlySet<string>,
  serializable: boolean,
): Promise<HealthResult> {
  const alarm = source.activeAlarms().find((kind) => !excluded.has(kind))
  if (alarm !== undefined) {
    source.onUnhealthy('serving /health false due to an alarm', { alarm })
    return { isHealthy: false, reason: `ALARM ${alarm}` }
  }
  if (!serializable && !source.hasLeader()) {
    source.onUnhealthy('serving /health false; no leader')
    return { isHealthy: false, reason: 'RAFT NO LEADER' }
  }
  const state = source.healthState()
  if (!serializable && state !== 'healthy') {
    source.onUnhealthy('serving /health false; member is unhealthy', { reason: state })
    return { isHealthy: false, reason: describeUnhealthy(state) }
  }
  try {
    await source.probeRead(serializable ? 'serializable' : 'linearizable')
    return { isHealthy: true, reason: '' }
  } catch (error) {
    const { message } = DaemonError.from(error)
    source.onUnhealthy('serving /health false; Range fails', { error: message })
    return { isHealthy: false, reason: `RANGE ERROR:${message}` }
  }
}

/** One named check of `/livez` or `/readyz`; resolves to an error message, or `undefined`. */
interface Check {
  readonly name: string
  readonly run: (source: HealthSource) => Promise<string | undefined>
}

const readCheck = (kind: 'linearizable' | 'serializable'): Check => ({
  name: `${kind}_read`,
  run: async (source) => {
    // The health state is part of this check, so that a probe that excludes the check needs no
    // quorum.
    const state = source.healthState()
    if (kind === 'linearizable' && state !== 'healthy') return describeUnhealthy(state)
    try {
      await source.probeRead(kind)
      return undefined
    } catch (error) {
      return DaemonError.from(error).message
    }
  },
})
const dataCorruption: Check = {
  name: 'data_corruption',
  run: async (source) =>
    source.activeAlarms().includes('CORRUPT') ? 'alarm activated: CORRUPT' : undefined,
}
const nonLearner: Check = {
  name: 'non_learner',
  run: async (source) => (source.isLearner() ? 'not supported for learner' : undefined),
}
const auditLog: Check = {
  name: 'audit_log',
  run: async (source) => (source.isAuditBlocked?.() ? 'audit log cannot be written' : undefined),
}

export const LIVEZ_CHECKS: readonly Check[] = [readCheck('serializable')]
/** etcd's checks, and one for an audit log that can block requests. */
export const readyzChecks = (source: HealthSource): readonly Check[] => [
  dataCorruption,
  readCheck('serializable'),
  readCheck('linearizable'),
  nonLearner,
  ...(source.isAuditBlocked === undefined ? [] : [auditLog]),
]

/** Runs the checks and builds the body of `/livez` or `/readyz`: `ok`, or one line per check. */
export async function runChecks(
  source: HealthSource,
  checks: readonly Check[],
  options: {
    readonly endpoint: CheckEndpoint
    readonly excluded: ReadonlySet<string>
    readonly isVerbose: boolean
  },
): Promise<{ readonly isHealthy: boolean; readonly text: string }> {
  const lines: string[] = []
  let isHealthy = true
  for (const check of checks) {
    if (options.excluded.has(check.name)) continue
    const failure = await check.run(source)
    source.onChecked(options.endpoint, check.name, failure === undefined)
    if (failure === undefined) lines.push(`[+]${check.name} ok\n`)
    else {
      isHealthy = false
      lines.push(`[-]${check.name} failed: ${failure}\n`)
    }
  }
  if (!isHealthy) return { isHealthy, text: lines.join('') }
  return { isHealthy, text: options.isVerbose ? `${lines.join('')}ok\n` : 'ok\n' }
}
