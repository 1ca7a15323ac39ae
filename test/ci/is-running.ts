import { readFileSync } from 'node:fs'

/** Whether a process exists and is not a zombie. Works only on Linux. */
export function isRunning(pid: string): boolean {
  try {
    return !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ')
  } catch {
    return false
  }
}
