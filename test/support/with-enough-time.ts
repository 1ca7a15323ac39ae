import { availableParallelism, loadavg } from 'node:os'

const SCALE_MAX = 20

/**
 * For a test that must let a real timeout or lease expire, after other steps have finished within
 * it. No single timeout is both short and long enough for a busy machine, so `run` multiplies its
 * timeouts by `scale`, which grows with the load average.
 */
export function withEnoughTime(run: (scale: number) => Promise<void>): Promise<void> {
  const [load = 0] = loadavg()
  return run(Math.min(SCALE_MAX, Math.max(1, Math.floor(load / availableParallelism()))))
}
