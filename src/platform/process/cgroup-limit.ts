import { readFileSync } from 'node:fs'
import { posix } from 'node:path'

/**
 * The files of a cgroup that limit its memory. Above `memory.high`, the kernel throttles the
 * process until it stalls. A reservation (`memory.soft_limit_in_bytes`, `memory.low`, `memory.min`)
 * is not a limit.
 */
const V1_LIMIT_FILES = ['memory.limit_in_bytes']
const V2_LIMIT_FILES = ['memory.max', 'memory.high']
/** The files with a cgroup's CPU quota and its period, µs. */
const V1_CPU_FILES = ['cpu.cfs_quota_us', 'cpu.cfs_period_us']
const V2_CPU_FILES = ['cpu.max']

/** The last result, which stays in force while the files cannot be read. */
let lastLimitBytes = Number.POSITIVE_INFINITY

/** The text of a file; '' if it does not exist or may not be read. */
function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EMFILE' || code === 'ENFILE' || code === 'ENOMEM') throw error
    return ''
  }
}

/** The soft limits that `ulimit -d` and `ulimit -v` have set, bytes. */
function resourceLimits(): number[] {
  const lines = textOf('/proc/self/limits').matchAll(/^Max (?:data size|address space) +(\d+)/gm)
  return Array.from(lines, ([, bytes]) => Number(bytes)).filter((bytes) => bytes > 0)
}

/**
 * The lowest memory limit of the process, its container and the container's ancestors, bytes;
 * infinite if there is none. Never throws. `process.constrainedMemory()` cannot replace this
 * function: it ignores the ancestors, and takes a reservation for a limit.
 */
export function containerLimitBytes(): number {
  try {
    lastLimitBytes = Math.min(cgroupLimitBytes(), ...resourceLimits())
  } catch {
    // No file descriptor is free.
  }
  return lastLimitBytes
}

/**
 * The lowest memory limit of the process's cgroup and its visible ancestors, bytes; infinite if
 * there is none. Throws if the process lacks a descriptor or the memory to read the files.
 * `root` is the directory that contains `proc` and `sys`.
 */
export function cgroupLimitBytes(root = ''): number {
  const { isV1, directories } = cgroupsOf('memory', root)
  const files = isV1 ? V1_LIMIT_FILES : V2_LIMIT_FILES
  return Math.min(...directories.map((directory) => limitBytesOf(directory, files)))
}

/**
 * The directory of the cgroup that sets `cgroupLimitBytes`. Undefined without a limit, and with
 * cgroup v1, whose limit leaves out socket buffers. Throws like `cgroupLimitBytes`.
 */
export function limitingCgroup(root = ''): string | undefined {
  const { isV1, directories } = cgroupsOf('memory', root)
  if (isV1) return undefined
  const limits = directories.map((directory) => limitBytesOf(directory, V2_LIMIT_FILES))
  const lowest = Math.min(...limits)
  return Number.isFinite(lowest) ? directories[limits.indexOf(lowest)] : undefined
}

/** The socket buffers of all processes in a cgroup v2, bytes. Throws like `cgroupLimitBytes`. */
export const chargedSocketBytes = (directory: string): number =>
  Number(/^sock (\d+)$/m.exec(textOf(`${directory}/memory.stat`))?.[1] ?? 0)

function limitBytesOf(directory: string, files: readonly string[]): number {
  const limits = files.map((file) => Number(textOf(`${directory}/${file}`)))
  return Math.min(...limits.filter((bytes) => bytes > 0))
}

/** Like `cgroupLimitBytes`, for the CPU quota in cores. */
export function cgroupCpuLimit(root = ''): number {
  const { isV1, directories } = cgroupsOf('cpu', root)
  const files = isV1 ? V1_CPU_FILES : V2_CPU_FILES
  const limits = directories.map((directory) => {
    const text = files.map((file) => textOf(`${directory}/${file}`).trim()).join(' ')
    const [quota = 0, period = 0] = text.split(' ').map(Number)
    return quota / period
  })
  return Math.min(...limits.filter((cores) => cores > 0))
}

/** The directories of the process's cgroup and its visible ancestors, for one controller. */
function cgroupsOf(
  controller: 'cpu' | 'memory',
  root: string,
): Readonly<{ isV1: boolean; directories: readonly string[] }> {
  const groups = textOf(`${root}/proc/self/cgroup`)
  const v1 = new RegExp(`^\\d+:(?:[^:]*,)?${controller}(?:,[^:]*)?:(/.*)$`, 'm').exec(groups)?.[1]
  const isV1 = v1 !== undefined
  const mount = `${root}/sys/fs/cgroup${isV1 ? `/${controller}` : ''}`
  const directories: string[] = []
  let group = v1 ?? /^0::(\/.*)$/m.exec(groups)?.[1]
  // The path of a group outside the process's cgroup namespace starts with `/..`.
  if (group?.startsWith('/..')) return { isV1, directories }
  // A container may see its full path, but have only its own group, mounted at the top.
  for (; group !== undefined; group = group === '/' ? undefined : posix.dirname(group))
    directories.push(mount + group)
  return { isV1, directories }
}
