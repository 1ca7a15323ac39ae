/**
 * Stops a process and its descendants. A process group would be simpler, but Node.js can create one
 * only with a new session, which has no terminal and misses the signals for its parent's group.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { monotonicMs, sleep } from '../../../platform/timers.js'

/** Time between SIGTERM and SIGKILL, ms. It is short, because another holder may be running. */
const GRACE_MS = 2000
const POLL_MS = 50
/** Deeper descendants are not found. */
const DEPTH_MAX = 100

interface RunningProcess {
  readonly pid: number
  readonly parent: number
}

/** The line `PID STATE PARENT ...` of a Linux process. Minimal images have no `ps`. */
function statusLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'latin1').replace(/\(.*\)/s, '')
  } catch {
    // The process has exited, or is hidden from this user.
    return ''
  }
}

/** All processes except zombies. */
function runningProcesses(): readonly RunningProcess[] {
  const lines =
    process.platform === 'linux'
      ? readdirSync('/proc').filter(Number).map(statusLine)
      : execFileSync('/bin/ps', ['-A', '-o', 'pid=', '-o', 'state=', '-o', 'ppid='], {
          encoding: 'latin1',
        }).split('\n')
  return lines.flatMap((line) => {
    const [pid, state = 'Z', parent] = line.trim().split(/\s+/)
    return state.startsWith('Z') ? [] : { pid: Number(pid), parent: Number(parent) }
  })
}

function signalAll(pids: Iterable<number>, signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal)
    } catch {
      // The process has exited, or belongs to another user, as the command of `sudo` does.
    }
  }
}

/** Signals unrelated processes and their descendants, and returns all of them. */
function signalTree(roots: readonly number[], signal: NodeJS.Signals): readonly number[] {
  const tree = new Set(roots)
  try {
    for (let found = roots, depth = 0; found.length > 0 && depth < DEPTH_MAX; depth++) {
      // A suspended process cannot start a child that the search would miss.
      signalAll(found, 'SIGSTOP')
      found = runningProcesses()
        .filter(({ pid, parent }) => tree.has(parent) && !tree.has(pid))
        .map(({ pid }) => pid)
      for (const pid of found) tree.add(pid)
    }
  } finally {
    signalAll(tree, signal)
    // Children resume first. If `sudo` sees its command stopped, it stops this process too.
    signalAll([...tree].reverse(), 'SIGCONT')
  }
  return [...tree]
}

/**
 * Sends SIGTERM to a process and its descendants, and SIGKILL to those that are left after the
 * grace period. On Windows, it terminates them at once. A daemon whose parent has exited is not
 * found.
 */
export async function stopProcessTree(root: number): Promise<void> {
  if (process.platform === 'win32') {
    spawnSync('taskkill', ['/pid', String(root), '/t', '/f'], { stdio: 'ignore' })
    return
  }
  const untilMs = monotonicMs() + GRACE_MS
  let left = signalTree([root], 'SIGTERM')
  while (left.length > 0 && monotonicMs() < untilMs) {
    await sleep(POLL_MS)
    const known = new Set(left)
    left = runningProcesses()
      .filter(({ pid, parent }) => known.has(pid) || known.has(parent))
      .map(({ pid }) => pid)
  }
  const known = new Set(left)
  const roots = runningProcesses().filter(({ pid, parent }) => known.has(pid) && !known.has(parent))
  signalTree(
    roots.map(({ pid }) => pid),
    'SIGKILL',
  )
}
