/** What the metrics of a member tell about `--pressure-compaction-retention`. */
import type { Examination, Observation } from './examination.js'
import { etcdctl } from './suggestion.js'

/** The flag's name, for messages. */
export const PRESSURE_FLAG = '--pressure-compaction-retention'
/** The flag with the value that is suggested: the history that Kubernetes expects. */
export const SUGGESTED_PRESSURE_FLAG = `${PRESSURE_FLAG} 5m`
const PROBE_KEY = 'etcdctl-doctor-probe'

/** Undefined if the member lacks the flag, as etcd does. */
const retentionOf = ({ metrics }: Observation): number | undefined =>
  metrics?.value('etcd_server_pressure_compaction_retention_seconds')

/** Whether the member runs with the flag. */
export const compactsUnderPressure = (observation: Observation): boolean =>
  (retentionOf(observation) ?? 0) > 0

/** Whether the member would accept the flag, and runs without it. */
export const lacksPressureCompaction = (observation: Observation): boolean =>
  retentionOf(observation) === 0

/** For each `reason` of the metric, what the flag can do in that state. */
const EXPLANATIONS: Readonly<Record<string, string>> = {
  live_data: `${PRESSURE_FLAG} can free little, because there are few old revisions.`,
  retention:
    `${PRESSURE_FLAG} keeps the remaining history, because it is younger than the retention, or ` +
    'the member has started within that time.',
  tombstones:
    'The last write deleted keys, and a compaction can free their tombstones only after another ' +
    'write.',
}

/**
 * Why the member does not compact although it is short of quota or memory, as `cause` says;
 * undefined if nothing blocks it.
 */
export function pressureObstacle(
  { metrics }: Observation,
  cause: 'quota' | 'memory',
): { readonly reason: string; readonly sentence: string | undefined } | undefined {
  const reason = metrics
    ?.samples('etcd_server_pressure_compaction_blocked')
    .find(({ labels }) => labels.cause === cause)?.labels.reason
  return reason === undefined ? undefined : { reason, sentence: EXPLANATIONS[reason] }
}

/** Commands that add two revisions and leave no key, so that earlier tombstones can be freed. */
export const probeCommands = (examination: Examination): readonly string[] => [
  etcdctl(examination, ['put', PROBE_KEY, '1']),
  etcdctl(examination, ['del', PROBE_KEY]),
]
