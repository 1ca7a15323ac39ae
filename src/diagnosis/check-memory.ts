import { type Examination, listed } from './examination.js'
import type { Finding } from './finding.js'
import {
  lacksPressureCompaction,
  pressureObstacle,
  SUGGESTED_PRESSURE_FLAG,
} from './pressure-compaction.js'

const what = 'Memory use is near the limit, so writes that add data fail with "too many requests".'
const remedy =
  'raise the memory limit (of the container, --memory-limit, and --max-old-space-size if it is ' +
  'set), and restart one member at a time if writes still fail; --memory-limit counts bytes ' +
  'unless it has a unit, so write 512MiB, not 512. Otherwise delete keys in batches, and compact ' +
  'after each batch'

/** Reports the members that reject writes for lack of memory. */
export function checkMemory({ observations }: Examination): readonly Finding[] {
  const full = observations.filter(
    ({ metrics }) => metrics?.value('etcd_server_memory_pressure') === 1,
  )
  if (full.length === 0) return []
  const [obstacle] = full.flatMap((member) => pressureObstacle(member, 'memory') ?? [])
  const cause = obstacle?.isLiveData ? 'Live keys or clients take the memory.' : undefined
  const prevention = full.every(lacksPressureCompaction)
    ? `. If old revisions take the memory, start these members with ${SUGGESTED_PRESSURE_FLAG}`
    : ''
  return [
    {
      severity: 'broken',
      about: listed(full.map(({ name }) => name)),
      what: [what, cause, obstacle?.sentence].filter(Boolean).join(' '),
      remedy: remedy + prevention,
    },
  ]
}
