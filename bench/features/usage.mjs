/** Measures the time and the memory that child processes need for a piece of work. */
import { cpuSeconds, exitedChildrenCpuSeconds, residentBytes, sleep } from '../lib/servers.mjs'

const SAMPLE_INTERVAL_MS = 20
const IDLE_MS = 60
const IDLE_CHECKS_MAX = 50

export const isRunning = (child) => child.exitCode === null && child.signalCode === null

/** A process that has exited but is not yet reported so has no entry in /proc. */
function readEach(children, read) {
  return children.filter(isRunning).map(({ pid }) => {
    try {
      return read(pid)
    } catch (error) {
      if (error.code === 'ENOENT' || error.code === 'ESRCH') return 0
      throw error
    }
  })
}

/** Waits until the processes are idle, and returns their CPU time so far. */
async function cpuSecondsWhenIdle(listChildren) {
  let total
  for (let checks = 0; checks < IDLE_CHECKS_MAX; checks++) {
    await sleep(IDLE_MS)
    const previous = total
    total = readEach(listChildren(), cpuSeconds).reduce((a, b) => a + b, exitedChildrenCpuSeconds())
    if (total === previous) break
  }
  return total
}

/**
 * Runs `work`, and returns its duration, the CPU time of all processes that `listChildren` returns,
 * and the peak RSS of the largest. CPU time includes their background work afterwards. No other
 * child process may exit meanwhile, because its CPU time would count too.
 */
export async function measureUsage(listChildren, work) {
  const cpuBefore = await cpuSecondsWhenIdle(listChildren)
  let peakBytes = 0
  const sample = () => {
    peakBytes = Math.max(peakBytes, ...readEach(listChildren(), residentBytes))
  }
  const sampler = setInterval(sample, SAMPLE_INTERVAL_MS)
  const startMs = performance.now()
  await work().finally(() => clearInterval(sampler))
  const wallMs = performance.now() - startMs
  sample()
  const cpuAfter = await cpuSecondsWhenIdle(listChildren)
  return {
    wallMs: Number(wallMs.toFixed(2)),
    cpuMs: Math.round((cpuAfter - cpuBefore) * 1000),
    rssMB: Math.round(peakBytes / 1e6),
  }
}
