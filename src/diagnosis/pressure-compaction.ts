/** What the metrics of a member tell about `--pressure-compaction-retention`. */
import type { Observation } from './examination.js'

/** The flag's name, for messages. */
export const PRESSURE_FLAG = '--pressure-compaction-retention'
/** The flag with the value that is suggested: the history that Kubernetes expects. */
export const SUGGESTED_PRESSURE_FLAG = `${PRESSURE_FLAG} 5m`

/** Undefined if the member lacks the flag, as etcd and releases before 1.1.0 do. */
const retentionOf = ({ metrics }: Observation): number | undefined =>
  metrics?.value('etcd_server_pressure_compaction_retention_seconds')

/** Whether the member runs with the flag. */
export const compactsUnderPressure = (observation: Observation): boolean =>
  (retentionOf(observation) ?? 0) > 0

/** Whether the member would accept the flag, and runs without it. */
export const lacksPressureCompaction = (observation: Observation): boolean =>
  retentionOf(observation) === 0

/** Why the member does not compact although it is short of this; undefined if nothing blocks it. */
export function pressureObstacle(
  { metrics }: Observation,
  cause: 'quota' | 'memory',
): { readonly isLiveData: boolean; readonly sentence: string } | undefined {
  const blocked = metrics
    ?.samples('etcd_server_pressure_compaction_blocked')
    .find(({ labels }) => labels.cause === cause)
  if (blocked === undefined) return undefined
  const isLiveData = blocked.labels.reason === 'live_data'
  const reason = isLiveData
    ? 'old revisions take too little'
    : 'the history is younger than that, or the member has started within that time'
  return { isLiveData, sentence: `${PRESSURE_FLAG} compacts nothing, because ${reason}.` }
}
