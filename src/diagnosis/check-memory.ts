import { type Examination, listed } from './examination.js'
import type { Finding } from './finding.js'

const what = 'Memory use is near the limit, so writes that add data fail with "too many requests".'
const remedy =
  'raise the memory limit (of the container, --memory-limit, and --max-old-space-size if it is ' +
  'set) and restart one member at a time; --memory-limit counts bytes unless it has a unit, so ' +
  'write 512MiB, not 512. Otherwise delete keys in batches, and compact after each batch'

/** Reports the members that reject writes for lack of memory. */
export function checkMemory({ observations }: Examination): readonly Finding[] {
  const names = observations.flatMap(({ name, metrics }) =>
    metrics?.value('etcd_server_memory_pressure') === 1 ? name : [],
  )
  return names.length === 0 ? [] : [{ severity: 'broken', about: listed(names), what, remedy }]
}
