import { type Examination, listed } from './examination.js'
import type { Finding } from './finding.js'
import {
  compactsUnderPressure,
  lacksPressureCompaction,
  PRESSURE_FLAG,
  pressureObstacle,
  probeCommands,
  SUGGESTED_PRESSURE_FLAG,
} from './pressure-compaction.js'

const what = 'Short of memory, so writes that add data fail with "too many requests".'
const raiseLimit =
  'raise the memory limit (of the container, --memory-limit, and --max-old-space-size if it is ' +
  'set), and restart one member at a time if writes still fail; --memory-limit counts bytes ' +
  'unless it has a unit, so write 512MiB, not 512'
const deleteKeys = 'delete keys in batches, and compact after each batch'
const awaitRetention = `wait until the history is older than ${PRESSURE_FLAG}`

/** For each obstacle to a compaction under pressure, the alternative to a higher limit. */
const ALTERNATIVES: Readonly<Record<string, string>> = {
  live_data: deleteKeys,
  retention: `${awaitRetention}, or compact if you can do without that history`,
  tombstones: `write once, as these commands do, and ${awaitRetention}`,
}

/** Reports the members that reject writes for lack of memory. */
export function checkMemory(examination: Examination): readonly Finding[] {
  const full = examination.observations.filter(
    ({ metrics }) => metrics?.value('etcd_server_memory_pressure') === 1,
  )
  if (full.length === 0) return []
  const [obstacle] = full.flatMap((member) => pressureObstacle(member, 'memory') ?? [])
  const { reason = '', sentence } = obstacle ?? {}
  const cause = reason === 'live_data' ? 'Live keys or clients take the memory.' : undefined
  const unblocked = full.every(compactsUnderPressure)
    ? 'run doctor again in a moment, because the oldest history is being compacted'
    : deleteKeys
  const prevention = full.every(lacksPressureCompaction)
    ? `. If old revisions take the memory, start these members with ${SUGGESTED_PRESSURE_FLAG}`
    : ''
  return [
    {
      severity: 'broken',
      about: listed(full.map(({ name }) => name)),
      what: [what, cause, sentence].filter(Boolean).join(' '),
      remedy: `${raiseLimit}. Otherwise ${ALTERNATIVES[reason] ?? unblocked}${prevention}`,
      ...(reason === 'tombstones' && { commands: probeCommands(examination) }),
    },
  ]
}
