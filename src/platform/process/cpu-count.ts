import { availableParallelism } from 'node:os'
import { cgroupCpuLimit } from './cgroup-limit.js'

/** CPU cores available to this process, within the quotas of its cgroup and of the ancestors. */
export const cpuCount = (): number => Math.min(availableParallelism(), cgroupCpuLimit())
