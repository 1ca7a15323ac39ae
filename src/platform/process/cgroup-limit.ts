import { readFileSync } from 'node:fs'
import { posix } from 'node:path'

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

/**
 * The lowest memory limit of the process's container and its ancestors, bytes; infinite if there is
 * none. Node.js reports only the process's own cgroup, but includes its soft limit. Never throws.
 */
export function containerLimitBytes(): number {
  try {
    lastLimitBytes = Math.min(
      cgroupLimitBytes(),
      process.constrainedMemory() || Number.POSITIVE_INFINITY,
    )
  } catch {
    // No file descriptor is free.
  }
  return lastLimitBytes
}

/**
 * The lowest hard memory limit of the process's cgroup and its visible ancestors, bytes; infinite
 * if there is none. Throws if the process lacks a descriptor or the memory to read the files.
 * `root` is the directory that contains `proc` and `sys`.
 */
export function cgroupLimitBytes(root = ''): number {
  const groups = textOf(`${root}/proc/self/cgroup`)
  const v1 = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(\/.*)$/m.exec(groups)?.[1]
  const [mount, file] = v1 === undefined ? ['', 'memory.max'] : ['/memory', 'memory.limit_in_bytes']
  let group = v1 ?? /^0::(\/.*)$/m.exec(groups)?.[1]
  let limitBytes = Number.POSITIVE_INFINITY
  // The path of a group outside the process's cgroup namespace starts with `/..`.
  if (group?.startsWith('/..')) return limitBytes
  // A container may see its full path, but have only its own group, mounted at the top.
  for (; group !== undefined; group = group === '/' ? undefined : posix.dirname(group)) {
    const bytes = Number(textOf(`${root}/sys/fs/cgroup${mount}${group}/${file}`))
    if (bytes > 0) limitBytes = Math.min(limitBytes, bytes)
  }
  return limitBytes
}
