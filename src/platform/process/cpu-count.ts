import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'

/** The cgroup's CPU quota and period, µs. cgroup v2 has both in one file. */
const QUOTA_V2 = '/sys/fs/cgroup/cpu.max'
const QUOTA_V1 = '/sys/fs/cgroup/cpu/cpu.cfs_quota_us'
const PERIOD_V1 = '/sys/fs/cgroup/cpu/cpu.cfs_period_us'

const textOf = (path: string): string | undefined => {
  try {
    return readFileSync(path, 'utf8').trim()
  } catch {
    return undefined
  }
}

/** The container's CPU limit in cores; undefined = no limit. */
function containerCpuLimit(read: (path: string) => string | undefined): number | undefined {
  const text = read(QUOTA_V2) ?? `${read(QUOTA_V1)} ${read(PERIOD_V1)}`
  const [quota = Number.NaN, period = Number.NaN] = text.split(' ').map(Number)
  return quota > 0 && period > 0 ? quota / period : undefined
}

/** CPU cores available to this process, taking the container's limit into account. */
export function cpuCount(available = availableParallelism(), read = textOf): number {
  return Math.min(available, containerCpuLimit(read) ?? Number.POSITIVE_INFINITY)
}
