/** Measures the array buffers that a running member retains, without making it idle. */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'

const WAIT_MS_MAX = 60_000

/** What a member needs for `retainedBufferBytes`. `prefix` starts the paths of temporary files. */
export const measuredEnvironment = (prefix) => ({
  NODE_OPTIONS: `--require ${JSON.stringify(join(import.meta.dirname, 'collect-on-signal.cjs'))}`,
  RETAINED_BUFFERS_FILE: prefix,
})

/** The size of the member's array buffers after a full garbage collection. */
export async function retainedBufferBytes(pid, prefix) {
  const file = `${prefix}-${pid}`
  process.kill(pid, 'SIGUSR2')
  for (const untilMs = performance.now() + WAIT_MS_MAX; !existsSync(file); await pause(5)) {
    if (performance.now() > untilMs) throw new Error('the member did not report its buffers')
  }
  const bytes = Number(readFileSync(file, 'utf8'))
  rmSync(file)
  return bytes
}
